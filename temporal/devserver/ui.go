package main

import (
	"time"

	uiserver "github.com/temporalio/ui-server/v2/server"
	uiconfig "github.com/temporalio/ui-server/v2/server/config"
	uioptions "github.com/temporalio/ui-server/v2/server/server_options"
)

// startUI serves the Web UI until the returned function is called. If the UI server cannot listen, it logs the
// error and exits the process.
func startUI(o options) (stop func()) {
	var secure uiconfig.TLS
	if o.TLSFile != "" {
		secure = uiconfig.TLS{CaFile: o.TLSFile, CertFile: o.TLSFile, KeyFile: o.TLSFile, ServerName: tlsServerName, EnableHostVerification: true}
	}
	ui := uiserver.NewServer(uioptions.WithConfigProvider(&uiconfig.Config{
		Host:                o.UIIP,
		Port:                o.UIPort,
		TemporalGRPCAddress: o.address(),
		TLS:                 secure,
		EnableUI:            true,
		HideLogs:            true,
		DisableNewsFetch:    true, // the news feed contacts Temporal's public servers
		RefreshInterval:     time.Minute,
		CORS:                uiconfig.CORS{CookieInsecure: true}, // plain HTTP on loopback
	}))
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = ui.Start() // exits the process instead of returning an error
	}()
	return func() {
		ui.Stop()
		<-done
	}
}
