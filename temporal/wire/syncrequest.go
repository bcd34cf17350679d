package wire

import (
	"cmp"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.temporal.io/sdk/converter"
)

// planHashLength is the length of a plan's hash, which is SHA-256 in base32hex.
const planHashLength = 52

// shortHashLength is the length of a hash as `fairlead addon history` prints it.
const shortHashLength = 12

// NoPlan is the plan of a sync request that approves nothing. The request only retries a failed add-on, or its tests.
const NoPlan = "none"

var (
	// knownKeyPattern matches every key that has a meaning.
	knownKeyPattern = regexp.MustCompile(`(?i)^(who|addon|plan([-_ ]?(hash|id))?|hash|approved?|dry[-_ ]?run)$`)
	// planKeyPattern matches the unknown keys that are meant to name a plan.
	planKeyPattern = regexp.MustCompile(`(?i)^(plan[-_ ]?(hash|id)|hash)$`)
	// These match the keys with which a request can object to the sync.
	approveKeyPattern = regexp.MustCompile(`(?i)^approved?$`)
	dryRunKeyPattern  = regexp.MustCompile(`(?i)^dry[-_ ]?run$`)
)

// SyncPayload is the payload of SignalSync or UpdateSync as it was sent. People type it, so it may be anything.
type SyncPayload = converter.RawValue

// ParseSync reads a sync request. If it has no key "plan", a plan's hash anywhere else names the plan, because
// ignoring a mistaken key would approve a plan that the sender has not read.
//
// A workflow calls it without yielding, for payloads of up to 2 MiB, so its time must stay linear and small.
func ParseSync(payload SyncPayload) SyncInput {
	req, ok := decodeSync(payload)
	hashes := hashesIn(payload.Payload().GetData())

	fields := fieldsOf(payload)
	unknown := make([]string, 0, len(fields))

	//workflowcheck:ignore no result depends on the order of the keys or hashes
	for key, raw := range fields {
		isKnown := isKnownKey(key)
		if isKnown && slices.Contains([]string{"plan", "who", "addon"}, strings.ToLower(key)) {
			continue
		}

		if !isKnown || planKeyPattern.MatchString(key) {
			unknown = append(unknown, key)
		}

		// A truncated hash must match no plan, instead of any plan.
		if value := stringOf(raw); value != "" && (isShortHash(value) || (isKnown && planKeyPattern.MatchString(key))) {
			hashes = append(hashes, strings.ToLower(strings.TrimSpace(value)))
		}
	}

	slices.Sort(unknown)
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

	req.Refusal = cmp.Or(req.Refusal, objectionOf(fields, req.Plan))

	return req
}

// SyncObjection returns why a well-formed request is not an approval, or "". plan is the plan that ParseSync has found
// in it. An unclear value counts as an objection, because a sync cannot be taken back.
func SyncObjection(payload SyncPayload, plan string) string {
	return objectionOf(fieldsOf(payload), plan)
}

func objectionOf(fields map[string]json.RawMessage, plan string) string {
	//workflowcheck:ignore the keys are sorted
	keys := slices.DeleteFunc(slices.Collect(maps.Keys(fields)), func(key string) bool { return !isKnownKey(key) })
	slices.Sort(keys)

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

// decodeSync reads only the keys "plan" and "who" of a sync request. ok is false if the payload has another type.
func decodeSync(payload SyncPayload) (req SyncInput, ok bool) {
	var known struct{ Plan, Who string }

	err := converter.GetDefaultDataConverter().FromPayload(payload.Payload(), &known)

	return SyncInput{Plan: known.Plan, Who: known.Who}, err == nil
}

// hashesIn returns the words of JSON text that are as long as a plan's hash, in lower case. An escape is not part of a word.
func hashesIn(data []byte) (hashes []string) {
	text := strings.Map(toLowerASCII, string(data)) + "\n"
	start := 0

	for i := 0; i < len(text); i++ {
		c := text[i]
		if ('0' <= c && c <= '9') || ('a' <= c && c <= 'z') {
			continue
		}

		if i-start == planHashLength {
			hashes = append(hashes, text[start:i])
		}

		// No escape includes a newline, and the text ends with one.
		switch {
		case c != '\\':
		case text[i+1] == 'u' && !strings.Contains(text[i:min(i+len(`\u0000`), len(text))], "\n"):
			i += len("u0000")
		default:
			i++
		}

		start = i + 1
	}

	return hashes
}

// toLowerASCII is unicode.ToLower, but returns "?" for a result outside ASCII, so that each character takes one byte.
func toLowerASCII(r rune) rune {
	const dottedI, kelvin = '\u0130', '\u212a' // they become i and k

	if r < utf8.RuneSelf || r == dottedI || r == kelvin {
		return unicode.ToLower(r)
	}

	return '?'
}

// isKnownKey checks the first letter before the pattern, because a request can have 250,000 keys.
func isKnownKey(key string) bool {
	return key != "" && strings.Contains("adhpwADHPW", key[:1]) && knownKeyPattern.MatchString(key)
}

// fieldsOf returns the members of a JSON object.
func fieldsOf(payload SyncPayload) (fields map[string]json.RawMessage) {
	_ = json.Unmarshal(payload.Payload().GetData(), &fields) // other payloads have none

	return fields
}

// stringOf returns the string that a JSON value holds, or "".
func stringOf(value json.RawMessage) (text string) {
	// A key can name a plan only with a string, and decoding any other value would only build an error.
	if len(value) > len(`""`) && value[0] == '"' {
		_ = json.Unmarshal(value, &text) // cannot fail: the whole payload is valid
	}

	return text
}

// isShortHash tells a shortened hash from a word, which has no digit, and from a commit ID, which has no letter after f.
func isShortHash(value string) bool {
	isBase32 := len(value) == shortHashLength && strings.Trim(value, "0123456789abcdefghijklmnopqrstuv") == ""

	return isBase32 && strings.ContainsAny(value, "0123456789") && strings.Trim(value, "0123456789abcdef") != ""
}
