package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"example.com/fairlead/api/client"
)

const (
	// addressWait is how long a restore waits for the API to report the addresses of restored proxies. The wait
	// restarts whenever another address appears.
	addressWait = time.Minute
	addressPoll = 250 * time.Millisecond
)

// readCooldowns returns the cooldowns of the Proxies in the backup file f. On success, the slice is not nil.
func readCooldowns(ctx context.Context, api *client.Client, f *file) ([]proxyCooldowns, error) {
	proxies, err := api.Proxies(ctx)
	if err != nil {
		return nil, err
	}
	own := map[id]bool{}
	for _, p := range ofKind(f.Objects, kindProxy) {
		own[idOf(p)] = true
	}
	total := len(proxies)
	proxies = slices.DeleteFunc(proxies, func(p client.ProxyStatus) bool { return !own[id{kindProxy, p.Namespace, p.Name}] })
	if len(proxies) == 0 && len(own) > 0 {
		return nil, fmt.Errorf("the API lists %s, and none of this cluster; check --api-url", proxyCount(total))
	}
	var mu sync.Mutex
	all := []proxyCooldowns{}
	err = each(ctx, proxies, func(ctx context.Context, p client.ProxyStatus) error {
		details, err := api.ProxyDetails(ctx, p.Namespace, p.Name)
		if len(details.Cooldowns) > 0 && details.Host != "" {
			mu.Lock()
			defer mu.Unlock()
			all = append(all, proxyCooldowns{p.Namespace, p.Name, details.Host, details.Port, details.Cooldowns})
		}
		if apiErr, ok := errors.AsType[*client.Error](err); ok && apiErr.Code == "unknown_proxy" { // deleted after it was listed
			return nil
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return all, nil
}

// restoreCooldowns starts the cooldowns of each proxy once the API knows its address. It skips the proxies
// whose address has changed since the backup, and returns their number.
func restoreCooldowns(ctx context.Context, api *client.Client, pending []proxyCooldowns) (moved int, err error) {
	for deadline := time.Now().Add(addressWait); len(pending) > 0; {
		same, waiting, err := splitByAddress(ctx, api, pending)
		if err == nil {
			err = each(ctx, same, func(ctx context.Context, p proxyCooldowns) error { return p.start(ctx, api) })
		}
		switch {
		case err != nil:
			return 0, err
		case len(waiting) < len(pending):
			deadline = time.Now().Add(addressWait)
		case time.Now().After(deadline):
			return 0, fmt.Errorf("the API has no address for %s, including %s/%s, after %s (see `kubectl get proxies -A`)", proxyCount(len(waiting)), waiting[0].Namespace, waiting[0].Name, addressWait)
		default:
			time.Sleep(addressPoll)
		}
		moved, pending = moved+len(pending)-len(same)-len(waiting), waiting
	}
	return moved, nil
}

// splitByAddress returns the proxies that still have their saved address, and those that have no address yet.
// Proxies with a different address are in neither list.
func splitByAddress(ctx context.Context, api *client.Client, all []proxyCooldowns) (same, waiting []proxyCooldowns, err error) {
	proxies, err := api.Proxies(ctx)
	live := map[id]client.ProxyStatus{}
	for _, p := range proxies {
		live[id{kindProxy, p.Namespace, p.Name}] = p
	}
	for _, p := range all {
		switch now := live[id{kindProxy, p.Namespace, p.Name}]; {
		case now.Host == "":
			waiting = append(waiting, p)
		case now.Host == p.Host && now.Port == p.Port:
			same = append(same, p)
		}
	}
	return same, waiting, err
}

// start restores the proxy's cooldowns. It skips expired ones unless they are bans (Strikes > 0). An expired ban
// still matters: the proxy gets only one trial lease at a time for that target, until a trial succeeds.
func (p proxyCooldowns) start(ctx context.Context, api *client.Client) (err error) {
	for _, c := range p.Cooldowns {
		if c.Strikes > 0 || time.Now().Before(c.Until) {
			err = cmp.Or(err, api.StartCooldown(ctx, p.Namespace, p.Name, c))
		}
	}
	return err
}
