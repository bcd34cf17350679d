package proposals

import "testing"

func TestSetFlagChangesNoOtherByte(t *testing.T) {
	for before, want := range map[string]string{
		"# top\nname: a\n\nsuspend:   no  # why\n":      "# top\nname: a\n\nsuspend:   true  # why\n",
		"values:\n  suspend: false\nsuspend: false\n":   "values:\n  suspend: false\nsuspend: true\n",
		"# suspend: false\nvalues:\n  suspend: false\n": "# suspend: false\nvalues:\n  suspend: false\nsuspend: true\n",
		"suspend: yes\n":                                  "suspend: yes\n",
		"suspend:\nname: a\n":                             "suspend: true\nname: a\n",
		"\ufeffname: a\r\nprune: true":                    "\ufeffname: a\r\nprune: true\r\nsuspend: true\r\n",
		"  name: a\n":                                     "  name: a\n  suspend: true\n",
		"name: a\ndescription: |\n  no final newline":     "name: a\nsuspend: true\ndescription: |\n  no final newline",
		"---\nname: a\nprune: true\n---\n":                "---\nname: a\nsuspend: true\nprune: true\n---\n",
		`{"name": "a"}`:                                   `{"suspend": true, "name": "a"}`,
		"prune: &off false\nsuspend: *off\nadopt: *off\n": "prune: &off false\nsuspend: true\nadopt: *off\n",
	} {
		if got, err := setFlag([]byte(before), "suspend", true); string(got) != want {
			t.Errorf("%q became %q (%v), want %q", before, got, err, want)
		}
	}
	if got, err := setFlag([]byte("suspend: &off false\nprune: *off\n"), "suspend", true); err == nil {
		t.Errorf("an anchored value became %q", got)
	}
}
