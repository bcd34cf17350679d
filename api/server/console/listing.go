package console

import "example.com/fairlead/api/client"

// listing is a list of what is configured for the whole installation.
type listing struct {
	Tokens    []client.Token
	Targets   []client.ConfiguredSite
	Receivers []client.Receiver
	Err       error
}

// list returns an empty listing to a user who may not read it.
func (r *request) list(path string) (l listing) {
	if r.user.ReadsAll() {
		l.Err = r.get(path, &l)
	}
	return l
}

func alertList(r *request) error {
	l := r.list("/v1/receivers")
	return r.show("alerts", "Alerts", l, l.Err)
}
