package addon

import (
	"testing"

	"example.com/fairlead/temporal/wire"
)

func TestCRDAppliedBeforeHooksTriggersAnotherPreview(t *testing.T) {
	o := newFake()
	o.hooks = jobs
	o.apply = func(in wire.AddonApplyInput) *wire.AddonApplied {
		if in.Part == wire.PartEarly {
			return &wire.AddonApplied{Written: 1, Defined: true}
		}
		return nil
	}
	o.runOnce(t, nil, nil)
	if got := o.calls[len(o.calls)-3:]; got[0] != published || got[1] != claimed || got[2] != previewed {
		t.Errorf("activities end with %v, want another preview after the sync", got)
	}
}

func TestRevertedCRDIsReappliedOnlyOnce(t *testing.T) {
	o := newFake()
	o.apply = func(wire.AddonApplyInput) *wire.AddonApplied {
		o.live, o.drifted = o.content, 1
		return &wire.AddonApplied{Inventory: "exact-" + o.content, Written: 1, Defined: true, Health: o.health}
	}
	o.runOnce(t, nil, nil)
	once := []string{claimed, previewed, published, applied + wire.PartAll, published}
	o.expectCalls(t, append(once, once...)...)
}
