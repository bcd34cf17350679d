package health

import (
	"regexp"
	"strings"
)

// The patterns match the result of words.

const failureWords = `err|errors?|errored|fail|failed|failures?|faulted|fatal|broken|degraded|unhealthy|invalid|rejected|refused|denied|forbidden|` +
	`unauthorized|aborted|unrecoverable|unreachable|unsupported|misconfigured|conflict|conflicted|stalled|exceeded|timeout|timed out|back ?off`

// What a state or a reason says.
var (
	saysFailure = regexp.MustCompile(`^red$|\b(` + failureWords + `|lost|unable|cannot|not (found|allowed|permitted|accepted|valid|healthy))\b`)
	saysNone    = regexp.MustCompile(`^(none|null|nil|ok|false|0|)$|\b(no|not|without) (\w+ )?(` + failureWords + `)\b`)
	saysPause   = regexp.MustCompile(`\b(paused|suspended|disabled|stopped|hibernated|skipped|not (required|needed|enabled|configured|applicable))\b`)
	saysSuccess = regexp.MustCompile(`^(ready|healthy|succeeded|successful|success|completed?)$`)
	saysService = regexp.MustCompile(`^(running|available|active)$`)
	saysFine    = regexp.MustCompile(`\b(ready|healthy|succeeded|successful|success|completed?|running|available|active|ok|green|yellow|warn|bound|` +
		`created|deployed|installed|initialized|accepted|valid|synced|connected|provisioned)\b`)
	saysProgress = regexp.MustCompile(`\b(pending|progressing|in progress|waiting|creating|initiali[sz]ing|provisioning|starting|restarting|installing|` +
		`deploying|updating|upgrading|reconciling|applying|configuring|connecting|scaling|migrating|restoring|setting up|failing over|` +
		`unready|unavailable|not (ready|available|running))\b`)
)

// What the type of a condition means if the condition is true.
var (
	failureType  = regexp.MustCompile(`^(invalid|failed|error)\b|\b(` + failureWords + `|failing|terminal|not ready)$`)
	progressType = regexp.MustCompile(`\b(progressing|in progress|pending|creating|updating|upgrading)$`)
	// A verdictType is false if the operator has tried and failed. A milestoneType is also false before that.
	verdictType   = regexp.MustCompile(`\b(synced|synchronized|reconciled|accepted|admitted|valid|validated|healthy|succeeded|resolved refs)$`)
	milestoneType = regexp.MustCompile(`\b(ready|available|programmed|installed|deployed|applied|released|scheduled|established|initialized|` +
		`provisioned|up to date|completed?|success|successful)$`)
)

// What the name of a field means.
var (
	stateField = regexp.MustCompile(`\b(phase|state|status|health)$`)
	errorField = regexp.MustCompile(`^(errors?|(error|failure) (message|reason))$`)
	// An ignoredField describes another time, or copies a user's input.
	ignoredField = regexp.MustCompile(`^(last|previous|prev|old|desired|target|expected)\b|` +
		`\b(history|histories|events|transitions|runs|attempts|backups?|labels|annotations|spec|config|outputs?)\b`)
)

var word = regexp.MustCompile(`[A-Z][a-z]+|[a-z]+|[0-9]+`)

// words splits ConfigError, HEALTH_ERR and DNSReady into lower-case words, with one space between them.
func words(s string) string {
	spaced := strings.ToLower(word.ReplaceAllString(s, " $0 "))

	return strings.Join(word.FindAllString(spaced, -1), " ")
}

func isFailure(words string) bool {
	return saysFailure.MatchString(words) && !saysNone.MatchString(words)
}
