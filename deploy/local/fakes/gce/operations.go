package gce

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"time"
)

// operationTime is how long an operation is RUNNING.
const operationTime = 20 * time.Millisecond

// errorStatus maps an operation's error code to its HTTP status; the default is 400.
var errorStatus = map[string]int{
	Stockout:                           http.StatusServiceUnavailable,
	"INTERNAL_ERROR":                   http.StatusServiceUnavailable,
	"QUOTA_EXCEEDED":                   http.StatusForbidden,
	"PERMISSIONS_ERROR":                http.StatusForbidden,
	"RESOURCE_OPERATION_RATE_EXCEEDED": http.StatusForbidden,
	"RESOURCE_NOT_FOUND":               http.StatusNotFound,
	"RESOURCE_ALREADY_EXISTS":          http.StatusConflict,
}

type operation struct {
	Name                string          `json:"name"`
	SelfLink            string          `json:"selfLink"`
	Zone                string          `json:"zone,omitempty"`
	Region              string          `json:"region,omitempty"`
	OperationType       string          `json:"operationType"`
	TargetLink          string          `json:"targetLink"`
	ClientOperationID   string          `json:"clientOperationId,omitempty"`
	Status              string          `json:"status"`
	InsertTime          string          `json:"insertTime"`
	HTTPErrorStatusCode int             `json:"httpErrorStatusCode,omitempty"`
	Error               *operationError `json:"error,omitempty"`
}

type operationError struct {
	Errors []errorDetail `json:"errors"`
}

// effect is the work of an operation. Each function runs under the emulator's lock.
type effect struct {
	// begin is optional and runs when the operation leaves PENDING.
	begin func() *errorDetail
	// finish completes the operation. It is skipped if `begin` fails or Fault.OperationError is set.
	finish func() *errorDetail
	// undo is optional. It reverts the changes of `begin` if the operation fails afterwards.
	undo func()
}

// startOperation starts an operation, which continues whether or not the caller waits.
func (e *Emulator) startOperation(r *request, target string, work effect) *operation {
	_, kind, _ := strings.Cut(r.Method, ".")
	name := fmt.Sprintf("operation-%08d", len(e.operations))
	op := &operation{
		Name: name, SelfLink: r.scope + "/operations/" + name, OperationType: kind, TargetLink: target,
		ClientOperationID: r.query.Get("requestId"), Status: "PENDING", InsertTime: timestamp(),
	}
	if strings.Contains(r.scope, "/zones/") {
		op.Zone = r.scope
	} else {
		op.Region = r.scope
	}
	e.operations = append(e.operations, op)
	if e.closed() {
		return op
	}
	e.workers.Go(func() {
		if r.fault.Hold != nil {
			select {
			case <-r.fault.Hold:
			case <-e.stopped:
			}
		}
		e.after(r.fault.Delay, func() { op.begin(work) })
		e.after(operationTime, func() { op.finish(work, r.fault.OperationError) })
	})
	return op
}

// after waits and then runs f under the lock, unless the emulator has been closed.
func (e *Emulator) after(d time.Duration, f func()) {
	select {
	case <-time.After(d):
	case <-e.stopped:
	}
	e.locked(func() {
		if !e.closed() {
			f()
		}
	})
}

func (e *Emulator) closed() bool {
	select {
	case <-e.stopped:
		return true
	default:
		return false
	}
}

func (op *operation) begin(work effect) {
	op.Status = "RUNNING"
	if work.begin == nil {
		return
	}
	if failure := work.begin(); failure != nil {
		op.fail(failure)
	}
}

func (op *operation) finish(work effect, injected string) {
	if op.Status == "DONE" {
		return
	}
	op.Status = "DONE"
	failure := &errorDetail{Code: injected, Message: "Injected fault."}
	if injected == "" {
		failure = work.finish()
	}
	if failure == nil {
		return
	}
	op.fail(failure)
	if work.undo != nil {
		work.undo()
	}
}

func (op *operation) fail(failure *errorDetail) {
	op.Status, op.Error = "DONE", &operationError{[]errorDetail{*failure}}
	op.HTTPErrorStatusCode = cmp.Or(errorStatus[failure.Code], http.StatusBadRequest)
}

func (e *Emulator) getOperation(r *request) any {
	link := r.link("operations")
	for _, op := range e.operations {
		if op.SelfLink == link {
			return op
		}
	}
	return notFound(link)
}

// insertion is the effect of creating a resource, which is visible while its
// operation runs and disappears again if the operation fails.
func insertion[T any](store map[string]*T, link string, resource *T, finish func() *errorDetail) effect {
	return effect{
		begin: func() *errorDetail {
			if store[link] != nil {
				return &errorDetail{Code: "RESOURCE_ALREADY_EXISTS", Message: describe(link, "already exists")}
			}
			store[link] = resource
			return nil
		},
		finish: finish,
		undo:   func() { delete(store, link) },
	}
}

func notFoundDetail(link string) *errorDetail {
	return &errorDetail{Code: "RESOURCE_NOT_FOUND", Message: describe(link, "was not found")}
}

// timestamp returns the current time in Compute Engine's format, which uses Pacific time.
func timestamp() string {
	return time.Now().In(time.FixedZone("", -8*60*60)).Format("2006-01-02T15:04:05.000-07:00")
}
