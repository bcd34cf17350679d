package render

import (
	"cmp"
	"regexp"
	"slices"

	"golang.org/x/crypto/bcrypt"
)

// This file decides about the results of bcrypt and htpasswd. Only their salt is random, so unlike other generated values,
// they can be verified against the function's argument.

var bcryptHash = regexp.MustCompile(`^\$2[aby]\$\d\d\$[./A-Za-z0-9]{53}$`)

func (d Draw) isHash() bool { return d.Function == "bcrypt" || d.Function == "htpasswd" }

// retainHashes retains each running hash that still matches its password although its recipe is new. That happens if the chart
// has reworded the action, or now reads back the password that it generated.
func (r Retention) retainHashes(fields []RandomField) {
	for _, f := range fields {
		for _, p := range r.draws.parts(f.Pattern, f.Running, otherInputs) {
			if f.Retain && r.values[p.token] == "" && r.draws[p.token].isHash() && r.hashesPassword(p) {
				r.values[p.token] = p.value
			}
		}
	}
}

// isRehashed reports whether p, a part of f in the replayed render, is a hash that has changed only with its arguments. The hash
// of a password that is generated again is not, and neither is one that replaces a value that someone has set.
func (r Retention) isRehashed(f RandomField, p part) bool {
	wasGenerated := standIn.MatchString(reveal(f.RunningPattern))
	mayHaveBeenGenerated := f.RunningPattern == "" && !f.Edited
	isRetained := r.values[p.token] != ""

	return (wasGenerated || mayHaveBeenGenerated || isRetained) && r.hashesPassword(p)
}

// hashesPassword reports whether the value of p is known to be a hash of the password that the chart now passes.
func (r Retention) hashesPassword(p part) bool {
	password, known := r.passwordOf(p.token)

	return known && bcryptHash.MatchString(p.value) && bcrypt.CompareHashAndPassword([]byte(p.value), []byte(password)) == nil
}

// hashesOtherPassword reports whether a running hash is known not to match. That shows a change without a stored recipe.
func (r Retention) hashesOtherPassword(token string) bool {
	password, known := r.passwordOf(token)
	isHash := r.draws[token].isHash() || bcryptHash.MatchString(r.values[token])

	return known && isHash && bcrypt.CompareHashAndPassword([]byte(r.values[token]), []byte(password)) != nil
}

// passwordOf returns the password of the hash that a draw is, or is derived from, as when a chart replaces $2a$ with $2y$. A
// generated password is known only if it is retained.
func (r Retention) passwordOf(token string) (password string, known bool) {
	sources := r.draws.lineage(token)

	i := slices.IndexFunc(sources, func(source string) bool { return r.draws[source].isHash() })
	if i < 0 {
		return "", false
	}

	password = standIn.ReplaceAllStringFunc(r.draws[sources[i]].Password, func(parent string) string { return cmp.Or(r.values[parent], parent) })

	return password, !standIn.MatchString(reveal(password))
}
