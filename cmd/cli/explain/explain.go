// Package explain words errors for the person who runs a command. An ordinary mistake gets a sentence and a remedy. The
// error code, the request ID and the route are shown only for a failure of the API, and with -o json.
package explain

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/pflag"

	"example.com/fairlead/api/client"
)

// For returns err in the words for a command with the given flags, which may be nil. The result wraps err.
func For(flags *pflag.FlagSet, err error) error {
	if output := cmp.Or(flags, &pflag.FlagSet{}).Lookup("output"); output != nil && output.Value.String() == "json" {
		return err
	}

	return worded{error: err, text: Text(err)}
}

// Text returns the message of err for a person. It retains what the wrappers of a failed request add, such as the
// file in which an edit was saved.
func Text(err error) string { return reword(err, "") }

// WithRemedy returns err with a sentence that Text prints instead of the failed request.
func WithRemedy(err error, sentence string) error { return remedied{cause: err, sentence: sentence} }

type worded struct {
	error

	text string
}

func (w worded) Error() string { return w.text }

func (w worded) Unwrap() error { return w.error }

type remedied struct {
	cause    error
	sentence string
}

func (r remedied) Error() string { return r.sentence + ": " + r.cause.Error() }

func (r remedied) Unwrap() error { return r.cause }

// reword rebuilds the message of err from its tree of causes. remedy, if set, replaces each failed request.
func reword(err error, remedy string) string {
	var causes []error

	switch e := err.(type) { //nolint:errorlint // each level of the tree is worded separately
	case remedied:
		return reword(e.cause, e.sentence)
	case *url.Error:
		return cmp.Or(remedy, e.Error())
	case *client.Error:
		return cmp.Or(remedy, describe(e))
	case *client.NoMatch:
		if e.Considered == 0 {
			return "no proxy matches the selector and schemes; `fairlead status` lists the proxies"
		}

		return reword(e.Unwrap(), remedy)
	case interface{ Unwrap() []error }:
		causes = e.Unwrap()
	default:
		cause := errors.Unwrap(err)
		if cause == nil {
			return err.Error()
		}

		// "get add-on web" adds nothing to "add-on web not found".
		if needsNoOperation(cause, remedy) && strings.HasSuffix(err.Error(), cause.Error()) {
			return reword(cause, remedy)
		}

		causes = []error{cause}
	}

	// fmt.Errorf has copied the message of each cause into that of its wrapper.
	message := err.Error()
	for _, cause := range causes {
		message = strings.Replace(message, cause.Error(), reword(cause, remedy), 1)
	}

	return message
}

// needsNoOperation reports whether err is a failed request that is understood without the name of its operation.
func needsNoOperation(err error, remedy string) bool {
	switch e := err.(type) { //nolint:errorlint // only the direct wrapper of a request names its operation
	case *url.Error:
		return remedy != ""
	case *client.Error:
		return remedy != "" || isMistake(e) && e.Status == http.StatusNotFound
	}

	return false
}

func describe(e *client.Error) string {
	switch {
	case !isMistake(e):
		return e.Error()
	case e.Field != "":
		return e.Field + ": " + e.Message
	}

	return e.Message
}

// isMistake reports whether the API has understood a request, and says why it refuses it.
func isMistake(e *client.Error) bool {
	return e.Status < http.StatusInternalServerError && e.Code != "" && e.Message != "" && !e.Unsupported()
}
