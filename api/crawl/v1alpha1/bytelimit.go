package v1alpha1

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
)

// ByteLimit limits the bytes that gateways send and receive. Days and months are in UTC.
//
// +kubebuilder:validation:XValidation:rule="has(self.daily) || has(self.monthly)",message="set daily, monthly or both"
// +kubebuilder:validation:XValidation:rule="!has(self.resetDay) || has(self.monthly)",message="resetDay requires monthly"
type ByteLimit struct {
	// daily is the limit for each day, such as 500MB, 1.5GB or 2TiB.
	// +optional
	Daily *ByteSize `json:"daily,omitempty"`
	// monthly is the limit for each month, which starts on resetDay.
	// +optional
	Monthly *ByteSize `json:"monthly,omitempty"`
	// resetDay is the day of the month on which the monthly limit resets, at 00:00 UTC, such as a vendor's billing day. In
	// a shorter month, the limit resets on the last day. Defaults to 1.
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=31
	// +optional
	ResetDay *int32 `json:"resetDay,omitempty"`
}

// ByteSize is a positive number with a unit. GB and G are powers of 1000, and GiB and Gi are powers of 1024.
//
// +kubebuilder:validation:MaxLength=32
// +kubebuilder:validation:XValidation:rule="self.matches('^[0-9]{1,6}([.][0-9]{1,3})? ?(B|[kKMGT]i?B?)$') && self.matches('[1-9]')",message="must be a positive number of up to 6 digits with a unit, such as 500MB, 1.5GB or 2TiB"
type ByteSize string

// byteSizePattern must agree with the validation rule of ByteSize.
var byteSizePattern = regexp.MustCompile(`^([0-9]{1,6}(?:[.][0-9]{1,3})?) ?(?:B|([kKMGT])(i?)B?)$`)

// Bytes returns the size in bytes, which is at least 1 unless there is an error.
func (s ByteSize) Bytes() (int64, error) {
	parts := byteSizePattern.FindStringSubmatch(string(s))
	if parts == nil || !strings.ContainsAny(parts[1], "123456789") {
		return 0, fmt.Errorf("%q must be a positive number of up to 6 digits with a unit, such as 500MB, 1.5GB or 2TiB", string(s))
	}
	size, _ := strconv.ParseFloat(parts[1], 64) // the pattern admits only numbers
	base := 1000.0
	if parts[3] == "i" {
		base = 1024
	}
	power := strings.Index("BKMGT", strings.ToUpper(parts[2])) // 0 without a prefix
	return max(1, int64(math.Round(size*math.Pow(base, float64(power))))), nil
}
