//go:build verify

package ec2

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/providertest"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	fake "example.com/fairlead/deploy/local/fakes/ec2"
	"example.com/fairlead/internal/proxies/secrets"
)

func TestLaunchIsLockedDownAndLeavesNothing(t *testing.T) {
	a := newAccount(t, fake.Options{Shutdown: 300 * time.Millisecond})
	b, req := a.open(`"allowedClients": ["203.0.113.7/24", "2001:db8::/32"]`, `"tags": {"team": "crawl"}`), a.request("a")
	req.Spec.Port, req.Spec.EC2 = 8080, &crawl.EC2Settings{Spot: true}
	inst := a.create(b, req)
	launch := a.Instances()[0].Launch
	for name, want := range map[string]string{
		"ImageId": fake.DebianImage, "InstanceType": "t3.micro", "CreditSpecification.CpuCredits": "standard", "MetadataOptions.HttpTokens": "required",
		"InstanceMarketOptions.SpotOptions.SpotInstanceType": "one-time", "IamInstanceProfile.Name": "", "IamInstanceProfile.Arn": "", "KeyName": "",
	} {
		if got := launch.Get(name); got != want {
			t.Errorf("%s = %q, want %q", name, got, want)
		}
	}
	if script, _ := base64.StdEncoding.DecodeString(launch.Get("UserData")); !strings.Contains(string(script), " dst 172.16.0.0/12\n") {
		t.Errorf("the user data does not deny the default VPC:\n%s", script)
	}
	// moto decodes the request with AWS's service model, so these show that the parameters have the right names.
	for action, wants := range map[string][]string{
		"DescribeInstances": {"<httpTokens>required<", "<instanceLifecycle>spot<", "<deleteOnTermination>true<", "<value>crawl<"},
		"DescribeVolumes":   {"<volumeType>gp3<", "<encrypted>true<", "<value>crawl<"},
	} {
		body, err := a.Do(action)
		for _, want := range wants {
			if !strings.Contains(body, want) {
				t.Errorf("%s lacks %s: %s, %v", action, want, body, err)
			}
		}
	}
	body, _ := a.Do("DescribeSecurityGroups", "GroupId.1", launch.Get("NetworkInterface.1.SecurityGroupId.1"))
	ingress := regexp.MustCompile(`(?s)<ipPermissions>.*</ipPermissions>`).FindString(body)
	rules := slices.Sorted(slices.Values(strings.Fields(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(ingress, " "))))
	if diff := cmp.Diff([]string{"2001:db8::/32", "203.0.113.0/24", "8080", "8080", "tcp"}, rules); diff != "" {
		t.Errorf("ingress rules (-want +got):\n%s", diff)
	}
	if !strings.HasPrefix(inst.Host, "127.") {
		t.Errorf("host = %s, want a loopback address", inst.Host)
	}

	second := a.request("b")
	second.Spec.Port, second.Spec.EC2 = 8080, &crawl.EC2Settings{InstanceType: "c6g.medium"}
	a.create(b, second)
	if got := a.Instances()[1].Launch.Get("ImageId"); got != fake.DebianARMImage {
		t.Errorf("image of an arm64 type = %s, want %s", got, fake.DebianARMImage)
	}
	if got := a.Resources(); len(got) != 3 {
		t.Errorf("resources = %q, want two instances and one group", got)
	}

	a.Interrupt(inst.ProviderID, time.Hour)
	if notices, err := b.Interruptions(t.Context()); len(notices) != 1 || notices[inst.ProviderID] == "" {
		t.Errorf("Interruptions = %v, %v, want %s", notices, err, inst.ProviderID)
	}
	if err := errors.Join(b.Delete(t.Context(), req.ID), b.Delete(t.Context(), second.ID)); err != nil || len(a.Resources()) > 0 {
		t.Errorf("Delete: %v, and it left %q", err, a.Resources())
	}
}

func TestARefusedSpecCreatesNothing(t *testing.T) {
	a := newAccount(t, fake.Options{})
	for text, edit := range map[string]func(*provider.Request){
		"t3.mikro":          func(r *provider.Request) { r.Spec.EC2 = &crawl.EC2Settings{InstanceType: "t3.mikro"} },
		"ami-00000000":      func(r *provider.Request) { r.Spec.EC2 = &crawl.EC2Settings{Image: "ami-00000000"} },
		"t3.micro (x86_64)": func(r *provider.Request) { r.Spec.EC2 = &crawl.EC2Settings{Image: fake.DebianARMImage} },
		"16385 bytes":       func(r *provider.Request) { r.UserData = make([]byte, 16385) },
	} {
		req := a.request("a")
		edit(&req)
		a.refuse(a.open(), req, provider.ErrPermanent, text)
	}
	custom := a.request("a")
	custom.UserData = []byte("#cloud-config\n")
	a.refuse(a.open(`"allowedClients": ["0.0.0.0/0"]`), custom, provider.ErrPermanent, "open proxy")
	if left := a.Resources(); len(left) > 0 {
		t.Errorf("resources = %q, want none", left)
	}
	_, err := a.open().Places(t.Context(), "", &crawl.ProxySpec{EC2: &crawl.EC2Settings{Zones: []string{"us-east-1a"}}})
	if !errors.Is(err, provider.ErrPermanent) || !strings.Contains(err.Error(), "eu-west-1a, eu-west-1b, eu-west-1c") {
		t.Errorf("Places: %v, want a permanent error that lists the zones", err)
	}
}

func TestAHiddenInstanceIsNotLaunchedTwice(t *testing.T) {
	a := newAccount(t, fake.Options{})
	req := a.request("a")
	req.Credentials = &secrets.Credentials{Username: "crawler", Password: "canary"}
	a.Inject(fake.Rule{Action: "RunInstances", Times: 1, Fault: fake.Fault{LoseReply: true, Hide: metav1.Duration{Duration: time.Hour}}})
	a.refuse(a.open(), req, provider.ErrTransient, "RunInstances")
	// The second retry has other parameters, so EC2 answers with a mismatch.
	for n, b := range []*backend{a.open(), a.open(`"tags": {"new": "tag"}`)} {
		ctx, cancel := context.WithCancel(t.Context())
		launched := false
		a.SetFaults(func(c fake.Call) fake.Fault {
			if c.Action == "DescribeInstances" && launched {
				cancel()
			}
			if c.Action == "RunInstances" {
				launched = true
			}
			return fake.Fault{}
		})
		_, err := b.Create(ctx, req)
		cancel()
		if !errors.Is(err, context.Canceled) || len(a.Instances()) != 1 {
			t.Errorf("retry %d: %v with %d instances, want it to wait for the only one", n, err, len(a.Instances()))
		}
	}
}

func TestTheTokenOfAnUntaggedTerminatedInstanceIsSkipped(t *testing.T) {
	a := newAccount(t, fake.Options{})
	b, req := a.open(), a.request("a")
	first := a.create(b, req)
	err := b.Disown(t.Context(), req.ID)
	if _, terminateErr := a.Do("TerminateInstances", "InstanceId.1", first.ProviderID); errors.Join(err, terminateErr) != nil {
		t.Fatal(err, terminateErr)
	}
	if second := a.create(a.open(`"tags": {"new": "tag"}`), req); second.ProviderID == first.ProviderID {
		t.Errorf("Create returned the terminated instance %+v", second)
	}
}

func TestFailedLaunches(t *testing.T) {
	a := newAccount(t, fake.Options{})
	b := a.open()
	a.Inject(fake.Rule{Zone: "eu-west-1a", Fault: fake.Fault{Code: "InsufficientInstanceCapacity"}})
	a.refuse(b, a.request("a"), provider.ErrQuotaExceeded, "InsufficientInstanceCapacity")
	a.refuse(b, a.request("b"), provider.ErrQuotaExceeded, "InsufficientInstanceCapacity")
	if got := a.Counts()["RunInstances"]; got != 1 {
		t.Errorf("launches during a stockout = %d, want 1", got)
	}

	req := a.request("a")
	req.Place = a.Account + "/eu-west-1b"
	a.Inject(fake.Rule{Action: "RunInstances", Times: 1, Fault: fake.Fault{Fail: "Client.VolumeLimitExceeded"}})
	if _, err := b.Create(t.Context(), req); !errors.Is(err, provider.ErrInsertFailed) || !errors.Is(err, provider.ErrQuotaExceeded) {
		t.Errorf("Create: %v, want a failed insert for lack of quota", err)
	}

	unused, err := b.Leftovers(t.Context())
	if err != nil || len(unused) != 1 || unused[0].CreatedAt.IsZero() {
		t.Fatalf("Leftovers = %+v, %v, want the group", unused, err)
	}
	if err := b.Reclaim(t.Context(), unused[0].ID); err != nil || len(a.Resources()) > 0 {
		t.Errorf("Reclaim: %v, and it left %q", err, a.Resources())
	}
	req.InsertNumber++
	a.refuse(b, req, provider.ErrQuotaExceeded, "VolumeLimitExceeded")
	b = a.open() // ends the cooldown
	a.Inject(fake.Rule{Action: "RunInstances", Times: 1, Fault: fake.Fault{Code: "RequestLimitExceeded"}})
	a.create(b, req)
	if unused, err := b.Leftovers(t.Context()); err != nil || len(unused) > 0 {
		t.Errorf("Leftovers = %+v, %v, want none", unused, err)
	}
}

func TestOtherSettingsDoNotHideAnInstance(t *testing.T) {
	a := newAccount(t, fake.Options{})
	b, req := a.open(), a.request("a")
	want := a.create(b, req)
	moved := build(t, providertest.Cluster, strings.Replace(a.settings(), fake.Region, "us-east-2", 1))
	if got, err := moved.Get(t.Context(), req.ID); got != want {
		t.Errorf("Get after a change of region = %+v, %v, want %+v", got, err, want)
	}
	if got, _ := a.open(`"internalAddress": true`).Get(t.Context(), req.ID); got.Host != a.Instances()[0].PrivateIP || got.ExitIP != want.Host {
		t.Errorf("Get with internalAddress = %+v", got)
	}
	if err := a.WriteCredentials(fake.OtherKeyID, fake.SecretKey); err != nil {
		t.Fatal(err)
	}
	if _, err := a.open().Get(t.Context(), req.ID); !errors.Is(provider.Class(err), provider.ErrTransient) || !strings.Contains(err.Error(), a.Account) {
		t.Errorf("Get with the key of another account: %v, want a transient error that names the old one", err)
	}
	if err := a.WriteCredentials(fake.KeyID, "wrong"); err != nil {
		t.Fatal(err)
	}
	if got := a.open().Check(t.Context())[0]; got.Reason != "InvalidCredentials" {
		t.Errorf("Check with a wrong secret = %+v", got)
	}
}

func TestTheGuideGrantsExactlyWhatIsChecked(t *testing.T) {
	a := newAccount(t, fake.Options{})
	b := a.open()
	a.create(b, a.request("a"))
	if got := b.Check(t.Context())[0]; !got.Ready || !strings.HasPrefix(got.Details["defaultImage"], fake.DebianImage) {
		t.Errorf("Check = %+v, want it ready", got)
	}
	used := []string{`"ec2:CreateTags"`} // Creating a resource with tags requires it.
	for action := range a.Counts() {
		if action == "GetCallerIdentity" {
			continue
		}
		used = append(used, fmt.Sprintf(`"ec2:%s"`, action))
		a.Inject(fake.Rule{Action: action, Fault: fake.Fault{Code: "UnauthorizedOperation"}})
		if got := b.Check(t.Context())[0]; got.Ready || got.Reason != "PermissionDenied" || got.Message != "missing IAM permissions: ec2:"+action {
			t.Errorf("Check without %s = %+v", action, got)
		}
	}

	guide, err := os.ReadFile("../../../docs/proxies/ec2.md")
	if err != nil {
		t.Fatal(err)
	}
	granted := slices.DeleteFunc(regexp.MustCompile(`"ec2:\w+"`).FindAllString(string(guide), -1), func(s string) bool { return s == `"ec2:CreateAction"` })
	if diff := cmp.Diff(slices.Sorted(slices.Values(used)), slices.Compact(slices.Sorted(slices.Values(granted)))); diff != "" {
		t.Errorf("actions (-used +granted):\n%s", diff)
	}
}

func TestOnlyALimitIsReportedAsQuota(t *testing.T) {
	a := newAccount(t, fake.Options{})
	for code, want := range map[string]bool{"Unsupported": true, "VcpuLimitExceeded": false} {
		a.Inject(fake.Rule{Action: "RunInstances", Fault: fake.Fault{Code: code}})
		b := a.open()
		for range 2 { // The second refusal is cached.
			if _, err := b.Create(t.Context(), a.request("a")); !errors.Is(err, provider.ErrQuotaExceeded) || errors.Is(err, provider.ErrNoCapacity) != want {
				t.Errorf("%s: Create: %v, want ErrNoCapacity: %t", code, err, want)
			}
		}
	}
}

func TestSpotFallsBackToOnDemandOnlyIfAllowed(t *testing.T) {
	const market = "InstanceMarketOptions.MarketType"
	a := newAccount(t, fake.Options{})
	a.SetFaults(func(c fake.Call) fake.Fault {
		if c.Form.Get(market) == "spot" {
			return fake.Fault{Code: "MaxSpotInstanceCountExceeded"}
		}
		return fake.Fault{}
	})
	req := a.request("a")
	req.Spec.EC2 = &crawl.EC2Settings{Spot: true}
	a.refuse(a.open(), req, provider.ErrQuotaExceeded, "MaxSpotInstanceCountExceeded")
	req.Spec.EC2.OnDemandFallback = true
	for range 2 {
		a.create(a.open(), req)
	}
	if all := a.Instances(); len(all) != 1 || all[0].Launch.Has(market) {
		t.Errorf("instances = %+v, want one On-Demand Instance", all)
	}
}

func TestAHiddenFallbackIsNotJoinedByASpotInstance(t *testing.T) {
	a := newAccount(t, fake.Options{})
	b, req := a.open(`"stockoutCooldown": "0s"`), a.request("a")
	req.Spec.EC2 = &crawl.EC2Settings{Spot: true, OnDemandFallback: true}
	a.Inject(
		fake.Rule{Action: "RunInstances", Times: 1, Fault: fake.Fault{Code: "InsufficientInstanceCapacity"}},
		fake.Rule{Action: "RunInstances", Times: 1, Fault: fake.Fault{LoseReply: true, Hide: metav1.Duration{Duration: time.Hour}}},
	)
	a.refuse(b, req, provider.ErrTransient, "RunInstances")
	if _, err := b.launchInAnyMarket(t.Context(), a.locate(req), req, nil); err != nil || len(a.Instances()) != 1 {
		t.Errorf("retry: %v with %d instances, want one", err, len(a.Instances()))
	}
}

func (a account) locate(req provider.Request) instanceRef {
	a.t.Helper()
	ref, err := locate(req.ID)
	if err != nil {
		a.t.Fatal(err)
	}
	return ref
}

func TestARefusedTokenDoesNotBlockOtherSettings(t *testing.T) {
	a := newAccount(t, fake.Options{})
	req := a.request("a")
	a.Inject(fake.Rule{Action: "RunInstances", Times: 1, Fault: fake.Fault{Code: "InsufficientInstanceCapacity"}})
	if _, err := a.open().Create(t.Context(), req); !errors.Is(err, provider.ErrInsertFailed) || !errors.Is(err, provider.ErrNoCapacity) {
		t.Errorf("Create: %v, want a failed insert for lack of capacity", err)
	}
	// That result is lost, so another worker uses the token again. It cannot rule out a hidden instance at first.
	b := a.open(`"tags": {"new": "tag"}`)
	launched, err := b.launchInAnyMarket(t.Context(), a.locate(req), req, nil)
	if err != nil || len(a.Instances()) > 0 {
		t.Fatalf("launch: %v with %d instances, want none", err, len(a.Instances()))
	}
	b.mismatched.Set(launched.Token, b.firstMismatch(launched.Token).Add(-listedWithin), tokenMemory)
	if _, err := b.Create(t.Context(), req); !errors.Is(err, provider.ErrInsertFailed) {
		t.Errorf("Create after the wait: %v, want a failed insert", err)
	}
	req.InsertNumber++
	a.Inject(fake.Rule{Action: "RunInstances", Times: 1, Fault: fake.Fault{Fail: "Client.InternalError"}})
	if _, err := b.Create(t.Context(), req); !strings.Contains(fmt.Sprint(err), "default EBS key") {
		t.Errorf("Create: %v, want the hint about the key", err)
	}
}

func TestCheckNamesTheProxiesWithOtherClients(t *testing.T) {
	a := newAccount(t, fake.Options{})
	req := a.request("a")
	a.create(a.open(`"allowedClients": ["192.0.2.0/24", "198.51.100.0/24"]`), req)
	if got := a.open(`"allowedClients": ["198.51.100.7/24", "192.0.2.0/24"]`).Check(t.Context()); len(got) != 1 {
		t.Errorf("Check with the same clients = %+v, want no warning", got)
	}
	got := a.open(`"allowedClients": ["203.0.113.7/32"]`).Check(t.Context())
	if len(got) != 2 || got[1].Reason != "ReplacementNeeded" || !strings.HasSuffix(got[1].Message, req.Owner.Namespace+"/"+req.Owner.Name) {
		t.Errorf("Check = %+v, want a warning that names the Proxy", got)
	}
}
