package wire

import "time"

// BansPrefix marks a replacement that was requested because the proxy's address was banned. The value of the
// Proxy's replace annotation then starts with this prefix.
const BansPrefix = "bans/"

// BanLimit triggers an address change after Count ban reports within Window.
type BanLimit struct {
	Count  int           `json:"count"`
	Window time.Duration `json:"window"`
}

// BansInput is the input of ActivityBans.
type BansInput struct {
	Proxy ProxyRef `json:"proxy"`
	// Address is the address whose ban reports are counted.
	Address Endpoint `json:"address"`
}

// Bans is the result of ActivityBans.
type Bans struct {
	// Count is the number of ban reports for the address within the Proxy's BanLimit.Window.
	Count int `json:"count"`
	// Targets names the targets that banned the address, separated by commas.
	Targets string `json:"targets,omitempty"`
	// Inherited means that the address was already banned when the proxy got it, and is still cooling down.
	Inherited bool `json:"inherited,omitempty"`
}
