//go:build !amd64 || purego

package lz4enc

func putMatches(c *Encoder, src, dst []byte) (n, done int) { return putMatchesGo(c, src, dst) }
