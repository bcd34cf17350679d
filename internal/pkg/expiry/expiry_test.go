package expiry

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"testing"
	"time"
)

const day = 24 * time.Hour

func TestARenewalOnScheduleIsNotDue(t *testing.T) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}

	end := time.Unix(1_800_000_000, 0)
	for lifetime, notice := range map[time.Duration]time.Duration{
		6 * day: 36 * time.Hour, 64 * day: 16 * day, 90 * day: 540 * time.Hour, 365 * day: 30 * day,
		-day: 0, // a certificate that is never valid
	} {
		template := &x509.Certificate{NotBefore: end.Add(-lifetime), NotAfter: end}

		der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
		if err != nil {
			t.Fatal(err)
		}

		var reports Reports
		local := GatewayTLS.Of([][]byte{der})
		reports.Add(Encode(local), end)

		begins := end.Add(-notice)
		for source, c := range map[string]Certificate{"local": local[0], "reported": reports.Certificates()[0]} {
			if c.Due(begins) || !c.Due(begins.Add(time.Second)) {
				t.Errorf("a %s certificate of %s is not first due %s before it expires", source, lifetime, notice)
			}
		}
	}
}

func TestAReportWithoutAStartDateGetsTheFullNotice(t *testing.T) {
	var reports Reports
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	reports.Add("gateway-tls=2027-01-30T00%3A00%3A00Z", now)

	if got := reports.Certificates(); len(got) != 1 || !got[0].Due(now) || got[0].Due(now.Add(-day)) {
		t.Errorf("certificates = %v, want one that is due 30 days ahead", got)
	}
}

func TestTheEarliestDateCountsUntilItsGatewayStopsReporting(t *testing.T) {
	var r Reports
	start := time.Unix(1_800_000_000, 0)
	old, renewed := start.Add(time.Hour), start.Add(1000*time.Hour)
	for _, step := range []struct {
		at             time.Duration
		reported, want time.Time
	}{{0, renewed, renewed}, {time.Second, old, old}, {2 * time.Second, renewed, old}, {time.Minute, renewed, renewed}} {
		r.Add(Encode([]Certificate{{Name: GatewayCA.Name, NotAfter: step.reported}, {Name: "other", NotAfter: old}}), start.Add(step.at))
		if got := r.Certificates(); len(got) != 1 || !got[0].NotAfter.Equal(step.want) {
			t.Errorf("at %s: certificates = %v, want only the CA until %s", step.at, got, step.want)
		}
	}
}
