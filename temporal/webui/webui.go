// Package webui serves a current Temporal UI in front of an older UI server. The UI of the Temporal CLI 1.7.0 has a
// script policy with strict-dynamic, for which Chrome 158 and later show a blank page.
package webui

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"

	"github.com/temporalio/ui-server/v2/ui"
)

// policy stops a page from loading anything from another host. The page has its own policy for scripts, which names the
// hash of its inline script.
const policy = "connect-src 'self'; font-src 'self' data:; frame-src 'self'; img-src 'self' data:; media-src 'self'; style-src 'self' 'unsafe-inline'"

// labelStyles are the rules for Markdown that is a label, by the query parameter with which the UI requests them.
var labelStyles = map[string]string{
	"compact": compactStyle,
	"inline":  compactStyle + "main { white-space: nowrap; text-overflow: ellipsis; overflow: hidden } main * { display: inline }",
}

const compactStyle = "body { padding: 0; overflow: hidden; white-space: normal } body, main, main * { margin: 0; font-size: 14px; line-height: 20px }"

// pages are the patterns of the UI's routes, which all load index.html.
var pages = []string{"/{$}", "/import/", "/login", "/namespaces", "/namespaces/", "/nexus", "/nexus/", "/select-namespace", "/signin"}

// New returns a handler that serves the embedded UI, and passes its API calls to server, a UI server of Temporal.
// The handler has no access control.
func New(server http.Handler) (http.Handler, error) {
	builds, err := ui.Assets()
	if err != nil {
		return nil, fmt.Errorf("open the Temporal UI's assets: %w", err)
	}

	assets, err := fs.Sub(builds, "local")
	if err != nil {
		return nil, fmt.Errorf("open the Temporal UI's assets: %w", err)
	}

	// The server is queried even for a page. Its response has the CSRF cookie, or says why Temporal is unavailable.
	page := editBody(server, func(header http.Header, _ []byte) ([]byte, error) {
		header.Set("Content-Security-Policy", policy)

		return fs.ReadFile(assets, "index.html")
	})

	mux := http.NewServeMux()
	mux.Handle("/", http.FileServerFS(assets))
	mux.Handle("/api/", server)
	mux.Handle("/api/v1/settings", editBody(server, disableOutsideRequests))
	mux.Handle("/healthz", server)
	mux.Handle("/render", renderMarkdown(server))

	for _, pattern := range pages {
		mux.Handle(pattern, page)
	}

	return mux, nil
}

// renderMarkdown has server convert Markdown, such as that of User Metadata. An older server pads a label like a
// document, so that the summary of one activity covers its neighbors in the timeline.
func renderMarkdown(server http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var style string

		for parameter, rules := range labelStyles {
			if r.URL.Query().Get(parameter) == "true" {
				style += rules
			}
		}

		// The page's policy permits only its own style element, which precedes the Markdown.
		editBody(server, func(_ http.Header, body []byte) ([]byte, error) {
			return bytes.Replace(body, []byte("</style>"), []byte(style+"</style>"), 1), nil
		}).ServeHTTP(w, r)
	})
}

// disableOutsideRequests turns off the news feed and the version check, for which an older server has no setting.
// It retains Version, from which the UI concludes what the server's API supports.
func disableOutsideRequests(_ http.Header, body []byte) ([]byte, error) {
	settings := map[string]any{}
	if err := json.Unmarshal(body, &settings); err != nil {
		return nil, fmt.Errorf("decode the Temporal UI's settings: %w", err)
	}

	settings["DisableNewsFetch"] = true
	settings["NotifyOnNewVersion"] = false

	return json.Marshal(settings)
}

// editBody returns a handler that passes each successful response of server through edit.
func editBody(server http.Handler, edit func(header http.Header, body []byte) ([]byte, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r = r.Clone(r.Context())
		r.Header.Set("Accept-Encoding", "identity")

		response := &bufferedResponse{ResponseWriter: w, status: http.StatusOK}
		server.ServeHTTP(response, r)

		if response.status != http.StatusOK {
			w.WriteHeader(response.status)
			_, _ = response.body.WriteTo(w) // fails only if the browser has disconnected

			return
		}

		body, err := edit(w.Header(), response.body.Bytes())
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)

			return
		}

		w.Header().Del("Content-Length")
		_, _ = w.Write(body)
	})
}

// bufferedResponse stores the status and the body instead of sending them.
type bufferedResponse struct {
	http.ResponseWriter

	status int
	body   bytes.Buffer
}

func (b *bufferedResponse) WriteHeader(status int) { b.status = status }

func (b *bufferedResponse) Write(data []byte) (int, error) { return b.body.Write(data) }
