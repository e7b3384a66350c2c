package console

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path"
	"regexp"
	"strings"
)

// ServeLab serves the page of the split lab without the rest of the console. It belongs at "/",
// beside the files of Handler.
func ServeLab(w http.ResponseWriter, r *http.Request) { serve(w, r, "lab.html") }

var (
	linked   = regexp.MustCompile(`href="console/([\w.]+)"`)
	imported = regexp.MustCompile(`from '\./([\w.]+)'`)
)

// servedScript is the line of lab.html that StaticLab replaces.
const servedScript = `<script type="module" src="console/lab_alone.js"></script>`

// staticScripts has a policy that allows no request, the modules, the data, and the first module.
const staticScripts = `<meta http-equiv="Content-Security-Policy" content="default-src 'none'; ` +
	`script-src data: 'sha256-%s'; style-src data:; img-src data:; base-uri 'none'; ` +
	`form-action 'none'; require-trusted-types-for 'script'">
  <script type="importmap">%s</script>
  <script type="application/gzip" id="exports">%s</script>
  <script type="module" src="%s"></script>`

// StaticLab returns the page of the split lab as one file that needs no server. exports is a list
// of lab.Export. The page has it as compressed JSON in base64, so no name can become markup.
func StaticLab(exports any) ([]byte, error) {
	var zipped bytes.Buffer
	z := gzip.NewWriter(&zipped)
	if err := errors.Join(json.NewEncoder(z).Encode(exports), z.Close()); err != nil {
		return nil, fmt.Errorf("make the lab's page: %w", err)
	}
	modules := map[string]string{}
	first := addModule(modules, "lab_static.js")
	importMap, _ := json.Marshal(map[string]any{"imports": modules}) // texts cannot fail
	sum, encode := sha256.Sum256(importMap), base64.StdEncoding.EncodeToString
	page := linked.ReplaceAllStringFunc(text("lab.html"), func(link string) string {
		name := linked.FindStringSubmatch(link)[1]
		return `href="` + dataURL(name, text(name)) + `"`
	})
	return []byte(strings.Replace(page, servedScript, fmt.Sprintf(staticScripts,
		encode(sum[:]), importMap, encode(zipped.Bytes()), first), 1)), nil
}

// addModule returns the URL of a module, and adds all that it imports to an import map. A data URL
// has no neighbours, so the modules import each other by bare names.
func addModule(modules map[string]string, name string) string {
	source := text(name)
	for _, match := range imported.FindAllStringSubmatch(source, -1) {
		if _, ok := modules[match[1]]; !ok {
			modules[match[1]] = "" // modules may import each other
			modules[match[1]] = addModule(modules, match[1])
		}
	}
	return dataURL(name, imported.ReplaceAllString(source, "from '$1'"))
}

// text returns a file that another one names, so it exists.
func text(name string) string {
	content, err := File(name)
	if err != nil {
		panic(err)
	}
	return string(content)
}

func dataURL(name, content string) string {
	return "data:" + strings.ReplaceAll(contentTypes[path.Ext(name)], " ", "") + ";base64," +
		base64.StdEncoding.EncodeToString([]byte(content))
}
