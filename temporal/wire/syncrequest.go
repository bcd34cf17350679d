package wire

import (
	"cmp"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"

	"go.temporal.io/sdk/converter"
)

// planHashLength is the length of a plan's hash, which is SHA-256 in base32hex.
const planHashLength = 52

// NoPlan is the plan of a sync request that approves nothing. The request only retries a failed add-on, or its tests.
const NoPlan = "none"

var (
	// wordPattern matches the words of JSON text. It also matches escapes, so that none becomes part of a word.
	wordPattern = regexp.MustCompile(`\\u....|\\.|[0-9a-z]+`)
	// planKeyPattern matches the unknown keys that are meant to name a plan.
	planKeyPattern = regexp.MustCompile(`(?i)^(plan[-_ ]?(hash|id)|hash)$`)
	// These match the keys with which a request can object to the sync.
	approveKeyPattern = regexp.MustCompile(`(?i)^approved?$`)
	dryRunKeyPattern  = regexp.MustCompile(`(?i)^dry[-_ ]?run$`)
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

	var unknown []string

	keys, fields := fieldsOf(payload)
	for _, key := range keys {
		if slices.Contains([]string{"plan", "who", "addon"}, strings.ToLower(key)) {
			continue
		}

		if !approveKeyPattern.MatchString(key) && !dryRunKeyPattern.MatchString(key) {
			unknown = append(unknown, key)
		}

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

	req.Refusal = cmp.Or(req.Refusal, SyncObjection(payload, req.Plan))

	return req
}

// SyncObjection returns why a well-formed request is not an approval, or "". plan is the plan that ParseSync has found
// in it. An unclear value counts as an objection, because a sync cannot be taken back.
func SyncObjection(payload SyncPayload, plan string) string {
	keys, fields := fieldsOf(payload)

	for _, key := range keys {
		value := strings.ToLower(strings.Trim(string(fields[key]), `" `))
		empty := value == "" || value == "null"
		yes := slices.Contains([]string{"true", "yes", "y", "1"}, value) || (!empty && value == plan)
		no := slices.Contains([]string{"false", "no", "n", "0", "none"}, value) || empty
		namesPlan := strings.EqualFold(key, "plan") || planKeyPattern.MatchString(key)

		switch {
		case approveKeyPattern.MatchString(key) && !yes:
			return key + " is not true, so nothing is applied"
		case dryRunKeyPattern.MatchString(key) && !no:
			return "a dry run applies nothing; `fairlead addon diff` shows the plan"
		case namesPlan && empty && plan == "":
			return key + " is empty; pass the plan's hash, or omit the key to approve the plan that is waiting"
		}
	}

	return ""
}

// DecodeSync reads only the keys "plan" and "who" of a sync request. ok is false if the payload has another type.
func DecodeSync(payload SyncPayload) (req SyncInput, ok bool) {
	var known struct{ Plan, Who string }

	err := converter.GetDefaultDataConverter().FromPayload(payload.Payload(), &known)

	return SyncInput{Plan: known.Plan, Who: known.Who}, err == nil
}

// fieldsOf returns the sorted keys of a JSON object, and their values.
func fieldsOf(payload SyncPayload) (keys []string, fields map[string]json.RawMessage) {
	_ = json.Unmarshal(payload.Payload().GetData(), &fields) // other payloads have no keys

	//workflowcheck:ignore the keys are sorted
	return slices.Sorted(maps.Keys(fields)), fields
}

// isShortHash tells a shortened hash from a word, which has no digit, and from a commit ID, which has no letter after f.
func isShortHash(value string) bool {
	return shortHashPattern.MatchString(value) && strings.ContainsAny(value, "0123456789") && strings.Trim(value, "0123456789abcdef") != ""
}
