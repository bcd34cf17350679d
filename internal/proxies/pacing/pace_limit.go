package pacing

import (
	"math"
	"time"
)

const (
	// growth is how fast a limit leaves its ceiling: by this share after one further plateau, and by eight times as much
	// after two.
	growth = 0.3
	// A limit that has grown for forgetAfter plateaus, to about 40 times its ceiling, no longer binds.
	forgetAfter = 6
	// A ceiling that is not agreement times higher than the previous one confirms it. Each confirmation makes the next
	// plateau longer, so the number of refusals grows only with the logarithm of a crawl's length.
	agreement  = 1.25
	minPlateau = time.Second
	maxPlateau = time.Hour
	// A limit whose plateau has reached confirmedPlateau is more than a first guess.
	confirmedPlateau = 2 * minPlateau
)

// LearnedLimit is a learned bound on a rate or on concurrency. It follows the curve of CUBIC (RFC 9438): after a refusal it
// starts at a floor, returns quickly to a ceiling, stays there, and then goes beyond it. The zero value is no bound.
type LearnedLimit struct {
	// floor is known to work, and ceiling is below what the site has refused.
	floor, ceiling float64
	// age is how long the limit has held requests back since the latest refusal. Idle time and outages do not count. The
	// limit passes its ceiling when its age reaches the plateau.
	age, plateau time.Duration
}

// NewLimit returns a limit that starts at its ceiling.
func NewLimit(ceiling float64) LearnedLimit { return LearnedLimit{}.Measured(ceiling, ceiling, 0) }

// Active reports whether there is a bound.
func (l LearnedLimit) Active() bool { return l.ceiling > 0 }

// Value returns the current bound, or infinity.
func (l LearnedLimit) Value() float64 {
	if !l.Active() {
		return math.Inf(1)
	}

	x := l.age.Seconds()/l.plateau.Seconds() - 1
	if x < 0 {
		return l.ceiling + (l.ceiling-l.floor)*x*x*x
	}

	return l.ceiling * (1 + growth*x*x*x)
}

// Admits reports whether a bound on concurrency allows one more request beside those in progress.
func (l LearnedLimit) Admits(pending int) bool { return float64(pending+1) <= l.Value() }

// Aged returns the limit after it has held requests back for a further time d.
func (l LearnedLimit) Aged(d time.Duration) LearnedLimit {
	if !l.Active() || d > forgetAfter*l.plateau-l.age {
		return LearnedLimit{}
	}

	l.age += d

	return l
}

// Measured returns the limit after a refusal. Its plateau lasts at least for `least`.
func (l LearnedLimit) Measured(floor, ceiling float64, least time.Duration) LearnedLimit {
	plateau := minPlateau
	if ceiling < agreement*l.ceiling {
		plateau = max(l.plateau, l.age*3/2)
	}

	return LearnedLimit{floor: min(floor, ceiling), ceiling: ceiling, plateau: min(max(plateau, least), maxPlateau)}
}

// probing reports whether the limit has passed its ceiling.
func (l LearnedLimit) probing() bool { return l.Active() && l.age >= l.plateau }

// tests reports whether a request beside those in progress would go just beyond a confirmed bound on concurrency.
func (l LearnedLimit) tests(pending int) bool {
	return l.confirmed() && float64(pending) >= l.ceiling && l.Value() <= 2*(l.ceiling+1)
}

func (l LearnedLimit) confirmed() bool { return l.plateau > confirmedPlateau }
