package server

import "testing"

func TestDialAddress(t *testing.T) {
	for address, want := range map[string]string{
		"127.0.0.1:8090": "127.0.0.1:8090", "api.example:80": "api.example:80", ":8090": "localhost:8090",
		"0.0.0.0:8090": "localhost:8090", "[::]:8090": "localhost:8090", "nonsense": "nonsense",
	} {
		if got := DialAddress(address); got != want {
			t.Errorf("%s: %s, want %s", address, got, want)
		}
	}
}
