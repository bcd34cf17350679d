package plan

// jobContent returns Item.Content for t: a hash of its manifest if it is a Job with a TTL, and otherwise "". The
// hash shows whether a Job that no longer exists has already run with the same manifest.
func (s *session) jobContent(t *target) string {
	if t.id.GroupKind != jobKind {
		return ""
	}
	if ttl, _ := (pointer{"spec", "ttlSecondsAfterFinished"}).get(t.Object.Object); ttl == nil {
		return ""
	}
	return s.sum(normalize(t.Object.Object, nil))
}

// hasRun reports whether item is a Job with a TTL that has been written with the same manifest.
func (s *session) hasRun(item Item) bool {
	return item.Content != "" && item.Content == s.previous[item.ID].Content
}

// finishedJob fills in the plan item for a Job that the cluster deleted after its TTL. The action is Unchanged,
// because recreating the Job would run it again. The item is built as if the Job still existed, so that the
// deletion does not change the plan hash.
func (s *session) finishedJob(item Item, t *target) Item {
	item.Action, item.UID, item.Unverified = Unchanged, s.previous[t.id].UID, ""
	item.Hash = s.itemHash(item, normalize(t.Object.Object, s.ignored(t)), nil)
	return item
}
