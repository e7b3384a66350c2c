//go:build !purego

package lz4enc

// putMatches is putMatchesGo in assembly.
//
//go:noescape
func putMatches(c *Encoder, src, dst []byte) (n, done int)
