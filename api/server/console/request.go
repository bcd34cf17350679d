package console

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"example.com/fairlead/api/client"
	"example.com/fairlead/api/server"
	"example.com/fairlead/internal/pkg/access"
)

// request is one page request.
type request struct {
	*http.Request
	w       http.ResponseWriter
	console *console
	token   string
	user    user
	// section is the entry of the menu that the page belongs to.
	section string
}

// handler writes a response, or returns the error to show instead.
type handler func(*request) error

// httpError is an error response, usually from the API.
type httpError struct {
	status  int
	Code    string `json:"error"`
	Message string `json:"message"`
	// Field names the wrong input of a form, if the API or the console knows it.
	Field string `json:"field"`
	// Current is set if an edit conflicts with git. It is the add-on definition that git currently holds.
	Current *client.Definition `json:"current"`
	// Proposal is set if a change was proposed instead of committed.
	Proposal *client.Proposal `json:"proposal"`
	// Values and Secret are those of a client.ChartOwned.
	Values string `json:"values"`
	Secret string `json:"secret"`
}

func (e *httpError) Error() string { return e.Message }

var errNotFound = &httpError{status: http.StatusNotFound, Message: "This page does not exist. The object may have been deleted."}

// httpErrorOf converts err to an httpError. It returns the zero httpError for a nil error.
func httpErrorOf(err error) *httpError {
	var r *httpError
	switch {
	case err == nil:
		return &httpError{}
	case errors.As(err, &r):
		return r
	case apierrors.IsNotFound(err):
		return errNotFound
	}
	return &httpError{status: http.StatusServiceUnavailable, Message: err.Error()}
}

func (c *console) handle(h handler) http.HandlerFunc {
	return func(w http.ResponseWriter, raw *http.Request) {
		r := &request{Request: raw, w: w, console: c, section: section(raw)}
		err := r.ParseForm()
		if err != nil {
			err = &httpError{status: http.StatusBadRequest, Message: "The form cannot be read: " + err.Error()}
		} else if err = h(r); err == nil {
			return
		}
		if r.isHTMX() && httpErrorOf(err).status == http.StatusNotFound {
			// The open page is polling an object that was deleted. Make htmx reload it, to show the error page.
			w.Header().Set("HX-Refresh", "true")
		}
		if err := r.show("error", http.StatusText(httpErrorOf(err).status), nil, err); err != nil {
			c.Log.ErrorContext(r.Context(), "cannot render the error page", "error", err)
			http.Error(w, "internal error", http.StatusInternalServerError)
		}
	}
}

func (r *request) get(path string, result any) error {
	return r.call(http.MethodGet, path, nil, result)
}

// call sends JSON to the API as the user. Either of body and result may be nil.
func (r *request) call(method, path string, body, result any) error {
	var content bytes.Buffer
	if body != nil {
		if err := json.NewEncoder(&content).Encode(body); err != nil {
			return err
		}
	}
	ctx := r.Context()
	if method == http.MethodGet {
		ctx = server.Quiet(ctx)
	}
	req, err := http.NewRequestWithContext(ctx, method, path, &content)
	if err != nil {
		return err
	}
	req.RemoteAddr = r.RemoteAddr // the API rate-limits failed authentications by address
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Authorization", "Bearer "+r.token)
	req.Header.Set(access.KubeUserHeader, r.Header.Get(access.KubeUserHeader)) // from `fairlead console`
	reply := &recorder{header: http.Header{}, status: http.StatusOK, outer: http.NewResponseController(r.w)}
	r.console.API.ServeHTTP(reply, req)
	if reply.status >= http.StatusBadRequest {
		httpErr := &httpError{status: reply.status, Message: http.StatusText(reply.status)}
		// If the body is not JSON, Message remains the status text.
		_ = json.Unmarshal(reply.Bytes(), httpErr)
		return httpErr
	}
	if result == nil {
		return nil
	}
	return json.Unmarshal(reply.Bytes(), result)
}

// objectPath returns the console path of the object named in the URL. The object's API path is the same,
// prefixed with /v1.
func (r *request) objectPath() string {
	path := "/" + section(r.Request) + "/"
	if namespace := r.PathValue("namespace"); namespace != "" {
		path += url.PathEscape(namespace) + "/"
	}
	return path + url.PathEscape(r.PathValue("name"))
}

// act calls an API subresource of the object in the URL, then redirects to the object's page. The parameter
// `notice` selects the confirmation message that the page shows; it is a key of the map `notices`.
func (r *request) act(method, subresource string, body any, notice string) error {
	if err := r.call(method, "/v1"+r.objectPath()+subresource, body, nil); err != nil {
		return err
	}
	return r.redirect(r.objectPath() + "?done=" + notice)
}

func (r *request) redirect(path string) error {
	if r.isHTMX() {
		r.w.Header().Set("HX-Redirect", path)
		return nil
	}
	http.Redirect(r.w, r.Request, path, http.StatusSeeOther)
	return nil
}

func (r *request) isHTMX() bool { return r.Header.Get("HX-Request") != "" }

// recorder buffers a response of the API.
type recorder struct {
	bytes.Buffer
	header http.Header
	status int
	outer  *http.ResponseController
}

func (w *recorder) Header() http.Header    { return w.header }
func (w *recorder) WriteHeader(status int) { w.status = status }

// SetWriteDeadline lets a slow API call, such as a git push, extend the write deadline of the page's response.
func (w *recorder) SetWriteDeadline(t time.Time) error { return w.outer.SetWriteDeadline(t) }
