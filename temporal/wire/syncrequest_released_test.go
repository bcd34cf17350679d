package wire

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	commonpb "go.temporal.io/api/common/v1"
	"go.temporal.io/sdk/converter"
)

// Released histories replay through ParseSync, so its results must never change.
func TestSyncRequestIsReadAsInTheRelease(t *testing.T) {
	hash := strings.Repeat("0v", planHashLength/2)
	pieces := []string{
		hash, hash, hash[1:], strings.ToUpper(hash), strings.Repeat("k", planHashLength), "5iarit7aka3f", "5iarit7aka3", "5iariz7aka3f", `\u0066`, "c43d644b12ef",
		`\`, `\\`, `\u`, `\U`, `\n`, `\"`, `"`, "\n", " ", "a", "0", "00", "é", "\u0130", "\u212a", "\xff", "\xe2\x84", "😀", "yes", "no", "none",
	}
	keys := strings.Split(`plan,Plan,who,WHO,addon,hash,haſh,plan_id,plan İd,planHash,plans,approve,Approved,dryRun,dry run,pl\u0061n,,a,b,c,d,e,f,g  h`, ",")
	values := []string{"null", "true", "false", "1", "0", `""`, `" "`, "[]", `{"plan":"x"}`, `[{"a":"]},"}, {}] `, "\t-1.5e3\r\n"}
	random := rand.New(rand.NewPCG(1, 2))

	pick := func(all []string) string { return all[random.IntN(len(all))] }
	text := func(most int) (out string) {
		for range random.IntN(most + 1) {
			out += pick(pieces)
		}

		return out
	}

	for range 20_000 {
		var fields []string
		for range random.IntN(10) {
			fields = append(fields, fmt.Sprintf(`"%s"%s: %s`, pick([]string{pick(keys), pick(keys), text(1)}), pick([]string{"", " "}), pick([]string{pick(values), `"` + text(2) + `"`})))
		}

		object := "{" + strings.Join(fields, ",") + "}"
		data := pick([]string{object, " " + object + "\n", "[" + object + "]", object + text(1), text(8)})
		payload := jsonPayload(data)

		if got, want := ParseSync(payload), releasedParseSync(payload); got != want {
			t.Fatalf("ParseSync(%q) = %+v, want %+v", data, got, want)
		}

		plan := pick([]string{"", hash})
		if got, want := SyncObjection(payload, plan), releasedObjection(payload, plan); got != want {
			t.Fatalf("SyncObjection(%q, %q) = %q, want %q", data, plan, got, want)
		}
	}
}

func TestEveryCharacterThatBecomesASCIIIsLowered(t *testing.T) {
	for r := range rune(unicode.MaxRune + 1) {
		if want := unicode.ToLower(r); want < utf8.RuneSelf && toLowerASCII(r) != want {
			t.Errorf("toLowerASCII(%U) = %q, want %q", r, toLowerASCII(r), want)
		}
	}
}

// BenchmarkParseSync reads requests of 2 MiB, which is Temporal's limit.
func BenchmarkParseSync(b *testing.B) {
	const size = 2 << 20

	fill := func(unit string) string { return strings.Repeat(unit, size/len(unit)) }
	object := func(format string) string {
		var text strings.Builder
		for i := 0; text.Len() < size; i++ {
			fmt.Fprintf(&text, format, i)
		}

		return "{" + text.String() + `"z":0}`
	}

	for _, shape := range []struct{ name, data string }{
		{"one word", `{"note":"` + fill("a") + `"}`},
		{"short words", `{"note":"` + fill("a ") + `"}`},
		{"escapes", `{"note":"` + fill(`\n`) + `"}`},
		{"not ASCII", `{"note":"` + fill("É") + `"}`},
		{"hashes", `{"note":"` + fill(strings.Repeat("a", planHashLength)+" ") + `"}`},
		{"one long key", `{"` + fill("a ") + `":0}`},
		{"many keys", object(`"%x":0,`)},
		{"many strings", object(`"%x":"5iarit7aka3f",`)},
		{"many escaped keys", object(`"\n%x":0,`)},
		{"one key repeated", "{" + fill(`"":0,`) + `"z":0}`},
		{"nesting", `{"a":[` + fill(strings.Repeat("[", 9000)+strings.Repeat("]", 9000)+",") + `0]}`},
	} {
		for name, parse := range map[string]func(SyncPayload) SyncInput{"now": ParseSync, "released": releasedParseSync} {
			b.Run(shape.name+"/"+name, func(b *testing.B) {
				payload := jsonPayload(shape.data)

				for b.Loop() {
					parse(payload)
				}
			})
		}
	}
}

func jsonPayload(data string) SyncPayload {
	return converter.NewRawValue(&commonpb.Payload{Metadata: map[string][]byte{"encoding": []byte("json/plain")}, Data: []byte(data)})
}

// The rest of this file is the code of release 0.10.0.

var shortHashPattern = regexp.MustCompile(`^[0-9a-v]{12}$`)

func releasedIsShortHash(value string) bool {
	return shortHashPattern.MatchString(value) && strings.ContainsAny(value, "0123456789") && strings.Trim(value, "0123456789abcdef") != ""
}

var wordPattern = regexp.MustCompile(`\\u....|\\.|[0-9a-z]+`)

func releasedParseSync(payload SyncPayload) SyncInput {
	data := payload.Payload().GetData()

	req, ok := decodeSync(payload)
	words := wordPattern.FindAllString(strings.ToLower(string(data)), -1)
	hashes := slices.DeleteFunc(words, func(word string) bool { return len(word) != planHashLength })

	var unknown []string

	keys, fields := releasedFields(payload)
	for _, key := range keys {
		if slices.Contains([]string{"plan", "who", "addon"}, strings.ToLower(key)) {
			continue
		}

		if !approveKeyPattern.MatchString(key) && !dryRunKeyPattern.MatchString(key) {
			unknown = append(unknown, key)
		}

		// A truncated hash must match no plan, instead of any plan.
		var value string
		if json.Unmarshal(fields[key], &value) == nil && value != "" && (planKeyPattern.MatchString(key) || releasedIsShortHash(value)) {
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

	req.Refusal = cmp.Or(req.Refusal, releasedObjection(payload, req.Plan))

	return req
}

func releasedObjection(payload SyncPayload, plan string) string {
	keys, fields := releasedFields(payload)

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

func releasedFields(payload SyncPayload) (keys []string, fields map[string]json.RawMessage) {
	_ = json.Unmarshal(payload.Payload().GetData(), &fields) // other payloads have no keys

	return slices.Sorted(maps.Keys(fields)), fields
}
