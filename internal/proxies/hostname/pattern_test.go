package hostname_test

import (
	"testing"

	"example.com/fairlead/internal/proxies/hostname"
)

func TestNormalizePattern(t *testing.T) {
	for text, want := range map[string]string{
		"*": "*", "*.Shop.Example.": "*.shop.example", "*.bücher.example": "*.xn--bcher-kva.example", "Shop.example:443": "shop.example",
		"*.": "", "*shop.example": "", "shop.*": "", "*.*.example": "", "a.*.example": "", "*.192.0.2.1": "", "**": "",
	} {
		if got, err := hostname.NormalizePattern(text); got != want || (err != nil) != (want == "") {
			t.Errorf("NormalizePattern(%q) = %q, %v; want %q", text, got, err, want)
		}
	}
}

// The precedence is that of nginx's server_name: the exact name, then the longest wildcard, then the default.
func TestMostSpecificPatternWins(t *testing.T) {
	patterns := map[string]string{}
	for _, pattern := range []string{"*", "*.shop.example", "*.img.shop.example", "api.shop.example"} {
		patterns[pattern] = pattern
	}
	for host, want := range map[string]string{
		"api.shop.example": "api.shop.example", "v2.api.shop.example": "*.shop.example", "img.shop.example": "*.shop.example",
		"a.b.img.shop.example": "*.img.shop.example", "shop.example": "*", "myshop.example": "*", "192.0.2.1": "*", "": "",
	} {
		if got, _ := hostname.Match(patterns, host); got != want {
			t.Errorf("Match(%q) = %q, want %q", host, got, want)
		}
	}
}
