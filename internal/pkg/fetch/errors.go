package fetch

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
)

// Classes of errors.
var (
	// ErrPermanent means that a retry cannot succeed until the source, its credentials or the server changes.
	ErrPermanent = errors.New("permanent failure")
	// ErrTemporary means that a retry may succeed.
	ErrTemporary = errors.New("temporary failure")
)

// classifiedError adds a class to an error without changing its message.
type classifiedError struct {
	class error
	error
}

func (c classifiedError) Unwrap() []error { return []error{c.class, c.error} }

// Permanent is fmt.Errorf with the class ErrPermanent.
func Permanent(format string, args ...any) error {
	return classifiedError{ErrPermanent, fmt.Errorf(format, args...)}
}

// Temporary is fmt.Errorf with the class ErrTemporary.
func Temporary(format string, args ...any) error {
	return classifiedError{ErrTemporary, fmt.Errorf(format, args...)}
}

// HasClass reports whether err is classified as permanent or temporary.
func HasClass(err error) bool {
	return errors.Is(err, ErrTemporary) || errors.Is(err, ErrPermanent)
}

// IsRetryableStatus reports whether an HTTP status is retryable.
func IsRetryableStatus(status int) bool {
	return status == http.StatusRequestTimeout || status == http.StatusTooEarly || status == http.StatusTooManyRequests || status >= 500
}

// TooLargeError reports that content exceeds a size limit. It is permanent.
type TooLargeError struct {
	// Limit is in bytes.
	Limit int64
}

func (e *TooLargeError) Error() string {
	return "it is larger than " + strconv.FormatInt(e.Limit>>20, 10) + " MiB"
}

func (e *TooLargeError) Unwrap() error { return ErrPermanent }

// Copy copies r to w, and returns a TooLargeError if r has more than limit bytes.
func Copy(w io.Writer, r io.Reader, limit int64) error {
	n, err := io.Copy(w, io.LimitReader(r, limit+1))
	if n > limit {
		return &TooLargeError{Limit: limit}
	}
	return err
}
