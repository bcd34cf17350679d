package gateway

import (
	"crypto/x509"
	"path/filepath"
	"testing"
	"time"
)

func TestInterceptionSurvivesAChangeOfTheClock(t *testing.T) {
	cert, key := filepath.Join(t.TempDir(), "ca.crt"), filepath.Join(t.TempDir(), "ca.key")
	if err := EnsureAuthority(cert, key); err != nil {
		t.Fatal(err)
	}

	a, err := LoadAuthority(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(a.ca.Leaf)
	for _, years := range []int{-20, 20} {
		then := time.Now().AddDate(years, 0, 0)
		if _, err := a.ca.Leaf.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: then}); err != nil {
			t.Error(err)
		}
		a.leaves.Set("shop.example", leaf{issued: then})
		if got, err := a.Certificate("shop.example"); got == nil {
			t.Errorf("the certificate from %s was not issued again: %v", then, err)
		}
	}
}
