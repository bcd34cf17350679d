package request

import (
	"crypto/hmac"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/text"
)

// maxWho is the maximum length of an approver's name in the Addon's sync history, in bytes.
const maxWho = 253

// signaturePurpose starts every signed message. The signing key has other uses, and this prefix prevents a hash
// that was computed for one of them from passing as an approval's signature.
const signaturePurpose = "fairlead add-on approval v1"

// record is the value of the approved-by annotation. It says who approved a plan (a preview of changes, identified
// by its hash). Anyone who may edit the Addon can write the annotation, but only a holder of the signing key can
// sign it.
type record struct {
	Plan string `json:"plan"`
	Who  string `json:"who,omitempty"`
	MAC  string `json:"mac,omitempty"`
}

func newRecord(a *addons.Addon, plan string, r Approval) (string, error) {
	rec := record{Plan: plan, Who: text.Head(strings.ToValidUTF8(r.Who, ""), maxWho, "")}
	if r.Sign != nil {
		rec.MAC = rec.sign(a, r.Sign)
	}
	data, err := json.Marshal(rec)
	if err != nil {
		return "", fmt.Errorf("record the approver of plan %s: %w", plan, err)
	}
	return string(data), nil
}

// readRecord parses the approved-by annotation. ok is true only if the annotation refers to the plan in
// spec.approve.
func readRecord(a *addons.Addon) (rec record, ok bool) {
	err := json.Unmarshal([]byte(a.Annotations[addons.AnnotationApprovedBy]), &rec)
	if err != nil || rec.Plan == "" || rec.Plan != a.Spec.Approve {
		return record{}, false
	}
	return rec, true
}

// sign returns the MAC of rec. The MAC also covers the Addon's UID, so that an approval cannot be copied to
// another Addon with the same plan.
func (rec record) sign(a *addons.Addon, sign func([]byte) string) string {
	// A JSON list of strings is unambiguous, and cannot fail to marshal.
	data, _ := json.Marshal([]string{signaturePurpose, string(a.UID), rec.Plan, rec.Who})
	return sign(data)
}

func (rec record) verified(a *addons.Addon, sign func([]byte) string) bool {
	return rec.MAC != "" && hmac.Equal([]byte(rec.MAC), []byte(rec.sign(a, sign)))
}

// Approver returns who approved the sync that a.Spec requests, and whether a valid signature proves it. If
// spec.syncRequest triggered the sync, the name is the field manager that wrote spec.syncRequest. Otherwise the
// name comes from the approved-by annotation. If that annotation is missing or refers to another plan, the name is
// the field manager that wrote spec.approve.
func Approver(a *addons.Addon, sign func([]byte) string) (who string, verified bool) {
	if bySyncRequest(a) {
		return lastManager(a, "f:syncRequest"), false
	}
	if rec, ok := readRecord(a); ok {
		return text.Head(rec.Who, maxWho, ""), rec.verified(a, sign)
	}
	if a.Spec.Approve == "" {
		return "", false
	}
	return lastManager(a, "f:approve"), false
}

// bySyncRequest reports whether spec.syncRequest triggered the sync. In that case spec.approve may be left over
// from an earlier plan, so whoever wrote spec.approve did not approve this sync.
func bySyncRequest(a *addons.Addon) bool {
	approvesPending := a.Status.Plan != nil && a.Status.Plan.Hash != "" && a.Status.Plan.Hash == a.Spec.Approve
	return a.Spec.SyncRequest > a.Status.AppliedSyncRequest && !approvesPending
}

// lastManager returns the field manager that most recently wrote a field of the spec, or "".
func lastManager(a *addons.Addon, field string) string {
	entries := slices.Clone(a.ManagedFields)
	slices.SortStableFunc(entries, func(a, b metav1.ManagedFieldsEntry) int { return writtenAt(b).Compare(writtenAt(a)) })
	for _, e := range entries {
		if e.Subresource == "" && owns(e.FieldsV1, field) {
			return text.Head(e.Manager, maxWho, "")
		}
	}
	return ""
}

func writtenAt(e metav1.ManagedFieldsEntry) time.Time {
	if e.Time == nil {
		return time.Time{}
	}
	return e.Time.Time
}

func owns(fields *metav1.FieldsV1, field string) bool {
	if fields == nil {
		return false
	}
	var owned struct {
		Spec map[string]json.RawMessage `json:"f:spec"`
	}
	// An entry with invalid JSON owns no field.
	return json.Unmarshal(fields.GetRawBytes(), &owned) == nil && owned.Spec[field] != nil
}
