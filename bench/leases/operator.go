package main

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"example.com/fairlead/bench/internal/harness"
)

// operator is a client that starts and clears cooldowns. It also verifies that acknowledged cooldowns appear in
// the API's listings.
type operator struct {
	*caller
	*phase

	dice *harness.Dice
}

func (p *phase) newOperator(i int) *operator {
	return &operator{caller: p.newCaller(nameOperator), phase: p, dice: harness.NewDice(p.seed, p.name, "operator", i)}
}

// work starts and clears random cooldowns until ctx is done.
func (o *operator) work(ctx context.Context) *violation {
	for sleep(ctx, o.dice.Between(50*time.Millisecond, 400*time.Millisecond)) == nil {
		key := pair{loadProxy(o.dice.Below(loadProxies)), targets[o.dice.Below(len(targets))]}
		act := o.startCooldown
		if o.dice.Chance(40) {
			act = o.clear
		}
		if v := act(ctx, key); v != nil && ctx.Err() == nil {
			return v
		}
	}
	return nil
}

func (o *operator) startCooldown(ctx context.Context, key pair) *violation {
	seconds := 1 + o.dice.Below(5)
	entry := o.ledger.addCooldown(cooldown{pair: key, duration: secondsOf(seconds)})
	r := o.send(ctx, request{method: http.MethodPost, path: cooldownsPath(key.proxy), body: cooldownBody{key.target, seconds}})
	switch {
	case r.is(http.StatusCreated), r.is(http.StatusConflict): // a conflict means that a longer cooldown is running
		o.ledger.answered(&entry.span, r)
	case r.known():
		return violated(otherViolation, "starting a cooldown of %s returned %s", key, r)
	}
	return nil
}

func (o *operator) clear(ctx context.Context, key pair) *violation {
	entry := o.ledger.addClearance(key)
	r := o.send(ctx, request{method: http.MethodDelete, path: cooldownsPath(key.proxy) + "?target=" + url.QueryEscape(key.target)})
	switch {
	case r.is(http.StatusNoContent):
		o.ledger.answered(&entry.span, r)
	case r.known():
		return violated(otherViolation, "clearing the cooldown of %s returned %s", key, r)
	}
	return nil
}

func proxyPath(name string) string { return fmt.Sprintf("/v1/proxies/%s/%s", kubeNamespace, name) }

func cooldownsPath(name string) string { return proxyPath(name) + "/cooldowns" }

// audit verifies that the API lists every cooldown that must be in effect.
func (o *operator) audit(ctx context.Context) *violation {
	for i := range loadProxies {
		proxy := loadProxy(i)
		r := o.retry(ctx, request{method: http.MethodGet, path: proxyPath(proxy)})
		if ctx.Err() != nil {
			return nil
		}
		var listed cooldownsResponse
		if err := r.decode(&listed); err != nil || !r.is(http.StatusOK) {
			return violated(otherViolation, "reading proxy %s returned %s", proxy, r)
		}
		cooling, banned := map[string]bool{}, map[string]bool{}
		for _, c := range listed.Cooldowns {
			cooling[c.Target], banned[c.Target] = true, c.Strikes > 0
		}
		for _, due := range o.ledger.certainCooldowns(proxy, r.span) {
			if !cooling[due.pair.target] || due.ban && !banned[due.pair.target] {
				return violated(cooldownLost, "the cooldown is not listed: %s\n  %s", due, r)
			}
			o.count("audited cooldowns", 1)
		}
	}
	return nil
}
