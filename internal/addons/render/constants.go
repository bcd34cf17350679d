package render

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"time"
)

// This file has the results of the random functions in a Replay with Constants.

const (
	numerals = "0123456789"
	letters  = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
	// uuidDigits is the number of hexadecimal digits in a UUID, without those for its version and variant.
	uuidDigits = 30
)

// UnrepeatableAction finds a template action that calls a random function or now.
var UnrepeatableAction = regexp.MustCompile(`\{\{([^}]|\}[^}])*\b(now|` + generators + `)\b`)

// NewConstantReplay returns a Replay whose output is the same in every render, except for hashes, ciphertexts, keys and
// certificates. That output is only for comparison, and must not be applied.
func NewConstantReplay() *Replay {
	return &Replay{Constants: true, Now: time.Date(2020, time.January, 1, 0, 0, 0, 0, time.UTC)}
}

// Outside returns the value of Replay.Unaltered that alters only the draws on which the patterns depend. A pattern is a random
// text of the render with stand-ins. The result is nil if a pattern does not show its draws.
func (d Draws) Outside(patterns []string) map[string]bool {
	calls := map[string]bool{}
	for _, draw := range d {
		calls[draw.id()] = true
	}

	for _, pattern := range patterns {
		tokens := standIn.FindAllString(reveal(pattern), -1)
		if len(tokens) == 0 || slices.ContainsFunc(tokens, func(token string) bool { return d[token].Site == "" }) {
			return nil
		}

		for _, token := range d.lineage(tokens...) {
			delete(calls, d[token].id())
		}
	}

	return calls
}

// constant returns the result of a call, or nil if the real function must run. The result has the length and format of a
// real one, because a chart may check those.
func (c interceptor) constant(draw Draw, args []reflect.Value) func(field string) string {
	// #nosec G404 -- the values must be repeatable, and are never applied
	source := rand.New(rand.NewChaCha8(sha256.Sum256([]byte(draw.id()))))

	shift := 0
	if c.Alter && !c.Unaltered[draw.id()] {
		shift = 1
	}

	text := func(alphabet string, length int64) string {
		var out []byte
		for range length {
			out = append(out, alphabet[(source.IntN(len(alphabet))+shift)%len(alphabet)])
		}

		return string(out)
	}

	var value string

	switch draw.Function {
	case "randAlpha":
		value = text(letters, args[0].Int())
	case "randAlphaNum", "randAscii":
		value = text(letters+numerals, args[0].Int())
	case "randNumeric":
		value = text(numerals, args[0].Int())
	case "randBytes":
		value = base64.StdEncoding.EncodeToString([]byte(text(letters+numerals, args[0].Int())))
	case "randInt":
		value = strconv.FormatInt(args[0].Int()+int64(shift), 10)
	case "uuidv4":
		hex := text(numerals+"abcdef", uuidDigits)
		value = fmt.Sprintf("%s-%s-4%s-8%s-%s", hex[:8], hex[8:12], hex[12:15], hex[15:18], hex[18:])
	case "shuffle":
		characters := []rune(args[0].String())
		cut := min(shift, len(characters))
		value = string(characters[cut:]) + string(characters[:cut])
	default:
		return nil
	}

	return func(string) string { return value }
}
