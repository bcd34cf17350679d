package v1alpha1

// PoolPrice is what a pool costs. The amounts add up, and a change applies from the start of its day (UTC).
//
// +kubebuilder:validation:XValidation:rule="has(self.perGB) || has(self.perInstanceHour) || has(self.perMonth)",message="set at least one of perGB, perInstanceHour and perMonth"
type PoolPrice struct {
	// currency is a code in capital letters, such as USD. Amounts in different currencies are never added or converted.
	// +kubebuilder:validation:Pattern=`^[A-Z]{3,8}$`
	// +required
	Currency string `json:"currency"`
	// perGB is the price of 1,000,000,000 bytes that gateways send or receive, as a quoted decimal such as "3.50".
	// +kubebuilder:validation:Pattern=`^[0-9]{1,9}([.][0-9]{1,9})?$`
	// +optional
	PerGB string `json:"perGB,omitempty"`
	// perInstanceHour is the price of one managed instance for an hour, as a quoted decimal. A started hour counts in
	// full if the provider bills it in full.
	// +kubebuilder:validation:Pattern=`^[0-9]{1,9}([.][0-9]{1,9})?$`
	// +optional
	PerInstanceHour string `json:"perInstanceHour,omitempty"`
	// perMonth is a fee for the whole pool, as a quoted decimal. It is spread evenly over the days of each month.
	// +kubebuilder:validation:Pattern=`^[0-9]{1,9}([.][0-9]{1,9})?$`
	// +optional
	PerMonth string `json:"perMonth,omitempty"`
}
