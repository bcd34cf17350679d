package source_test

import (
	"cmp"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

var bcryptHash = regexp.MustCompile(`\$2[ay]\$\S{56}`)

func hashTemplate(value string) string {
	return `{{ $p := .Values.password | default (randAlphaNum (.Values.length | default 12 | int)) }}
apiVersion: v1
kind: Secret
metadata: {name: s}
stringData:
  {{ if .Values.shown }}password: {{ $p }}{{ end }}
  given: "{{ .Values.password }}"
  hash: {{ ` + value + ` | quote }}`
}

func TestHashFollowsItsArguments(t *testing.T) {
	const (
		retained   = "retained"
		recomputed = "recomputed"
		asks       = "asks"

		login = `htpasswd (.Values.user | default "admin") $p`
	)

	for name, test := range map[string]struct{ value, before, after, want string }{
		"another password":        {login, "password: one", "password: two", recomputed},
		"another value":           {login, "password: one", "{password: one, other: a}", retained},
		"another user":            {login, "password: one", "{password: one, user: root}", recomputed},
		"another prefix":          {`bcrypt $p | replace "$2a$" "$2y$"`, "password: one", "password: two", recomputed},
		"password is set":         {login, "shown: true", "password: two", recomputed},
		"generated password":      {login, "shown: true", "{shown: true, other: a}", retained},
		"user of that password":   {login, "shown: true", "{shown: true, user: root}", recomputed},
		"password is not set":     {login, "password: one", "shown: true", asks},
		"untraceable password":    {`bcrypt ($p | splitList "" | join "-")`, "other: a", "other: b", asks},
		"another user is changed": {`print (htpasswd "ann" "one") "\n" (htpasswd "bob" $p)`, "password: one", "password: two", recomputed},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			w := newFixture(t)
			w.charts.serve(t, "1.0.0", hashTemplate(test.value))

			first := w.mustRender(w.ownShop(test.before))
			before := bcryptHash.FindAllString(field(t, first, "s", "data", "hash"), -1)

			for _, patterns := range []map[string]string{first.Patterns, nil} {
				first.Patterns = patterns
				second := w.upgrade(first, test.after)
				after := bcryptHash.FindAllString(field(t, second, "s", "data", "hash"), -1)
				last := len(after) - 1

				password := cmp.Or(field(t, second, "s", "data", "given"), field(t, first, "s", "data", "password"))
				got := "wrong"

				switch {
				case len(second.Losses) > 0:
					got = asks
				case after[last] == before[last]:
					got = retained
				case bcrypt.CompareHashAndPassword([]byte(after[last]), []byte(password)) == nil:
					got = recomputed
				}

				if got != test.want || last > 0 && after[0] != before[0] {
					t.Errorf("with patterns %t: %s became %s with losses %v: got %s, want %s", patterns != nil, before, after, second.Losses, got, test.want)
				}
			}
		})
	}
}

func TestHashOfALostPasswordAsks(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.0.0", hashTemplate(`bcrypt $p`))

	second := w.upgrade(w.mustRender(w.ownShop("length: 12")), "length: 20")
	if len(second.Losses) != 1 || !strings.HasSuffix(second.Losses[0].Place, ".data.hash") {
		t.Errorf("losses = %v, want the hash", second.Losses)
	}
}

func TestHashThatWasSetInTheClusterAsks(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.0.0", hashTemplate(`bcrypt $p`))
	first := w.mustRender(w.ownShop("password: one"))

	hash, err := bcrypt.GenerateFromPassword([]byte("rotated"), bcrypt.MinCost)
	w.must(err)
	w.must(w.admin.Create(t.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: "s"}, Data: map[string][]byte{"hash": hash}}))

	if second := w.upgrade(first, "{password: one, other: a}"); len(second.Losses) != 1 {
		t.Errorf("losses = %v, want the hash", second.Losses)
	}
}
