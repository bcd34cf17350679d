package render

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/Masterminds/sprig/v3"
)

// Replay controls the random functions of a render.
//
// Generated values are retained in two renders. In the first, each random function returns a stand-in, so the output shows
// where its result goes. Retain compares that output with the running values. In the second render, the functions return
// those values, so the chart itself computes every copy, encoding and checksum.
type Replay struct {
	// StandIns selects the first render, whose output must not be applied. The renderer then sets Draws.
	StandIns bool
	Draws    Draws
	// Salt enters the digests of recipes, whose arguments may be passwords.
	Salt string
	// Values has the results for the second render, by Draw.Site and Draw.Call. Other calls generate new values.
	Values map[string]map[string]string
	// Now is the result of the function now.
	Now time.Time

	// Constants selects a render for comparison; see NewConstantReplay.
	Constants bool
	// Alter changes every character of each constant, except for the calls in Unaltered; see Draws.Outside.
	Alter     bool
	Unaltered map[string]bool
	// SkipTpl leaves the templates that tpl runs, such as those in the values, as they are.
	SkipTpl bool
}

// Draws describes the stand-ins of a render.
type Draws map[string]Draw

// Draw is one result of a random function, or of a function that transforms such a result beyond recognition.
type Draw struct {
	// Site identifies the action, and Call one of its executions.
	Site, Call string
	Function   string
	// Parents are the stand-ins in the function's arguments.
	Parents []string
	// Size is the length of the real result, or 0 if it is unknown.
	Size int
	// Password is the argument of a bcrypt hash.
	Password string
}

// id identifies the call in every render of the same inputs.
func (d Draw) id() string { return d.Site + d.Call }

const generators = `rand(Alpha|AlphaNum|Ascii|Numeric|Bytes|Int)|uuidv4|shuffle|htpasswd|bcrypt|encryptAES|gen(PrivateKey|CA|(Self)?SignedCert)(WithKey)?`

var (
	// RandomFunction finds the name of a template function that generates a password, a key or a certificate.
	RandomFunction = regexp.MustCompile(`\b(` + generators + `)\b`)

	generator   = regexp.MustCompile(`^(` + generators + `)$`)
	transformer = regexp.MustCompile(`^(lower|upper|title|trunc|substr|nospace|replace|regex(Find|ReplaceAll(Literal)?)|sha\d+sum|adler32sum|b32enc|` +
		`printf|derivePassword|buildCustomCert)$`)
	fixedSize = regexp.MustCompile(`^(rand[ANB]|uuid)`)
)

// A stand-in has a marker, nine digits of the digest of its recipe, and a serial number. A recipe is the function, its
// arguments and the text of the action.
const (
	// textMarker does not survive a change of case, and makes the stand-in valid base64, like the result of randBytes.
	textMarker   = "XyQz482"
	numberMarker = "90731"
)

var standIn = regexp.MustCompile(`((?:` + textMarker + `|` + numberMarker + `)\d{9})\d{4}`)

// interceptor provides the functions that an instrumented template calls during one render.
type interceptor struct {
	*Replay

	functions map[string]any
	calls     map[string]int
	draws     Draws
}

func newInterceptor(r *Replay) interceptor {
	if r == nil {
		return interceptor{}
	}

	functions := sprig.GenericFuncMap()
	functions["printf"] = fmt.Sprintf
	functions["tpl"] = r.rewrite
	functions["now"] = r.Now.Local

	draws := Draws{}
	functions["len"] = draws.realLength

	return interceptor{Replay: r, functions: functions, calls: map[string]int{}, draws: draws}
}

// realLength replaces len, because a chart may reject a key of the wrong length.
func (d Draws) realLength(value any) int {
	text, _ := value.(string)

	return cmp.Or(d[text].Size, reflect.Indirect(reflect.ValueOf(value)).Len())
}

// function returns the replacement of a template function, for one call.
func (c interceptor) function(name, site string) any {
	if name == "tpl" || name == "now" || name == "len" {
		return c.functions[name]
	}

	c.calls[site]++
	draw := Draw{Site: site, Call: strconv.Itoa(c.calls[site]), Function: name}
	original := reflect.ValueOf(c.functions[name])

	run := original.Call
	if original.Type().IsVariadic() {
		run = original.CallSlice
	}

	return reflect.MakeFunc(original.Type(), func(args []reflect.Value) []reflect.Value {
		var value func(field string) string

		switch {
		case c.StandIns:
			value = c.standIns(draw, args, func() string { return run(args)[0].String() })
		case c.Constants:
			value = c.constant(draw, args)
		default:
			value = c.replayed(draw)
		}

		if value == nil {
			return run(args)
		}

		return resultsOf(name, original.Type(), args, value)
	}).Interface()
}

// replayed returns the given value for each field of a call's result, or nil if there is none.
func (c interceptor) replayed(draw Draw) func(field string) string {
	value := func(field string) string { return c.Values[draw.Site][draw.Call+field] }
	if value("")+value("Cert")+value("Key") == "" {
		return nil
	}

	return value
}

// standIns records a call, and returns the stand-in for each field of its result. It returns nil if the real result will do.
func (c interceptor) standIns(draw Draw, args []reflect.Value, run func() string) func(field string) string {
	recipe := draw.Function
	for _, arg := range args {
		recipe += " " + reveal(fmt.Sprint(arg))
	}

	draw.Parents = standIn.FindAllString(recipe, -1)

	switch name := draw.Function; {
	case generator.MatchString(name):
		recipe += draw.Site
	case len(draw.Parents) == 0, leavesStandIns(name, run()):
		return nil
	}

	if fixedSize.MatchString(draw.Function) {
		draw.Size = len(run())
	}

	if draw.isHash() {
		draw.Password = args[len(args)-1].String()
	}

	whole := c.record(draw, recipe)

	// A certificate and its key belong together, so they are derived from the whole result.
	return func(field string) string {
		if field == "" {
			return whole
		}

		return c.record(Draw{Site: draw.Site, Call: draw.Call + field, Parents: []string{whole}}, whole+field)
	}
}

// leavesStandIns reports whether the result of a transformer is a text in which the stand-ins can still be found.
func leavesStandIns(function, result string) bool {
	found := standIn.FindString(reveal(result))

	return strings.Contains(result, "\n") || found != "" && (function == "printf" || found != result)
}

func (c interceptor) record(draw Draw, recipe string) string {
	const digests = 1e9

	sum := sha256.Sum256([]byte(c.Salt + withoutSerials(recipe)))

	marker := textMarker
	if draw.Function == "randInt" {
		marker = numberMarker
	}

	token := fmt.Sprintf("%s%09d%04d", marker, binary.BigEndian.Uint64(sum[:])%digests, len(c.draws))
	c.draws[token] = draw

	return token
}

// withoutSerials reduces the stand-ins in text to their recipes.
func withoutSerials(text string) string { return standIn.ReplaceAllString(text, "$1") }

// resultsOf returns the results of a function of type t that has succeeded with the given value.
func resultsOf(function string, t reflect.Type, args []reflect.Value, value func(field string) string) []reflect.Value {
	var results []reflect.Value
	for out := range t.Outs() {
		results = append(results, reflect.New(out).Elem())
	}

	switch result := results[0]; {
	case result.Kind() == reflect.Struct:
		result.FieldByName("Cert").SetString(value("Cert"))
		result.FieldByName("Key").SetString(value("Key"))
	case result.CanInt():
		n, _ := strconv.ParseInt(value(""), 10, 64) // if it is not a number, Retention.Lost reports the field
		result.SetInt(n)
	case function == "htpasswd":
		result.SetString(args[0].String() + ":" + value(""))
	default:
		result.SetString(value(""))
	}

	return results
}
