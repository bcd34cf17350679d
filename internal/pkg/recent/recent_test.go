package recent

import "testing"

func TestMapIsBoundedAndRetainsUsedEntries(t *testing.T) {
	t.Parallel()
	m := Map[int, int]{Limit: 10}
	m.Set(-1, 7)
	for i := range 1000 {
		m.Set(i, i)
		if v, _ := m.Get(-1); v != 7 {
			t.Fatalf("the used entry was dropped after %d others", i)
		}
	}
	if _, ok := m.Get(0); ok || len(m.young)+len(m.old) > 20 {
		t.Errorf("the map holds %d entries; the oldest is present: %v", len(m.young)+len(m.old), ok)
	}
}
