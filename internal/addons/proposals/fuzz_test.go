package proposals

import (
	"bytes"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/addons/definition"
	"example.com/fairlead/internal/addons/request"
)

// FuzzSetFlags checks that an edited definition parses, differs only in the requested field, has
// at most one changed line, and is not changed by the same edit again.
func FuzzSetFlags(f *testing.F) {
	const base = "name: web\nnamespace: web\nhelm: {repo: 'https://charts.example.com', chart: web, version: 1.0.0}\n"
	for _, seed := range []string{
		base, base + "suspend:   no  # why\n", base + "suspend:\n", base + "suspend: true", "---\n" + base + "...\n",
		base + "# suspend: false\nvalues:\n  suspend: false\n", base + "values:\n  a: |\n    suspend: false",
		"\ufeff" + string(bytes.ReplaceAll([]byte(base), []byte("\n"), []byte("\r\n"))),
		`{"name": "web", "namespace": "web", "helm": {"repo": "https://charts.example.com", "chart": "web", "version": "1.0.0"}}`,
	} {
		before, err := definition.Parse("web.yaml", []byte(seed))
		if err != nil {
			f.Fatalf("seed %q: %v", seed, err)
		}
		if _, err := setFlag([]byte(seed), "suspend", !before.Spec.Suspend); err != nil {
			f.Fatalf("seed %q: %v", seed, err)
		}
		f.Add([]byte(seed), !before.Spec.Suspend)
	}
	f.Fuzz(checkSuspendEdit)
}

func checkSuspendEdit(t *testing.T, text []byte, suspend bool) {
	want, err := definition.Parse("web.yaml", text)
	if err != nil {
		return
	}
	flags := request.Flags{Suspend: &suspend}
	next, err := setFlags(bytes.Clone(text), flags)
	if err != nil {
		return // the editor may refuse, for example to change an anchored value
	}
	got, err := definition.Parse("web.yaml", next.text)
	if err != nil {
		t.Fatalf("%q became %q: %v", text, next.text, err)
	}
	want.Spec.Suspend = suspend
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%q became %q (-want +got):\n%s", text, next.text, diff)
	}
	if added := changedBytes(text, next.text); bytes.ContainsRune(bytes.TrimSpace(added), '\n') {
		t.Errorf("%q became %q, which changes several lines", text, next.text)
	}
	if again, err := setFlags(next.text, flags); err != nil || !bytes.Equal(again.text, next.text) {
		t.Errorf("a second edit changed %q to %q: %v", next.text, again.text, err)
	}
}

// changedBytes returns the part of after that differs from before. It strips their common leading lines and
// common trailing bytes.
func changedBytes(before, after []byte) []byte {
	for line := range bytes.Lines(before) {
		if !bytes.HasPrefix(after, line) {
			break
		}
		before, after = before[len(line):], after[len(line):]
	}
	for len(before) > 0 && len(after) > 0 && before[len(before)-1] == after[len(after)-1] {
		before, after = before[:len(before)-1], after[:len(after)-1]
	}
	return after
}
