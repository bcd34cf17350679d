package gateway

import (
	"bytes"
	"encoding/json/jsontext"
	"mime"
	"mime/multipart"
	"net/url"
	"slices"
	"strings"
	"unicode"
)

var (
	// passwordParts mark a password anywhere in a field's name, as in j_password or ctl00$txtPwd.
	passwordParts = []string{"passw", "passphrase", "passcode", "pwd"}
	// passwordWords do so only as the name's last word, because they also occur in passenger or compass.
	passwordWords = []string{"pass", "pw"}
)

// hasPassword reports whether a form or a JSON document has a password field with a value. Some sites send an empty login
// box with every form. The body may be incomplete.
func hasPassword(contentType string, body []byte) bool {
	// Scripts often post JSON with the content type of a form, or with none.
	if start := bytes.TrimSpace(body); bytes.HasPrefix(start, []byte("{")) || bytes.HasPrefix(start, []byte("[")) {
		return hasJSONPassword(body)
	}

	if _, parameters, _ := mime.ParseMediaType(contentType); parameters["boundary"] != "" {
		return hasMultipartPassword(multipart.NewReader(bytes.NewReader(body), parameters["boundary"]))
	}

	// The fields that are well-formed suffice.
	form, _ := url.ParseQuery(string(body))
	for name := range form {
		if isPasswordName(name) && form.Get(name) != "" {
			return true
		}
	}

	return false
}

func hasJSONPassword(body []byte) bool {
	decoder := jsontext.NewDecoder(bytes.NewBuffer(body), jsontext.AllowInvalidUTF8(true))

	for afterName := false; ; {
		token, err := decoder.ReadToken()
		if err != nil {
			return false
		}

		isString := token.Kind() == '"'
		if afterName && isString && token.String() != "" {
			return true
		}

		// Names and values alternate in an object.
		container, length := decoder.StackIndex(decoder.StackDepth())
		afterName = isString && container == '{' && length%2 == 1 && isPasswordName(token.String())
	}
}

func hasMultipartPassword(form *multipart.Reader) bool {
	for {
		part, err := form.NextRawPart()
		if err != nil {
			return false
		}

		if n, _ := part.Read(make([]byte, 1)); n > 0 && isPasswordName(part.FormName()) {
			return true
		}
	}
}

func isPasswordName(name string) bool {
	lower := strings.ToLower(name)
	if slices.ContainsFunc(passwordParts, func(part string) bool { return strings.Contains(lower, part) }) {
		return true
	}

	words := strings.FieldsFunc(lower, func(c rune) bool { return !unicode.IsLetter(c) })

	return len(words) > 0 && slices.Contains(passwordWords, words[len(words)-1]) || strings.HasSuffix(name, "Pass")
}
