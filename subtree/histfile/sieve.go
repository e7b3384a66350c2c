package histfile

import "math/bits"

// Sieve is a set of numbers that may have some members too many: numbers with the same low bits
// share a place. It rejects most records of a block without a look at the topic table. The nil
// Sieve has all numbers.
type Sieve []uint64 // the length is a power of two

// NewSieve returns an empty Sieve for n numbers. It takes 2 to 4 bytes for each, and at least 512.
func NewSieve(n int) Sieve { return make(Sieve, max(64, 1<<bits.Len(uint(n/4)))) }

// Add adds a number.
func (s Sieve) Add(x uint64) { s[x/64&uint64(len(s)-1)] |= 1 << (x % 64) }

// Has reports whether a number may be in the set.
func (s Sieve) Has(x uint64) bool { return s == nil || s[x/64&uint64(len(s)-1)]>>(x%64)&1 != 0 }
