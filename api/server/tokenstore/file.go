package tokenstore

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"k8s.io/utils/ptr"
	kjson "sigs.k8s.io/json"

	api "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/api/server/internal/trafficapi"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/pkg/fileutil"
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

var scopes = []access.Scope{access.ScopeCrawler, access.ScopeOperator, access.ScopeRead}

func parseTokens(data []byte) (tokensFile, error) {
	var f tokensFile
	if len(bytes.TrimSpace(data)) == 0 {
		return f, nil
	}

	checked := fileutil.ConfigYAML.Read(data)
	if checked.Err != nil {
		return f, checked.Err
	}

	if err := checked.UnmarshalStrict(&f); err != nil {
		if unknown := unknownFieldsIn(checked, &f); unknown != nil {
			err = unknown
		}
		return f, fmt.Errorf("it must be YAML of the form tokens: [{name, sha256, scopes, namespaces, quota: {leases, waiting}, byteLimit: {daily, monthly, resetDay}}]: %w", err)
	}

	if err := fileutil.RequireSingleDocument(data); err != nil {
		return f, err
	}
	names := map[string]bool{}

	hashes := map[string]bool{}
	for i, e := range f.Tokens {
		if err := e.validate(); err != nil {
			return f, fmt.Errorf("tokens[%d]: %w", i, err)
		}

		if names[e.Name] || hashes[string(e.hash())] {
			return f, fmt.Errorf("tokens[%d]: duplicate name %q or sha256", i, e.Name)
		}
		names[e.Name] = true
		hashes[string(e.hash())] = true
	}

	return f, nil
}

// unknownFieldsIn returns an error that names the unknown fields in data, or nil if there are none.
func unknownFieldsIn(data fileutil.CheckedYAML, v any) error {
	text, err := data.StrictJSON()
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

	if _, err := trafficapi.LimitsOf(api.ByteLimit{}, e.ByteLimit); err != nil {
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

func entryOf(spec api.TokenSpec, hash string) tokenEntry {
	e := tokenEntry{Name: spec.Name, SHA256: hash, Namespaces: spec.Namespaces}
	for _, scope := range spec.Scopes {
		e.Scopes = append(e.Scopes, access.Scope(scope))
	}

	if spec.Scopes == nil {
		e.Scopes = []access.Scope{access.ScopeCrawler}
	}
	e.Quota = unlessZero(tokenQuota{Leases: unlessZero(spec.MaxLeases), Waiting: unlessZero(spec.MaxWaiting)})
	e.ByteLimit = unlessZero(crawl.ByteLimit{
		Daily: unlessZero(crawl.ByteSize(spec.DailyBytes)), Monthly: unlessZero(crawl.ByteSize(spec.MonthlyBytes)), ResetDay: unlessZero(spec.ResetDay),
	})

	return e
}

func (e tokenEntry) spec() api.TokenSpec {
	quota := e.Quota.quota()
	limit := ptr.Deref(e.ByteLimit, crawl.ByteLimit{})

	spec := api.TokenSpec{
		Name: e.Name, Namespaces: e.Namespaces, MaxLeases: quota.Leases, MaxWaiting: quota.Waiting,
		DailyBytes: string(ptr.Deref(limit.Daily, "")), MonthlyBytes: string(ptr.Deref(limit.Monthly, "")), ResetDay: ptr.Deref(limit.ResetDay, 0),
	}
	for _, scope := range e.Scopes {
		spec.Scopes = append(spec.Scopes, string(scope))
	}

	return spec
}

// unlessZero returns a pointer to value, or nil if it is zero, so that JSON omits it.
func unlessZero[T comparable](value T) *T {
	if value == *new(T) {
		return nil
	}

	return &value
}
