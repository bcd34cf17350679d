package hetzner

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/hetznercloud/hcloud-go/v2/hcloud/schema"
)

// statuses has the HTTP status of each error code, from the API's reference. All others have 422.
var statuses = map[string]int{
	"json_error": 400, "unauthorized": 401, "forbidden": 403, "maintenance": 403,
	"resource_limit_exceeded": 403, "not_found": 404, "uniqueness_error": 409, "conflict": 409, "resource_unavailable": 412,
	"locked": 423, "protected": 423, "rate_limit_exceeded": 429, "server_error": 500, "bad_gateway": 502, "unavailable": 503, "timeout": 504,
}

var labelText = regexp.MustCompile(`^[[:alnum:]]([-_.[:alnum:]]{0,61}[[:alnum:]])?$`)

// request is a parsed API request.
type request struct {
	id    int64
	query url.Values
	body  []byte
	fault Fault
}

// reply is a JSON object. A nil reply has no content.
type reply map[string]any

// handler runs with the lock held.
type handler func(request) (reply, *schema.Error)

// ServeHTTP implements http.Handler.
func (c *Cloud) ServeHTTP(w http.ResponseWriter, r *http.Request) { c.mux.ServeHTTP(w, r) }

func (c *Cloud) routes() *http.ServeMux {
	mux := http.NewServeMux()
	add := func(route string, h handler, parameters ...string) {
		mux.HandleFunc(strings.Replace(route, " ", " /v1", 1), func(w http.ResponseWriter, r *http.Request) { c.serve(w, r, route, h, parameters) })
	}
	add("GET /server_types", c.listTypes, "page", "per_page")
	add("GET /images", c.listImages, "page", "per_page", "type", "status")
	add("GET /ssh_keys", listKeys, "name")
	add("GET /actions/{id}", c.getAction)
	add("GET /servers", c.listServers, "page", "per_page", "name", "label_selector", "status", "sort")
	add("POST /servers", c.createServer)
	add("GET /servers/{id}", c.withServer(getServer))
	add("PUT /servers/{id}", c.withServer(updateServer))
	add("DELETE /servers/{id}", c.withServer(c.deleteServer))
	add("POST /servers/{id}/actions/poweron", c.withServer(c.powerOn))
	add("POST /servers/{id}/actions/poweroff", c.withServer(c.powerOff))
	add("GET /primary_ips", c.listAddresses, "page", "per_page", "label_selector", "sort")
	add("GET /primary_ips/{id}", with(c.addresses, getAddress))
	add("PUT /primary_ips/{id}", with(c.addresses, updateAddress))
	add("DELETE /primary_ips/{id}", with(c.addresses, c.deleteAddress))
	add("GET /firewalls", c.listFirewalls, "page", "per_page", "name", "label_selector")
	add("POST /firewalls", c.createFirewall)
	add("PUT /firewalls/{id}", with(c.firewalls, updateFirewall))
	add("DELETE /firewalls/{id}", with(c.firewalls, c.deleteFirewall))
	add("POST /firewalls/{id}/actions/set_rules", with(c.firewalls, c.setRules))
	add("POST /firewalls/{id}/actions/remove_from_resources", with(c.firewalls, c.removeFirewall))
	return mux
}

func (c *Cloud) serve(w http.ResponseWriter, r *http.Request, route string, h handler, parameters []string) {
	body, err := io.ReadAll(io.LimitReader(r.Body, 1<<20))
	if err != nil {
		return // The client is gone.
	}
	req := request{query: r.URL.Query(), body: body}
	req.id, _ = strconv.ParseInt(r.PathValue("id"), 10, 64) // No resource has the ID 0.
	defer c.lock()()
	c.calls[route]++
	var result reply
	refusal := c.admit(r, parameters)
	if refusal == nil {
		if c.faults != nil {
			req.fault = c.faults(route)
		}
		result, refusal = c.execute(h, req)
	}
	status := http.StatusOK
	switch {
	case req.fault.LoseReply:
		panic(http.ErrAbortHandler)
	case refusal != nil:
		status = cmp.Or(statuses[refusal.Code], http.StatusUnprocessableEntity)
		result = reply{"error": reply{"code": refusal.Code, "message": refusal.Message, "details": reply{}}}
	case result == nil:
		w.WriteHeader(http.StatusNoContent)
		return
	case r.Method == http.MethodPost:
		status = http.StatusCreated
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("X-Correlation-Id", fmt.Sprintf("%016x", c.calls[route]))
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(result) // Fails only if the client is gone.
}

func (c *Cloud) admit(r *http.Request, parameters []string) *schema.Error {
	switch token := r.Header.Get("Authorization"); {
	case !c.limiter.Allow():
		return refuse("rate_limit_exceeded", "limit of %d requests per hour reached", c.options.RequestsPerHour)
	case token != "Bearer "+Token && token != "Bearer "+ReadOnlyToken:
		return refuse("unauthorized", "unable to authenticate")
	case token != "Bearer "+Token && r.Method != http.MethodGet:
		return refuse("forbidden", "the token is only allowed to perform GET requests")
	}
	for name := range r.URL.Query() {
		if !slices.Contains(parameters, name) {
			return invalid(name)
		}
	}
	return nil
}

func (c *Cloud) execute(h handler, req request) (reply, *schema.Error) {
	switch {
	case req.fault.Code != "":
		return nil, refuse(req.fault.Code, "injected fault")
	case req.fault.Late > 0:
		c.late++
		c.after(req.fault.Late, func() {
			c.late--
			_, _ = h(req) // The reply is discarded.
		})
		return nil, refuse("timeout", "the request could not be answered in time")
	}
	return h(req)
}

// with passes the resource that the path names to h.
func with[T any](byID map[int64]*T, h func(*T, request) (reply, *schema.Error)) handler {
	return func(req request) (reply, *schema.Error) {
		if byID[req.id] == nil {
			return nil, refuse("not_found", "resource with ID %d not found", req.id)
		}
		return h(byID[req.id], req)
	}
}

func decode[T any](req request) (body T, refusal *schema.Error) {
	decoder := json.NewDecoder(bytes.NewReader(req.body))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&body); err != nil {
		return body, refuse("json_error", "%s", err)
	}
	return body, nil
}

// page returns the requested page of items, which are sorted by ID.
func page[T any](req request, key string, items []T) (reply, *schema.Error) {
	number, _ := strconv.Atoi(cmp.Or(req.query.Get("page"), "1"))
	size, _ := strconv.Atoi(cmp.Or(req.query.Get("per_page"), "25"))
	order := req.query.Get("sort")
	if number < 1 || size < 1 || size > 50 || !slices.Contains([]string{"", "id:asc", "id:desc"}, order) {
		return nil, invalid("page, per_page or sort")
	}
	if order == "id:desc" {
		slices.Reverse(items)
	}
	last := max(1, (len(items)+size-1)/size)
	meta := reply{"page": number, "per_page": size, "previous_page": nil, "next_page": nil, "last_page": last, "total_entries": len(items)}
	if number > 1 {
		meta["previous_page"] = number - 1
	}
	if number < last {
		meta["next_page"] = number + 1
	}
	items = items[min((number-1)*size, len(items)):min(number*size, len(items))]
	return reply{key: append([]T{}, items...), "meta": reply{"pagination": meta}}, nil
}

// selects implements label selectors of the form k=v,k=v.
func (req request) selects(labels map[string]string) bool {
	for term := range strings.SplitSeq(req.query.Get("label_selector"), ",") {
		if key, value, _ := strings.Cut(term, "="); labels[key] != value {
			return false
		}
	}
	return true
}

// allows reports whether a filter, which may repeat, is absent or includes value.
func (req request) allows(filter, value string) bool {
	return !req.query.Has(filter) || slices.Contains(req.query[filter], value)
}

// setLabels replaces all labels, unless the request omits them.
func setLabels(into, labels *map[string]string) *schema.Error {
	if labels == nil {
		return nil
	}
	for key, value := range *labels {
		if !labelText.MatchString(key) || value != "" && !labelText.MatchString(value) {
			return invalid("labels")
		}
	}
	*into = *labels
	return nil
}

func refuse(code, format string, args ...any) *schema.Error {
	return &schema.Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

func invalid(field string) *schema.Error {
	return refuse("invalid_input", "invalid input in field '%s'", field)
}
