package wire

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"

	"go.temporal.io/sdk/converter"
)

// planHashLength is the length of a plan's hash, which is SHA-256 in base32hex.
const planHashLength = 52

var (
	// wordPattern matches the words of JSON text. It also matches escapes, so that none becomes part of a word.
	wordPattern = regexp.MustCompile(`\\u....|\\.|[0-9a-z]+`)
	// planKeyPattern matches the unknown keys that are meant to name a plan.
	planKeyPattern = regexp.MustCompile(`(?i)^(plan[-_ ]?(hash|id)|hash)$`)
	// shortHashPattern matches a hash as `fairlead addon history` prints it.
	shortHashPattern = regexp.MustCompile(`^[0-9a-v]{12}$`)
)

// SyncPayload is the payload of SignalSync or UpdateSync as it was sent. People type it, so it may be anything.
type SyncPayload = converter.RawValue

// ParseSync reads a sync request. If it has no key "plan", a plan's hash anywhere else names the plan, because
// ignoring a mistaken key would approve a plan that the sender has not read.
func ParseSync(payload SyncPayload) SyncInput {
	data := payload.Payload().GetData()

	req, ok := DecodeSync(payload)
	words := wordPattern.FindAllString(strings.ToLower(string(data)), -1)
	hashes := slices.DeleteFunc(words, func(word string) bool { return len(word) != planHashLength })

	var (
		fields  map[string]json.RawMessage
		unknown []string
	)

	_ = json.Unmarshal(data, &fields) // other payloads have no keys

	//workflowcheck:ignore the keys are sorted
	keys := slices.Sorted(maps.Keys(fields))

	for _, key := range keys {
		if slices.Contains([]string{"plan", "who", "addon"}, strings.ToLower(key)) {
			continue
		}

		unknown = append(unknown, key)

		// A truncated hash must match no plan, instead of any plan.
		var value string
		if json.Unmarshal(fields[key], &value) == nil && value != "" && (planKeyPattern.MatchString(key) || isShortHash(value)) {
			hashes = append(hashes, strings.ToLower(strings.TrimSpace(value)))
		}
	}

	req.Unknown = Summary(NameList(unknown, len(unknown)))

	switch hashes = slices.Compact(hashes); {
	case req.Plan != "":
	case len(hashes) == 1:
		req.Plan = hashes[0]
	case len(hashes) > 1:
		req.Refusal = `it has several hashes; pass one as {"plan": "HASH"}`
	case !ok:
		req.Refusal = `its input is not of the form {"plan": "HASH", "who": "NAME"}`
	}

	return req
}

// DecodeSync reads only the keys "plan" and "who" of a sync request. ok is false if the payload has another type.
func DecodeSync(payload SyncPayload) (req SyncInput, ok bool) {
	var known struct{ Plan, Who string }

	err := converter.GetDefaultDataConverter().FromPayload(payload.Payload(), &known)

	return SyncInput{Plan: known.Plan, Who: known.Who}, err == nil
}

// isShortHash tells a shortened hash from a word, which has no digit, and from a commit ID, which has no letter after f.
func isShortHash(value string) bool {
	return shortHashPattern.MatchString(value) && strings.ContainsAny(value, "0123456789") && strings.Trim(value, "0123456789abcdef") != ""
}
