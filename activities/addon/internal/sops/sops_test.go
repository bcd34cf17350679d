//go:build verify

package sops_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/activities/addon/internal/sops"
	"example.com/fairlead/activities/addon/internal/sops/sopstest"
)

const (
	canary = "c4nary-in-a-coal-mine"
	secret = "apiVersion: v1\nkind: Secret\nmetadata:\n  name: db\n  labels: {replicas: '2'}\nimmutable: true\nstringData:\n  user: admin\n  password: " + canary + "\n"
	values = `# head
text: ` + canary + `
nested:
  # inner
  number: 5432
  big: 9007199254740993
  ratio: 1.50
  flag: true
  word: "yes"
  digits: "0123"
  nothing: null
  empty: ""
  day: 2024-01-02
  unicode: "pässwörd 🔑 <&>"
  pem: |
    line one
    line two
list:
  # first
  - a
  - {name: b, port: 1}
  - [c, 2.5]
anchor: &a {x: 1}
alias: *a
none: {}
port_unencrypted: 0x10
`
)

func keysOf(t *testing.T, key sopstest.Key) sops.Keys {
	t.Helper()
	keys, err := sops.ParseKeys([]byte("# created: today\r\n" + sopstest.NewKey(t).Identity + "\r\n" + key.Identity))
	if err != nil {
		t.Fatal(err)
	}
	return keys
}

func TestDecryptMatchesTheSopsProgram(t *testing.T) {
	key := sopstest.NewKey(t)
	for name, tt := range map[string]struct {
		text  string
		flags []string
	}{
		"values.yaml":    {text: values},
		"partial.yaml":   {values, []string{"--encrypted-regex", "^text$"}},
		"mac-only.yaml":  {secret, []string{"--encrypted-regex", "^stringData$", "--mac-only-encrypted"}},
		"documents.yaml": {secret + "---\n" + secret, []string{"--encrypted-regex", "^(data|stringData)$"}},
		"a.json":         {text: `{"z": "` + canary + `", "a": [1, 2.5, true, null, {"b": "<é>"}], "e": {}, "n_unencrypted": 1000000}`},
		"data.json":      {text: `{"data": "` + canary + `"}`},
		"db.env":         {text: "# note\nPASSWORD=" + canary + "\nURL=a=b #c\nEMPTY=\nLINES=a\\nb\nQUOTED=\"x y\"\nPORT_unencrypted=1\n"},
		"app.ini":        {text: "top = 1\n; note\n[db]\npassword = " + canary + "\nlonger_name = a b\n[other]\nx_unencrypted = y\n"},
		"tls.key":        {text: canary},
		"blob.bin":       {text: canary + "\x00\xff\n"},
	} {
		t.Run(name, func(t *testing.T) {
			encrypted := key.Encrypt(t, name, tt.text, tt.flags...)
			if !sops.IsEncrypted([]byte(encrypted)) || sops.IsEncrypted([]byte(tt.text)) {
				t.Fatal("IsEncrypted is wrong")
			}
			got, err := keysOf(t, key).Decrypt(name, []byte(encrypted))
			if err != nil {
				t.Fatalf("%v\n%s", err, encrypted)
			}
			if diff := cmp.Diff(key.Decrypt(t, name, encrypted), string(got.Data)); diff != "" {
				t.Errorf("(-sops +got):\n%s", diff)
			}
			if !slices.ContainsFunc(got.Secrets, func(s []byte) bool { return strings.Contains(string(s), canary) }) {
				t.Errorf("the secrets %q lack the password", got.Secrets)
			}
			if redacted, err := sops.Redact(name, []byte(encrypted)); err != nil || strings.Contains(string(redacted), "ENC[") {
				t.Errorf("Redact returned %v:\n%s", err, redacted)
			}
		})
	}
}

func TestDecryptRejectsWhatItCannotVerify(t *testing.T) {
	key := sopstest.NewKey(t)
	good := key.Encrypt(t, "a.yaml", secret, "--encrypted-regex", "^stringData$")
	env := key.Encrypt(t, "a.env", "A=1\nB="+canary+"\n")
	without := func(text, pattern string) string { return regexp.MustCompile(pattern).ReplaceAllString(text, "") }
	for name, tt := range map[string]struct{ text, want string }{
		"a changed plain value": {strings.Replace(good, "name: db", "name: other", 1), "MAC mismatch"},
		"a removed value":       {without(good, `(?m)^ +user: .*\n`), "MAC mismatch"},
		"a removed variable":    {without(env, `(?m)^A=.*\n`), "MAC mismatch"},
		"a removed MAC":         {without(good, `(?m)^ +mac: .*\n`), "MAC mismatch"},
		"an appended document":  {good + "---\na: b\n", "MAC mismatch"},
		"a moved value":         {strings.Replace(good, "password:", "token:", 1), "stringData.token was changed or moved"},
		"a changed type":        {strings.ReplaceAll(good, "type:str", "type:int"), "is not of type int"},
		"another key":           {sopstest.NewKey(t).Encrypt(t, "a.yaml", secret), "no age key matches its recipients age1"},
		"AWS":                   {strings.Replace(good, " age:", " kms:", 1), "encrypted for AWS KMS, and only age is supported"},
		"Google":                {strings.ReplaceAll(env, "sops_age_", "sops_gcp_kms_"), "encrypted for GCP KMS"},
	} {
		_, err := keysOf(t, key).Decrypt("a.yaml", []byte(tt.text))
		if err == nil || !strings.Contains(err.Error(), tt.want) || strings.Contains(err.Error(), canary) {
			t.Errorf("%s: got %v, want %q", name, err, tt.want)
		}
	}
	got, err := keysOf(t, key).Decrypt("a.yaml", []byte(good+"---\n"+key.Encrypt(t, "b.yaml", secret)))
	if err != nil || strings.Count(string(got.Data), canary) != 2 {
		t.Errorf("concatenated files: %v\n%s", err, got.Data)
	}
}
