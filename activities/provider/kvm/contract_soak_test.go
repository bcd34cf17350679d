//go:build soak && node

package kvm_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/providertest"
)

func TestSoakNodeContract(t *testing.T) {
	t.Parallel()
	shared := newLab(t)
	must(t, shared.provider().Prepare(t.Context(), shared.request("a")))
	providertest.Run(t, func(t *testing.T) providertest.Harness {
		l := shared.with(t)
		h := l.harness()
		h.New = func(clusterID string) provider.Provider { return l.open(clusterID) }
		h.Left, h.Kill = l.left, l.kill
		h.Settle = func(*testing.T, provider.ID) { l.writeLeases() }
		h.Serves = func(inst provider.Instance) bool { return l.run("virsh domstate "+inst.Name) == "running" }
		h.Stop = func(_ *testing.T, id provider.ID) { l.run("virsh destroy " + id.Name) }
		h.Halt = func(t *testing.T, _ provider.ID) { must(t, l.Reboot(t.Context())) }
		h.Silence = func(_ *testing.T, id provider.ID) (string, func()) { return id.Place, l.killSSH() }
		h.Foreign = func(_ *testing.T, id provider.ID) func() bool {
			l.run(`virsh define <(echo "<domain type='qemu'><name>` + id.Name + `</name><memory>65536</memory><os><type>hvm</type></os></domain>")`)
			before := l.run("virsh dumpxml " + id.Name)
			return func() bool { return l.run("virsh dumpxml "+id.Name) == before }
		}
		return h
	})
}

// writeLeases records a DHCP lease for each domain, since a blank disk requests none.
func (l lab) writeLeases() {
	var leases []string
	for _, file := range l.glob("etc/qemu/proxy-*.xml") {
		definition, err := os.ReadFile(file)
		must(l.tb, err)
		mac := regexp.MustCompile(`mac address='(.+?)'`).FindSubmatch(definition)[1]
		leases = append(leases, fmt.Sprintf(`{"ip-address": "10.232.255.10", "mac-address": %q, "expiry-time": 9999999999}`, mac))
	}
	must(l.tb, os.WriteFile(filepath.Join(l.Dir, "lib/dnsmasq/virbr0.status"), []byte("["+strings.Join(leases, ",")+"]"), 0o600))
}

var errKilled = errors.New("killed")

// stepContext runs a function before each change to the host. It relies on the
// provider calling provider.Overdue at those points.
type stepContext struct {
	context.Context
	steps  atomic.Int64
	before func(step int) error
}

func (c *stepContext) Err() error { return c.before(int(c.steps.Add(1))) }

func (l lab) kill(t *testing.T, call providertest.Call, req provider.Request, steps int) bool {
	err := call.Make(&stepContext{Context: context.Background(), before: func(step int) error {
		if step > steps {
			return errKilled
		}
		return nil
	}}, l.provider(), req)
	if err != nil && !errors.Is(err, errKilled) || err == nil && steps < 4 {
		t.Fatalf("%s with %d steps = %v", call, steps, err)
	}
	return err == nil
}
