package pool

import (
	"cmp"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube/unreadable"
	"example.com/fairlead/internal/proxies/probe/probestate"
	"example.com/fairlead/temporal/wire"
)

// A pool is changed in steps. A step is one Temporal activity that creates, updates, drains or deletes a batch of
// the pool's Proxies (its members). The batch size is the pool's size divided by `batches`, but at least minBatch.
// A large pool therefore takes about ten steps, between which its status shows progress. Each step plans the whole
// pool again, so a fixed number of steps also keeps the total cost of planning linear in the pool's size.
const (
	minBatch = 250
	batches  = 10
)

// annotationSuccessorOf names the expired member that a member was created to replace.
const annotationSuccessorOf = "crawl.example.com/successor-of"

// plan lists the changes that a pool needs. It is computed from a snapshot of the pool and its members.
type plan struct {
	create, update []member
	retire, remove []*crawl.Proxy
	unusedSecrets  []*corev1.Secret
	// desired is the pool's target size, and current holds the members that are up to date.
	desired int
	current []*crawl.Proxy
	// outdated counts the Managed members that a rollout has yet to drain, including the expired ones.
	outdated int
	// batch is the most members that one step changes.
	batch int
}

func (s *snapshot) plan() *plan {
	p := &plan{batch: max(minBatch, max(len(s.members), len(s.source.wanted), int(s.pool.Size()))/batches)}
	switch {
	case deleting(s.pool):
		s.planDeletion(p)
	case s.pool.Spec.List == nil:
		s.planReplicas(p)
	case s.source.err == nil:
		s.planList(p)
	default: // the list is unavailable, so only the excluded members are removed
		for i := range s.members {
			m := &s.members[i]
			if e := m.Spec.Endpoint; leaving(m) || e != nil && s.pool.Excludes(m.Name, e.Host, e.Port) {
				s.planRemoval(p, m)
			} else {
				p.current = append(p.current, m)
			}
		}
		p.desired = len(p.current)
	}
	return p
}

func (s *snapshot) planDeletion(p *plan) {
	for i := range s.members {
		if m := &s.members[i]; s.owns(m) && !deleting(m) {
			p.remove = append(p.remove, m)
		}
	}
	s.planUnusedSecrets(p, nil)
}

// planReplicas plans the scaling and the rolling update of a Managed pool, whose members are created from a
// template.
func (s *snapshot) planReplicas(p *plan) {
	want := managedMember(s.pool)

	// An unknown member is unreadable. It fills one of the replicas, but never displaces a readable member.
	var outdated, expired, unknown []*crawl.Proxy
	// Outdated members count against maxSurge until their instances are gone.
	outdatedLeaving := 0
	for _, m := range s.byRemovalOrder() {
		sameTemplate := m.Labels[labelRevision] == want.proxy.Labels[labelRevision]
		upToDate := sameTemplate || sameInstance(m.Spec, want.proxy.Spec)
		switch {
		case leaving(m):
			s.planRemoval(p, m)

			if !upToDate || m.Expired() {
				outdatedLeaving++
			}
		case unreadable.Is(m):
			unknown = append(unknown, m)
		case upToDate && m.Expired():
			expired = append(expired, m)
		case upToDate:
			p.current = append(p.current, m)
		default:
			outdated = append(outdated, m)
		}
		s.planUpdate(p, m, want.proxy, upToDate && !sameTemplate)
	}

	p.desired = int(s.pool.Size())
	surge, unavailable := rolloutLimits(s.pool.Spec, p.desired)

	// An expired member serves until its successor is Ready. If that cannot start, the sweep replaces the member's instance.
	if len(outdated) == 0 {
		unavailable = 0
	}

	// Draining a member whose successor is Ready loses no capacity, however the other members fare.
	succeeded, awaiting := bySuccessor(expired, p.current)

	outdated = append(outdated, expired...)
	p.outdated = len(outdated)

	missing := p.desired - len(p.current) - len(unknown) - max(0, len(outdated)+outdatedLeaving-surge)
	if s.expectsMembers() {
		missing = 0
	}

	// The first new members fill the pool, as after scaling up. Draining for one of those would leave it short.
	successors := len(expired) - len(awaiting)
	vacancies := max(0, p.desired-(len(p.current)-successors)-len(unknown)-len(outdated))

	for i := range min(p.batch, missing) {
		m := managedMember(s.pool)
		if k := i - vacancies; k >= 0 && k < len(awaiting) {
			m.proxy.Annotations = map[string]string{annotationSuccessorOf: awaiting[k].Name}
		}

		p.create = append(p.create, m)
	}

	excess := max(0, len(p.current)-p.desired)
	outdated = slices.DeleteFunc(outdated, func(m *crawl.Proxy) bool { return slices.Contains(succeeded, m) })
	p.retire = slices.Concat(p.current[:excess], succeeded, replaceable(outdated, p.current[excess:], p.desired, unavailable))
	p.current = append(p.current, unknown...)
}

// bySuccessor returns the expired members whose successor is Ready, and those that have none.
func bySuccessor(expired, current []*crawl.Proxy) (succeeded, awaiting []*crawl.Proxy) {
	for _, m := range expired {
		i := slices.IndexFunc(current, func(c *crawl.Proxy) bool { return c.Annotations[annotationSuccessorOf] == m.Name })

		switch {
		case i < 0:
			awaiting = append(awaiting, m)
		case ready(current[i]):
			succeeded = append(succeeded, m)
		}
	}

	return succeeded, awaiting
}

// planUpdate plans an in-place update of m in two cases:
//   - The template has changed in a way that needs no new instance (`edited` is true). m gets the new spec.
//   - The pool does not own m, because m was orphaned or restored from a backup. The pool adopts m.
func (s *snapshot) planUpdate(p *plan, m, want *crawl.Proxy, edited bool) {
	if leaving(m) || unreadable.Is(m) || !edited && s.owns(m) {
		return
	}
	updated := m.DeepCopy()
	updated.OwnerReferences = want.OwnerReferences
	if edited {
		updated.Spec, updated.Labels[labelRevision] = *want.Spec.DeepCopy(), want.Labels[labelRevision]
	}
	p.update = append(p.update, member{proxy: updated})
}

// replaceable returns the outdated members that can be retired (taken out of service) now. The remaining outdated
// members and the Ready current ones must add up to at least `replicas` minus maxUnavailable. While any current
// member is failing, maxUnavailable counts as 0. Waiting for quota is an exception, because the outdated members may
// hold the capacity that the new ones need, such as the last free exit address.
func replaceable(outdated, current []*crawl.Proxy, replicas, maxUnavailable int) []*crawl.Proxy {
	n := len(outdated) - replicas
	for _, m := range current {
		if ready(m) {
			n++
		}
	}
	blocks := func(m *crawl.Proxy) bool {
		c := m.Status.Condition(crawl.ConditionReady)
		return failing(m) && (c == nil || c.Reason != wire.ReasonQuota && c.Reason != wire.ReasonNoCapacity)
	}
	if !slices.ContainsFunc(current, blocks) {
		n += maxUnavailable
	}
	return outdated[:min(max(0, n), len(outdated))]
}

func rolloutLimits(spec crawl.ProxyPoolSpec, replicas int) (surge, unavailable int) {
	quarter := intstr.FromString("25%")
	// The CRD has validated both values.
	surge, _ = intstr.GetScaledValueFromIntOrPercent(cmp.Or(spec.MaxSurge, &quarter), replicas, true)
	unavailable, _ = intstr.GetScaledValueFromIntOrPercent(cmp.Or(spec.MaxUnavailable, &quarter), replicas, false)
	if surge == 0 {
		unavailable = max(unavailable, 1)
	}
	return surge, unavailable
}

// byRemovalOrder returns the members in the order in which to remove them: first the failing ones, then others
// that are not Ready, then the Ready ones that are nearest the end of a billing period, if there is one, and have the
// fewest leases. Among equals, the newest comes first.
func (s *snapshot) byRemovalOrder() []*crawl.Proxy {
	rank := func(m *crawl.Proxy) int {
		switch {
		case failing(m):
			return -2
		case !ready(m):
			return -1
		}
		return s.usage[m.Name].leases
	}
	sorted, unused := make([]*crawl.Proxy, len(s.members)), map[*crawl.Proxy]time.Duration{}
	for i := range s.members {
		m := &s.members[i]
		sorted[i], unused[m] = m, s.unusedTime(m)
	}
	slices.SortFunc(sorted, func(a, b *crawl.Proxy) int {
		return cmp.Or(cmp.Compare(unused[a], unused[b]), rank(a)-rank(b), b.CreationTimestamp.Compare(a.CreationTimestamp.Time), cmp.Compare(a.Name, b.Name))
	})
	return sorted
}

// planList plans the changes for a pool whose members are imported from a proxy list. It builds Proxy objects only
// for the next batch.
func (s *snapshot) planList(p *plan) {
	missing := maps.Clone(s.source.wanted)
	p.desired = len(missing)
	s.planUnusedSecrets(p, missing)
	stale := map[string]listedMember{}
	for i := range s.members {
		m := &s.members[i]
		want, isListed := missing[m.Name]
		delete(missing, m.Name)
		switch {
		case !isListed || deleting(m):
			s.planRemoval(p, m)
		case unreadable.Is(m), s.matches(m, want):
			p.current = append(p.current, m)
		default:
			stale[m.Name] = want
		}
	}
	p.create, p.update = s.build(missing, p.batch), s.build(stale, p.batch)
}

// build builds the members for up to n of the list entries. It picks the entries in map order, which is random.
// Entries whose Proxy repeatedly fails to be written therefore cannot fill every batch and starve the others.
func (s *snapshot) build(entries map[string]listedMember, n int) (members []member) {
	for name, want := range entries {
		if len(members) == n {
			break
		}
		members = append(members, listMember(s.pool, name, *want.entry, len(s.source.wanted) > bulkAbove))
	}
	return members
}

func (s *snapshot) matches(m *crawl.Proxy, want listedMember) bool {
	if m.Retired() || !s.owns(m) || m.Labels[labelRevision] != want.revision {
		return false
	}
	if want.entry.Username == "" {
		return true
	}
	secret := s.secrets[m.Name+secretSuffix]
	return secret != nil && string(secret.Data[crawl.SecretKeyUsername]) == want.entry.Username &&
		string(secret.Data[crawl.SecretKeyPassword]) == want.entry.Password
}

// planRemoval plans the next step in the removal of m. A member is first retired: it gets an annotation that
// stops new leases and starts its drain. It is deleted once its leases have ended or the drain has timed out.
func (s *snapshot) planRemoval(p *plan, m *crawl.Proxy) {
	since, err := retiredAt(m)
	// The drain is complete only if the member's usage is zero: it has no leases, and the lease API no longer
	// considers it leasable. A member that is still leasable could be leased again just before its deletion.
	use, known := s.usage[m.Name]
	switch {
	case deleting(m), unreadable.Is(m):
	case err != nil:
		p.retire = append(p.retire, m)
	case known && use == usage{}, s.now.Sub(since) >= m.DrainTimeout():
		p.remove = append(p.remove, m)
	}
}

func (s *snapshot) planUnusedSecrets(p *plan, wanted map[string]listedMember) {
	unused := maps.Clone(s.secrets)
	if !deleting(s.pool) {
		delete(unused, probestate.VerdictsName(s.pool.Name))
	}
	for name := range wanted {
		delete(unused, name+secretSuffix)
	}
	for i := range s.members {
		if m := &s.members[i]; !deleting(m) {
			delete(unused, m.Name+secretSuffix)
		}
	}
	for _, secret := range unused {
		if s.owns(secret) {
			p.unusedSecrets = append(p.unusedSecrets, secret)
		}
	}
}
