package console

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"html/template"
	"io/fs"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/temporal/temporalui"
	"example.com/fairlead/temporal/wire"
)

// page is the data passed to every template. A template defines any of the blocks "before", "live" and "after".
// The browser polls for the "live" block and replaces it, so form inputs belong in the other two.
type page struct {
	Title, Section, URL string
	User                user
	Notice, Error       string
	// Committed is true if Notice names a commit. A poll leaves it alone, because the cookie with its reach expires.
	Committed bool
	// Wrong is the input that Error is about. The message is then beside it, instead of at the top.
	Wrong string
	// Typed has the inputs of a form that was refused or previewed.
	Form, Typed url.Values
	Data        any
	Freeze      freezeBanner
	// StalledWorkflows costs a request, so only the pages of objects call it.
	StalledWorkflows func() []client.Attention
	// Local and NoProxies are those of Options.
	Local, NoProxies bool

	Live template.HTML
	// Version is a hash of Freeze, the presence of Notice, and Live, the rendered "live" block. The browser sends its
	// version with each poll, and gets 204 No Content if they are unchanged.
	Version string
}

var (
	commitID = regexp.MustCompile(`^[0-9a-f]{40}$`)
	longHash = regexp.MustCompile(`\b(?:([0-9a-f]{7})[0-9a-f]{33}|([0-9a-v]{12})[0-9a-v]{40}|(sha256:[0-9a-f]{7})[0-9a-f]{57})\b`)
)

// Mark returns the attributes that mark an input as wrong, if it is.
func (p page) Mark(input string) template.HTMLAttr {
	if input != p.Wrong {
		return ""
	}

	return ` aria-invalid="true" aria-describedby="mistake" class="bad" autofocus`
}

func (c *console) parseTemplates() error {
	shared, err := template.New("").Funcs(template.FuncMap{
		"tone": tone, "ago": ago, "short": short, "podFailure": podFailure, "host": host, "code": withCode, "commit": commitRef, "isCommit": commitID.MatchString,
		"number": number, "bytes": text.Bytes, "millis": text.Millis, "failure": failure, "words": words, "join": strings.Join,
		"success":  func(c counts) string { return text.Percent(c.SuccessRate()) },
		"schemes":  func() []string { return []string{"http", "https", "socks5"} },
		"sum":      func(a, b int64) int64 { return a + b },
		"any":      func(c counts) bool { return c != counts{} },
		"branch":   func(addon string, o client.ObjectHealth) branch { return branch{o, addon} },
		"workflow": c.workflowLink,
		"sweeps":   func(provider string) string { return c.TemporalUI.Schedule(wire.SweepID(provider)) },

		"message":       func(err error) template.HTML { return withCode(messageOf(err)) },
		"linked":        withLinks,
		"plain":         func(text string) string { return strings.ReplaceAll(text, "`", "") },
		"cooldownLabel": cooldownLabel,
		"clusterName":   func() string { return c.ClusterName },
		"operations":    c.TemporalUI.Operations,
		"run":           func(id, runID string) runLink { return runLink{id, c.TemporalUI.Workflow(id, runID)} },
		"operationOf":   func(annotations map[string]string) string { return annotations[temporalui.AnnotationWorkflow] },
	}).ParseFS(assets, "templates/layout.html", "templates/parts.html", "templates/charts.html", "templates/egress.html", "templates/addonparts.html")
	if err != nil {
		return err
	}
	files, err := fs.ReadDir(assets, "templates")
	c.templates = map[string]*template.Template{}
	for _, f := range files {
		t, err := template.Must(shared.Clone()).ParseFS(assets, "templates/"+f.Name())
		if err != nil {
			return err
		}
		c.templates[strings.TrimSuffix(f.Name(), ".html")] = t
	}
	return err
}

// show renders a page. If `problem` is not nil, its message appears at the top and it determines the status code.
func (r *request) show(name, title string, data any, problem error) error {
	problem = cmp.Or(r.refusal, problem)
	refusal := refusalOf(problem)
	p := page{
		Title: title, Section: r.section, URL: r.URL.RequestURI(), User: r.user,
		Error: messageOf(problem), Form: r.Form, Typed: r.PostForm, Data: data, Freeze: r.freezeBanner(),
		Local: r.console.Local, NoProxies: r.console.NoProxies, StalledWorkflows: r.stalledWorkflows,
	}
	if form, ok := data.(interface{ hasInput(string) bool }); ok && form.hasInput(refusal.Field) {
		p.Wrong = refusal.Field
	}

	p.Notice = r.notice(p)
	p.Committed = commitID.MatchString(r.URL.Query().Get("done"))

	t, root := r.console.templates[name], "layout"
	var out bytes.Buffer
	if err := t.ExecuteTemplate(&out, "live", p); err != nil {
		return err
	}
	p.Live = template.HTML(out.String()) // #nosec G203 -- output of html/template

	p.Version = fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(out.Bytes(), p.Freeze, p.Notice == "")))
	if r.isHTMX() {
		if root = "update"; r.Header.Get("Live-Version") == p.Version {
			r.w.WriteHeader(http.StatusNoContent)
			return nil
		}
	}
	out.Reset()
	if err := t.ExecuteTemplate(&out, root, p); err != nil {
		return err
	}
	r.w.Header().Set("Content-Type", "text/html; charset=utf-8")
	r.w.WriteHeader(cmp.Or(refusal.Status, http.StatusOK))
	_, _ = out.WriteTo(r.w) // the browser may have disconnected
	return nil
}

// tone returns the CSS class for a phase, health, outcome or action.
func tone(state any) string {
	switch strings.ToLower(fmt.Sprint(state)) {
	case "synced", "ready", "healthy", "succeeded", "true", "create":
		return "good"
	case "outofsync", "blocked", "waiting", "draining", "stopped", "warning", "replace", "missing", "rate-limited", "refused":
		return "warn"
	case "error", "failed", "unhealthy", "degraded", "false", "not ready", "prune", "banned":
		return "bad"
	case "syncing", "progressing", "provisioning", "replacing", "uninstalling", "deleting", "update":
		return "busy"
	}
	return "idle"
}

// ago formats t relative to now. Its resolution is one minute, so that an idle page rarely changes between
// polls.
func ago(t time.Time) string {
	switch d := time.Since(t); {
	case d >= time.Minute:
		return duration.ShortHumanDuration(d) + " ago"
	case d <= -time.Minute:
		return "in " + duration.ShortHumanDuration(-d)
	case d < -time.Second:
		return "within a minute"
	}
	return "just now"
}

func commitRef(id, author, subject, page string) client.CommitRef {
	return client.CommitRef{ID: id, Author: author, Subject: subject, URL: page}
}

// short abbreviates the commit IDs, digests and plan hashes in a text.
func short(s string) string { return longHash.ReplaceAllString(s, "$1$2$3") }

// maxPodFailure is about three lines of a table's cell, in bytes.
const maxPodFailure = 180

// maxAfterPodFailure bounds the text that follows the cause, in bytes.
const maxAfterPodFailure = 270

// podFailure shortens a message that quotes one of causes, because clamping its lines would hide why a pod does not run.
// It returns "" for any other message.
func podFailure(message string, causes ...string) string {
	before, cause, after := text.CutCause(message, text.QuotedCause(message, causes...))
	if cause == "" {
		return ""
	}

	// After the cause of a rollback comes the present state, which may be another error.
	return text.Shorten(before+cause, cause, maxPodFailure) + text.Middle(after, maxAfterPodFailure)
}

// host returns only the host of a URL, because proxy vendors put API keys in the rest of the URL.
func host(address string) string {
	if u, err := url.Parse(address); err == nil {
		return u.Host
	}
	return ""
}
