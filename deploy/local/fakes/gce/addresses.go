package gce

import (
	"net/http"

	"example.com/fairlead/deploy/local/fakes/guest"
)

type address struct {
	Name        string `json:"name"`
	Description string `json:"description,omitempty"`

	// Output only.
	SelfLink string   `json:"selfLink"`
	Region   string   `json:"region"`
	Address  string   `json:"address,omitempty"`
	Status   string   `json:"status"`
	Users    []string `json:"users,omitempty"`

	CreationTimestamp string `json:"creationTimestamp"`
}

func (e *Emulator) insertAddress(r *request) any {
	var a address
	if failure := r.decode(&a); failure != nil {
		return failure
	}
	if !namePattern.MatchString(a.Name) {
		return invalid("resource.name", a.Name, "Must match "+namePattern.String())
	}
	a.SelfLink, a.Region, a.Status = r.link("addresses"), r.scope, "RESERVING"
	a.CreationTimestamp = timestamp()
	if e.addresses[a.SelfLink] != nil {
		return reject(http.StatusConflict, "alreadyExists", describe(a.SelfLink, "already exists"))
	}
	return e.startOperation(r, a.SelfLink, insertion(e.addresses, a.SelfLink, &a, func() *errorDetail {
		a.Address, a.Status = guest.Address(), "RESERVED"
		return nil
	}))
}

func (e *Emulator) getAddress(r *request) any {
	if a := e.addresses[r.link("addresses")]; a != nil {
		return a
	}
	return notFound(r.link("addresses"))
}

func (e *Emulator) deleteAddress(r *request) any {
	link := r.link("addresses")
	a := e.addresses[link]
	switch {
	case a == nil:
		return notFound(link)
	case a.Status == "RESERVING":
		return reject(http.StatusBadRequest, "resourceNotReady", describe(link, "is not ready"))
	case a.Status == "IN_USE":
		return reject(http.StatusBadRequest, "resourceInUseByAnotherResource", describe(link, "is in use"))
	}
	return e.startOperation(r, link, effect{finish: func() *errorDetail {
		if e.addresses[link] != a {
			return notFoundDetail(link)
		}
		if a.Status == "IN_USE" {
			return &errorDetail{Code: "RESOURCE_IN_USE_BY_ANOTHER_RESOURCE", Message: describe(link, "is in use")}
		}
		delete(e.addresses, link)
		return nil
	}})
}
