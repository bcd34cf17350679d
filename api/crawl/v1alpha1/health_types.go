package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// HealthCheck configures probes. Each probe opens a new connection through the proxy,
// using the proxy's login.
//
// +kubebuilder:validation:XValidation:rule="!(has(self.url) && has(self.urls))",message="set healthCheck.url or healthCheck.urls, not both"
// +kubebuilder:validation:XValidation:rule="!has(self.quorum) || (has(self.urls) ? self.quorum <= size(self.urls) : self.quorum == 1)",message="healthCheck.quorum may not exceed the number of urls"
type HealthCheck struct {
	// url is fetched through the proxy. Defaults to the worker's --default-probe-url.
	// +kubebuilder:validation:MaxLength=2048
	// +kubebuilder:validation:Pattern=`^https?://[^\s]+$`
	// +optional
	URL string `json:"url,omitempty"`
	// urls are fetched through the proxy. A probe passes if at least quorum of them
	// succeed.
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MaxLength=2048
	// +kubebuilder:validation:items:Pattern=`^https?://[^\s]+$`
	// +listType=atomic
	// +optional
	URLs []string `json:"urls,omitempty"`
	// quorum is the number of urls that must succeed. Defaults to a majority.
	// +kubebuilder:validation:Minimum=1
	// +optional
	Quorum int32 `json:"quorum,omitempty"`
	// expectedStatus is the HTTP status code of a successful response.
	// +kubebuilder:default=200
	// +kubebuilder:validation:Minimum=100
	// +kubebuilder:validation:Maximum=599
	// +optional
	ExpectedStatus int32 `json:"expectedStatus,omitempty"`
	// bodyContains is a string that must appear in the first 64 KiB of the response.
	// +kubebuilder:validation:MaxLength=1024
	// +optional
	BodyContains string `json:"bodyContains,omitempty"`
	// interval is the time between probes, such as 30s. It must be between 1s and 24h. Defaults to 30s,
	// except in a pool with price.perGB or byteLimit, which gets a probe every 20m and a TCP check every 30s.
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule="self.matches('^[+]?([0-9.]+(h|m|[mnuµ]?s))+$|^0$') && duration(self) >= duration('1s') && duration(self) <= duration('24h')",message="healthCheck.interval must be between 1s and 24h and use the units h, m, s or ms (days are not supported)"
	// +optional
	Interval *metav1.Duration `json:"interval,omitempty"`
	// timeout is the time limit for fetching each URL, such as 10s. It must be between 100ms and 5m.
	// +kubebuilder:default="10s"
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule="self.matches('^[+]?([0-9.]+(h|m|[mnuµ]?s))+$|^0$') && duration(self) >= duration('100ms') && duration(self) <= duration('5m')",message="healthCheck.timeout must be between 100ms and 5m and use the units h, m, s or ms (days are not supported)"
	// +optional
	Timeout *metav1.Duration `json:"timeout,omitempty"`
	// slowAfter is the latency, such as 2s, above which a healthy proxy is reported as
	// Slow.
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule="self.matches('^[+]?([0-9.]+(h|m|[mnuµ]?s))+$|^0$') && duration(self) > duration('0s')",message="healthCheck.slowAfter must be positive and use the units h, m, s or ms (days are not supported)"
	// +optional
	SlowAfter *metav1.Duration `json:"slowAfter,omitempty"`
	// startupGracePeriod is the time that a new instance has to start, counted from when it gets its address.
	// During this time, unanswered probes do not count as failures. It ends early when a probe passes. Defaults to
	// 5m for virtual machines, and otherwise to 0s.
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule="self.matches('^[+]?([0-9.]+(h|m|[mnuµ]?s))+$|^0$') && duration(self) <= duration('24h')",message="healthCheck.startupGracePeriod must be between 0s and 24h and use the units h, m, s or ms (days are not supported)"
	// +optional
	StartupGracePeriod *metav1.Duration `json:"startupGracePeriod,omitempty"`
	// successThreshold is the number of consecutive successes that mark a proxy healthy.
	// +kubebuilder:default=1
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	// +optional
	SuccessThreshold int32 `json:"successThreshold,omitempty"`
	// failureThreshold is the number of consecutive failures that mark a proxy unhealthy.
	// +kubebuilder:default=3
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	// +optional
	FailureThreshold int32 `json:"failureThreshold,omitempty"`
	// caSecretRef names a Secret whose key ca.crt holds the CA certificates that verify HTTPS probe URLs and
	// HTTPS proxies. The Secret must have the label crawl.example.com/cloud-init: "true".
	// +optional
	CASecretRef *LocalSecretRef `json:"caSecretRef,omitempty"`
	// exit configures checks of the exit address, which is the IP address that targets see.
	// +optional
	Exit *ExitCheck `json:"exit,omitempty"`
}

// ExitCheck verifies the exit address of a proxy.
type ExitCheck struct {
	// echoURL is a URL that returns the caller's IP address: alone, in JSON, or in lines of "name: value" or
	// "name=value". The name is ip, origin, ip_addr, ip_address, remote_addr, remote_address, remote_ip, client_ip,
	// query or address, in any letter case and at any depth. If the URL also echoes request headers, the worker's
	// address in X-Forwarded-For, Forwarded, X-Real-IP, X-Client-IP, Client-IP or True-Client-IP is a leak.
	// +kubebuilder:validation:MaxLength=2048
	// +kubebuilder:validation:Pattern=`^https?://[^\s]+$`
	// +optional
	EchoURL string `json:"echoURL,omitempty"`
	// expect is an IP address or CIDR that the exit address must match.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Expect string `json:"expect,omitempty"`
	// unique requires that no other proxy has the same exit address.
	// +optional
	Unique bool `json:"unique,omitempty"`
}

// Replacement configures automatic replacement of an instance.
type Replacement struct {
	// maxAge is the age at which an instance is replaced, such as 168h. The largest unit
	// is h.
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule="self.matches('^[+]?([0-9.]+(h|m|[mnuµ]?s))+$|^0$') && duration(self) >= duration('1m')",message="replacement.maxAge must be at least 1m and use the units h, m, s or ms (days are not supported: write 7d as 168h)"
	// +optional
	MaxAge *metav1.Duration `json:"maxAge,omitempty"`
	// drainTimeout is the maximum time to wait for active leases to end before an instance is replaced or a
	// pool removes a member.
	// +kubebuilder:default="5m"
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule="self.matches('^[+]?([0-9.]+(h|m|[mnuµ]?s))+$|^0$') && duration(self) >= duration('0s') && duration(self) <= duration('24h')",message="replacement.drainTimeout must be between 0s and 24h and use the units h, m, s or ms (days are not supported)"
	// +optional
	DrainTimeout *metav1.Duration `json:"drainTimeout,omitempty"`
	// unhealthyAfter is how long an instance may fail to respond to probes (reason Dead) before it is replaced,
	// such as 10m. With 0s, an unhealthy instance is not replaced. Defaults to 10m for the members of a pool, and
	// otherwise to 0s. Replacement stops if new instances never pass a probe.
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule="self.matches('^[+]?([0-9.]+(h|m|[mnuµ]?s))+$|^0$') && duration(self) >= duration('0s')",message="replacement.unhealthyAfter must be at least 0s and use the units h, m, s or ms (days are not supported: write 7d as 168h)"
	// +optional
	UnhealthyAfter *metav1.Duration `json:"unhealthyAfter,omitempty"`
	// bans replaces the instance when lease holders report that its address is banned.
	// +optional
	Bans *BanLimit `json:"bans,omitempty"`
}

// BanLimit is a threshold of ban reports within a time window.
type BanLimit struct {
	// count is the number of ban reports that triggers a replacement.
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=10000
	// +required
	Count int32 `json:"count"`
	// window is the period over which reports are counted.
	// +kubebuilder:default="10m"
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule="self.matches('^[+]?([0-9.]+(h|m|[mnuµ]?s))+$|^0$') && duration(self) >= duration('1s')",message="replacement.bans.window must be at least 1s and use the units h, m, s or ms (days are not supported: write 7d as 168h)"
	// +optional
	Window *metav1.Duration `json:"window,omitempty"`
}
