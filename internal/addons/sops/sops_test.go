//go:build verify

package sops_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/addons/sops"
	"example.com/fairlead/internal/addons/sops/sopstest"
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

func keysOf(t testing.TB, key sopstest.Key) sops.Keys {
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
		"escapes.json":   {text: `{"z": "` + canary + `", "tab": "\ta\nb", "a_unencrypted": ["\u0085 \u007f", 1e21, 1e-7]}`},
		"marked.yaml":    {"a: b\n# secret\nc:\n  - " + canary + "\nd: e\n", []string{"--encrypted-comment-regex", "secret", "--mac-only-encrypted"}},
		"repeated.json":  {text: `{"//": "one", "a": "` + canary + `", "//": "two"}`},
		"data.json":      {text: `{"data": "` + canary + `"}`},
		"db.env":         {text: "# note\nPASSWORD=" + canary + "\nURL=a=b #c\nEMPTY=\nLINES=a\\nb\nQUOTED=\"x y\"\nPORT_unencrypted=1\n"},
		"app.ini":        {text: "top = 1\n; note\n[db]\npassword = " + canary + "\nlonger_name = a b\n[other]\nx_unencrypted = y\n"},
		"peers.ini":      {text: "[peer]\nkey = " + canary + "\nx =\n[peer]\nkey = b\nx =\n"},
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

func TestDecryptRejectsContentThatNoMACCovers(t *testing.T) {
	const forged = "ENC[AES256_GCM,data:AA==,iv:AA==,tag:AA==,type:comment]"

	key := sopstest.NewKey(t)
	good := key.Encrypt(t, "a.yaml", secret+"  pin: '0123'\n  list:\n  # note\n  - a\n", "--encrypted-regex", "^stringData$")
	partial := key.Encrypt(t, "a.yaml", secret, "--encrypted-regex", "^stringData$", "--mac-only-encrypted")
	env := key.Encrypt(t, "a.env", "A="+canary+"\n")
	ini := key.Encrypt(t, "a.ini", "[db]\npassword = "+canary+"\n", "--mac-only-encrypted")
	binary := key.Encrypt(t, "a.bin", canary)
	comment := regexp.MustCompile(`ENC\S*type:comment]`).FindString(good)

	edit := func(text, pattern, replacement string) string {
		return regexp.MustCompile(pattern).ReplaceAllString(text, replacement)
	}
	add := func(text, line string) string { return edit(text, `\nstringData:\n`, "${0}    "+line+"\n") }

	for name, tt := range map[string]struct{ text, want string }{
		"forged comments as values":   {add(good, "role: "+forged+"\n    admin: "+forged), "stringData.role was changed"},
		"a forged comment in a list":  {strings.Replace(good, comment, forged, 1), "stringData.list was changed"},
		"a real comment as a value":   {edit(good, `list:\n.*\n.*\n`, "list: "+comment+"\n"), "stringData.list is a comment"},
		"a document in front":         {"a: b\n---\n" + good, "line 1 has no sops section"},
		"a list as a document":        {good + "---\n- null\n", "is not a mapping"},
		"a second sops section":       {good + "sops: {}\n", "sops occurs twice"},
		"a repeated key":              {add(good, "password: ''"), "stringData.password occurs twice"},
		"a repeated ciphertext":       {add(good, "password: "+forged), "stringData.password occurs twice"},
		"an alias":                    {add(good, "a: &a ''\n    b: *a"), "stringData.b is an alias"},
		"an alias as a key":           {add(good, "a: &a ''\n    *a : ''"), "is not a string"},
		"an unknown type":             {edit(good, `(user: .*)type:str`, "${1}type:text"), "is not of type text"},
		"a type that alters a value":  {edit(good, `(pin: .*)type:str`, "${1}type:int"), "is not of type int"},
		"plaintext for ciphertext":    {edit(good, `user: .*`, "user: admin"), "stringData.user is not encrypted"},
		"plaintext outside the MAC":   {add(partial, "role: admin"), "stringData.role is not encrypted"},
		"two rules":                   {good + "    unencrypted_suffix: x\n", "more than one rule"},
		"a variable without a value":  {"ROLE\n" + env, "line 1 is not"},
		"a variable like a comment":   {";ROLE=admin\n" + env, ";ROLE is not encrypted"},
		"a comment that opens quotes": {"; a = \"\"\"\nrole = admin\n; \"\"\"\n" + ini, "DEFAULT.role is not encrypted"},
		"a colon as the separator":    {"role: admin_unencrypted = 1\n" + ini, "line 1 is not"},
		"an emptied INI key":          {edit(ini, `password.*\n`, "${0}password =\n"), "db.password occurs twice"},
		"YAML in JSON":                {edit(binary, `^\{`, "{a: null,"), "not valid JSON"},
		"a key beside binary data":    {edit(binary, `^\{`, `{"a": null,`), "keys beside"},
	} {
		got, err := keysOf(t, key).Decrypt("file", []byte(tt.text))
		if err == nil || !strings.Contains(err.Error(), tt.want) || strings.Contains(err.Error(), canary) {
			t.Errorf("%s: got %q and %v, want the error %q", name, got.Data, err, tt.want)
		}
	}
}

// FuzzDecrypt inserts text into encrypted files. Whatever Decrypt accepts must have exactly the text that the MAC covers.
func FuzzDecrypt(f *testing.F) {
	key := sopstest.NewKey(f)
	keys := keysOf(f, key)
	names := []string{"a.yaml", "a.json", "a.env", "a.ini"}
	files := []string{
		key.Encrypt(f, names[0], "a:\n  # note\n  - "+canary+"\nb_unencrypted: c\n"),
		key.Encrypt(f, names[1], `{"a": ["`+canary+`"], "b_unencrypted": "c"}`),
		key.Encrypt(f, names[2], "# note\na="+canary+"\nb_unencrypted=c\n"),
		key.Encrypt(f, names[3], "; note\na = "+canary+"\nb_unencrypted = c\n"),
	}

	for i := range files {
		for _, text := range []string{"", "x: y\n---\n", "x=y\n", "x\n", "# x\n", " \n"} {
			f.Add(uint8(i), uint16(0), uint8(0), text)
		}
	}

	f.Fuzz(func(t *testing.T, file uint8, offset uint16, removed uint8, inserted string) {
		name := names[int(file)%len(files)]
		text := files[int(file)%len(files)]
		at := int(offset) % len(text)
		edited := []byte(text[:at] + inserted + text[min(at+int(removed), len(text)):])

		_, _ = sops.Redact(name, edited) // must not panic

		got, err := keys.Decrypt(name, edited)
		if err != nil {
			if strings.Contains(err.Error(), canary) && !strings.Contains(inserted, canary) {
				t.Fatalf("the error has the secret: %v", err)
			}

			return
		}

		if _, covered := read(name, string(got.Data)); covered != canary+"c" {
			t.Fatalf("the values are %q, want %q:\n%s", covered, canary+"c", edited)
		}
	})
}
