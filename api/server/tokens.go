package server

import (
	"bytes"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/utils/clock"
	kjson "sigs.k8s.io/json"
	"sigs.k8s.io/yaml"

	apiclient "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/api/server/internal/trafficapi"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/pkg/settingstore"
	"example.com/fairlead/internal/proxies/lease"
)

var tokenNamePattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._@-]{0,62}$`)

// tokensFile is the content of a tokens file. The hashes are unsalted, which is safe because the tokens are
// random.
type tokensFile struct {
	Tokens []tokenEntry `json:"tokens"`
}

type tokenEntry struct {
	// Name owns the token's leases and statistics, so retain it when you rotate the token.
	Name string `json:"name"`
	// SHA256 is the hash of the token, in hexadecimal.
	SHA256 string `json:"sha256"`
	// Scopes has any of `crawler` (its own leases, and the gateway), `read` (GET and HEAD) and `operator` (everything).
	Scopes []access.Scope `json:"scopes"`
	// Namespaces limits the token to the proxies and pools of these namespaces.
	Namespaces access.Namespaces `json:"namespaces,omitzero"`
	// Quota limits concurrent use, as in `{leases: 100, waiting: 20}`. Beyond it, the API responds with 429
	// `quota_exceeded`.
	Quota *tokenQuota `json:"quota,omitempty"`
	// ByteLimit limits the token's traffic through gateways, as in `{daily: 5GB, monthly: 50GB, resetDay: 15}`.
	ByteLimit *crawl.ByteLimit `json:"byteLimit,omitempty"`
}

// tokenQuota limits a token's concurrent use. An omitted field is unlimited.
type tokenQuota struct {
	Leases  *int `json:"leases,omitempty"`
	Waiting *int `json:"waiting,omitempty"`
}

// DiscoveryTokenEnv names the environment variable that holds a shared bearer token. It is supported for
// clients of proxy-operator, which Fairlead replaces.
const DiscoveryTokenEnv = "DISCOVERY_TOKEN"

// Tokens are the accepted bearer tokens. Their file is reloaded when it changes.
type Tokens struct {
	file settingstore.Overlay[*tokenSet]
	// discovery is the entry for DiscoveryTokenEnv, or nil.
	discovery *entry
	// sessions verifies console sign-in sessions. It may be nil.
	sessions Sessions
	// listed has the name of every token that the file has listed since the API started.
	listed sync.Map
	uses   tokenUses
	// recorded has the tokenChange values that a route has added to the timeline, or is about to.
	recorded sync.Map
}

// tokenSet is one version of the tokens file.
type tokenSet struct {
	entries    []entry
	listing    []tokenEntry
	byName     map[string]*httpapi.Caller
	byteLimits []apiclient.ByteLimit
	// settled is when leases may be revoked on account of this version; see blankGrace.
	settled time.Time
}

// Sessions recognizes the bearer tokens of people who signed in to the console.
type Sessions interface {
	Session(token string) (name string, scopes []Scope, ok bool)
	// Limits returns the provider's unique ID of the person behind a session, and the namespaces of their scopes.
	Limits(token string) (subject string, limits access.Limits, ok bool)
}

type entry struct {
	httpapi.Caller

	hash [sha256.Size]byte
}

// OpenTokens reads the tokens file at path. If path and discoveryToken are empty, it returns nil, which disables
// authentication. A file without entries accepts no token, and a missing file is an error.
//
// If discoveryToken (the value of DiscoveryTokenEnv) is not empty, clients may present it as a bearer token with the
// crawler scope. Setting it enables authentication even without a tokens file.
func OpenTokens(path, discoveryToken string, log *slog.Logger, c clock.PassiveClock) (*Tokens, error) {
	if path == "" && discoveryToken == "" {
		return nil, nil
	}
	t := &Tokens{uses: tokenUses{since: c.Now()}}
	t.file = settingstore.Overlay[*tokenSet]{
		Reloaded: fileutil.Reloaded[*tokenSet]{Kind: "tokens file", Path: path, Parse: t.read, Log: log, Clock: c},
		List:     "tokens", Key: "name", Entries: t.entries,
	}

	if discoveryToken != "" {
		token := trimToken(discoveryToken)
		if token == "" {
			return nil, errors.New(DiscoveryTokenEnv + " contains only whitespace: set a token or unset the variable")
		}
		who := httpapi.Caller{Name: DiscoveryTokenEnv, Client: DiscoveryTokenEnv, Scopes: []access.Scope{access.ScopeCrawler}, Limits: access.LimitTo(nil)}
		t.discovery = &entry{who, sha256.Sum256([]byte(token))}
	}
	if path != "" {
		if _, err := os.Stat(path + valuesSuffix); err == nil {
			t.file.Combine(path+valuesSuffix, withTokensFromValues)
		}

		if err := t.file.Open(); err != nil {
			return nil, err
		}
	}
	return t, nil
}

// WithSessions makes t also accept console sessions, and returns it. If t is nil, it returns Tokens that
// require authentication and accept only sessions.
func WithSessions(t *Tokens, sessions Sessions) *Tokens {
	if t == nil {
		t = &Tokens{}
	}
	t.sessions = sessions
	return t
}

// warnIfOpen logs a warning if t is nil.
func (t *Tokens) warnIfOpen(log *slog.Logger) {
	if t == nil {
		log.Warn("WARNING: authentication is disabled, so anyone who can reach the API can lease proxies and read their credentials; set --tokens or DISCOVERY_TOKEN")
	}
}

// find returns the caller that the token identifies. It compares the hashes of API tokens in constant time, and
// tries console sessions if none matches. If the token equals the discovery token and is also listed in the file,
// the file's entry is used.
func (t *Tokens) find(token string) (httpapi.Caller, bool) {
	if token == "" {
		return httpapi.Caller{}, false
	}
	hash := sha256.Sum256([]byte(token))
	var found *entry
	if t.discovery != nil && subtle.ConstantTimeCompare(hash[:], t.discovery.hash[:]) == 1 {
		found = t.discovery
	}
	entries := t.current().entries
	for i := range entries {
		if subtle.ConstantTimeCompare(hash[:], entries[i].hash[:]) == 1 {
			found = &entries[i]
		}
	}
	switch {
	case found != nil:
		return found.Caller, true
	case t.sessions == nil:
		return httpapi.Caller{}, false
	}
	return t.findPerson(token)
}

// byteLimits returns the byte limits of all tokens. t may be nil.
func (t *Tokens) byteLimits() []apiclient.ByteLimit {
	if t == nil {
		return nil
	}
	return t.current().byteLimits
}

// noTokens stands for the tokens file if there is none.
var noTokens = &tokenSet{}

// current returns the tokens that are in effect.
func (t *Tokens) current() *tokenSet { return t.view().Value }

func (t *Tokens) view() settingstore.View[*tokenSet] {
	if t == nil || t.file.Path == "" {
		return settingstore.View[*tokenSet]{Value: noTokens, Base: noTokens}
	}

	return t.file.View()
}

// trimToken removes the byte order mark and whitespace that editors add.
func trimToken(text string) string {
	return strings.TrimSpace(strings.TrimPrefix(text, "\ufeff"))
}

// read converts the content of the tokens file.
func (t *Tokens) read(data []byte) (*tokenSet, error) {
	parsed, err := t.parse(data)
	if err != nil {
		return nil, err
	}
	set := &tokenSet{entries: make([]entry, len(parsed.Tokens)), listing: parsed.Tokens, byName: map[string]*httpapi.Caller{}}
	for i, p := range parsed.Tokens {
		set.entries[i].Caller = httpapi.Caller{
			Name: p.Name, Client: p.Name, Scopes: p.Scopes, Quota: p.Quota.quota(),
			Limits: access.LimitTo(p.Namespaces.Union(access.Namespaces{})),
		}
		copy(set.entries[i].hash[:], p.hash())
		set.byName[p.Name] = &set.entries[i].Caller
		t.listed.Store(p.Name, true)
		t.uses.track(set.entries[i].hash, p.Name)
		limits, _ := trafficapi.LimitsOf(apiclient.ByteLimit{Client: p.Name}, p.ByteLimit) // parseTokens has validated them
		set.byteLimits = append(set.byteLimits, limits...)
	}
	if len(set.entries) == 0 {
		t.file.Log.Warn("the tokens file lists no tokens, so it grants no access", "file", t.file.Path)
	}
	if len(bytes.TrimSpace(data)) == 0 {
		set.settled = t.file.Clock.Now().Add(blankGrace)
	}
	return set, nil
}

// parse is parseTokens with the checks that depend on the API's settings.
func (t *Tokens) parse(data []byte) (tokensFile, error) {
	f, err := parseTokens(data)
	err = fileutil.ExplainYAMLError(data, err)

	i := slices.IndexFunc(f.Tokens, func(e tokenEntry) bool { return t.discovery != nil && e.Name == t.discovery.Name })
	if err == nil && i >= 0 {
		err = fmt.Errorf("tokens[%d]: the name %s belongs to the token in that environment variable: choose another", i, f.Tokens[i].Name)
	}
	return f, err
}

func parseTokens(data []byte) (tokensFile, error) {
	var f tokensFile
	if len(bytes.TrimSpace(data)) == 0 {
		return f, nil
	}
	if err := yaml.UnmarshalStrict(data, &f); err != nil {
		if unknown := unknownFieldsIn(data, &f); unknown != nil {
			err = unknown
		}
		return f, fmt.Errorf("it must be YAML of the form tokens: [{name, sha256, scopes, namespaces, quota: {leases, waiting}, byteLimit: {daily, monthly, resetDay}}]: %w", err)
	}
	if err := fileutil.RequireSingleDocument(data); err != nil {
		return f, err
	}
	names, hashes := map[string]bool{}, map[string]bool{}
	for i, e := range f.Tokens {
		if err := e.validate(); err != nil {
			return f, fmt.Errorf("tokens[%d]: %w", i, err)
		}
		if names[e.Name] || hashes[string(e.hash())] {
			return f, fmt.Errorf("tokens[%d]: duplicate name %q or sha256", i, e.Name)
		}
		names[e.Name], hashes[string(e.hash())] = true, true
	}
	return f, nil
}

// unknownFieldsIn returns an error that names the unknown fields in data, or nil if there are none.
func unknownFieldsIn(data []byte, v any) error {
	text, err := yaml.YAMLToJSONStrict(data)
	if err != nil {
		return nil // the caller reports syntax errors
	}
	strict, err := kjson.UnmarshalStrict(text, v)
	if err != nil || len(strict) == 0 {
		return nil
	}
	return httpapi.ExplainUnknownFields(strict, v)
}

func (e tokenEntry) validate() error {
	switch {
	case !tokenNamePattern.MatchString(e.Name):
		return fmt.Errorf("name %q: use 1 to 63 letters, digits and ._@-", e.Name)
	case len(e.hash()) != sha256.Size:
		return fmt.Errorf("sha256 of %s must be the 64 hexadecimal digits of the token's SHA-256", e.Name)
	case slices.ContainsFunc([]string{"", "\n", "\r\n"}, func(empty string) bool { return strings.EqualFold(e.SHA256, hashToken(empty)) }):
		return fmt.Errorf("sha256 of %s is the hash of an empty token; was the variable unset when it was computed?", e.Name)
	case e.Namespaces != nil && slices.Contains(e.Scopes, access.ScopeOperator):
		return fmt.Errorf("namespaces of %s: the operator scope cannot be limited; use crawler or read", e.Name)
	case len(e.Scopes) == 0:
		return fmt.Errorf("scopes of %s: must include at least one of %v", e.Name, scopes)
	}
	for _, s := range e.Scopes {
		if !slices.Contains(scopes, s) {
			return fmt.Errorf("scopes of %s: %q is not one of %v", e.Name, s, scopes)
		}
	}
	if err := e.Namespaces.Validate(); err != nil {
		return fmt.Errorf("namespaces of %s: %w", e.Name, err)
	}
	if err := e.Quota.validate(); err != nil {
		return fmt.Errorf("quota of %s: %w", e.Name, err)
	}
	if _, err := trafficapi.LimitsOf(apiclient.ByteLimit{}, e.ByteLimit); err != nil {
		return fmt.Errorf("byteLimit of %s: %w", e.Name, err)
	}
	return nil
}

// hash returns the decoded SHA256 field, or nil if it is not hexadecimal.
func (e tokenEntry) hash() []byte {
	h, err := hex.DecodeString(e.SHA256)
	if err != nil {
		return nil
	}
	return h
}

func (q *tokenQuota) validate() error {
	if q == nil {
		return nil
	}
	if q.Leases != nil && *q.Leases < 1 {
		return fmt.Errorf("leases is %d: must be at least 1; omit it for no limit", *q.Leases)
	}
	if q.Waiting != nil && *q.Waiting < 1 {
		return fmt.Errorf("waiting is %d: must be at least 1; omit it for no limit", *q.Waiting)
	}
	return nil
}

func (q *tokenQuota) quota() lease.Quota {
	var bound lease.Quota
	if q != nil && q.Leases != nil {
		bound.Leases = *q.Leases
	}
	if q != nil && q.Waiting != nil {
		bound.Waiting = *q.Waiting
	}
	return bound
}
