package slots

// On returns r restricted to the proxy with this UID. Get then fails with ErrNoOther if that proxy cannot serve
// the host. r must not have a session.
func (r Request) On(uid string) Request {
	r.only = uid
	return r
}
