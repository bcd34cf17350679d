package console_test

import (
	"strings"
	"testing"
)

func TestImportPreviewWarnsOfRemovals(t *testing.T) {
	for preview, want := range map[string]struct{ button, warning string }{
		`{"proxies": 2, "added": 1}`:               {">Import</button>", ""},
		`{"proxies": 2, "markedRotating": true}`:   {"marked as rotating", ""},
		`{"proxies": 2, "added": 1, "removed": 1}`: {">Import and remove 1 proxy</button>", "This import removes 1 proxy from the pool"},
		`{"proxies": 2, "added": 2, "removed": 3}`: {">Import and remove 3 proxies</button>", "This import removes every proxy that is now in the pool"},
	} {
		s := stubbedSite(t, nil, map[string]string{"/v1/pools/b/a/list": preview})
		body := s.do("operator", "POST /pools/import name=a&namespace=b&list=a.example:80").Body.String()
		if !strings.Contains(body, want.button) || !strings.Contains(body, want.warning) || strings.Contains(body, "not retained") != (want.warning != "") {
			t.Errorf("%s: want %q in:\n%s", preview, want, body)
		}
	}
}
