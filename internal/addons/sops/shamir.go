package sops

import (
	"errors"
	"slices"
)

// combine recovers a data key from Shamir shares. A share holds one y value for each byte of the key, and then its
// x value. Each byte of the key is the value at x = 0 of the polynomial through those points, in the field of AES.
// Wrong shares give a wrong key, which then fails to decrypt the file.
func combine(shares [][]byte) ([]byte, error) {
	if slices.ContainsFunc(shares, func(share []byte) bool { return len(share) != dataKeyBytes+1 }) {
		return nil, errors.New("one of its key groups does not hold a share of the data key")
	}
	key := make([]byte, dataKeyBytes)
	for i, share := range shares {
		weight := byte(1)
		for j, other := range shares {
			if x := other[dataKeyBytes]; i != j {
				weight = multiply(weight, multiply(x, inverse(x^share[dataKeyBytes])))
			}
		}
		for n := range key {
			key[n] ^= multiply(weight, share[n])
		}
	}
	return key, nil
}

// multiply multiplies in GF(2^8). It has no branches, so its duration does not depend on a secret.
func multiply(a, b byte) (product byte) {
	for range 8 {
		product ^= -(b & 1) & a
		a = a<<1 ^ -(a>>7)&0x1b
		b >>= 1
	}
	return product
}

// inverse returns a^254, which is 1/a in GF(2^8).
func inverse(a byte) byte {
	power := a
	for range 253 {
		power = multiply(power, a)
	}
	return power
}
