package httpapi

import (
	"bytes"
	"errors"
	"io"
	"net/http"

	"example.com/fairlead/internal/pkg/userinput"
)

// fieldOfCode has the errors that are always about the same field.
var fieldOfCode = map[string]string{"pool_exists": "name", "entry_exists": "name", "unknown_provider": "provider"}

// TypedByPeople wraps a route whose body has settings from a command or a form. It accepts their usual spellings,
// and if h refuses the body without naming a field, it finds the wrong one. The status and the code are retained.
func TypedByPeople(h Handler) Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		body, err := ReadBody(r)
		if err != nil {
			return err
		}

		body = userinput.Normalize(body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		r.ContentLength = int64(len(body))
		err = h(w, r)

		refusal, ok := errors.AsType[*Error](err)
		if !ok || refusal.Field != "" {
			return err
		}

		mistake, found := userinput.FindMistake(body)
		isAboutBody := (refusal.Status == http.StatusBadRequest || refusal.Status == http.StatusUnprocessableEntity)

		if !isAboutBody || !found {
			mistake = userinput.Mistake{Field: fieldOfCode[refusal.Code], Message: refusal.Message}
		}

		return &Error{Status: refusal.Status, Code: refusal.Code, Message: mistake.Message, Field: mistake.Field}
	}
}
