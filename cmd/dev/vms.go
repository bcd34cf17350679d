package dev

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"example.com/fairlead/cmd/server"
	"example.com/fairlead/deploy/local/fakes/gce"
	"example.com/fairlead/deploy/local/fakes/kvmhost"
	"example.com/fairlead/internal/pkg/fileutil"
)

// generatedMark is the suffix of the lines in the providers file that are rewritten at each start.
const generatedMark = " # rewritten by fairlead dev\n"

var (
	generatedLine = regexp.MustCompile(`(?m)^.*` + generatedMark)
	listItem      = regexp.MustCompile(`(?m)^ *- `)
	// squidEntry matches the settings of the provider squid in devProviders, and squidImage one of them.
	squidEntry = regexp.MustCompile(`(?m)^    kubernetes:\n(      .*\n)+`)
	squidImage = regexp.MustCompile(`(?m)^( +)image: localhost/squid:dev\n`)
)

// vmOptions selects the local backends of the VM providers.
type vmOptions struct{ gcp, kvm bool }

func (o *vmOptions) addFlags(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&o.gcp, "gcp-emulator", false, "run a Compute Engine emulator as provider gcp")
	cmd.Flags().BoolVar(&o.kvm, "kvm", false, "run a local libvirt host as provider kvm (requires root, libvirt and QEMU)")
	cmd.MarkFlagsMutuallyExclusive("providers", "gcp-emulator")
	cmd.MarkFlagsMutuallyExclusive("providers", "kvm")
}

// withVMs starts the selected backends, lists them in the default providers file, and calls run. It stops the
// backends when run returns. If the user supplied a providers file with --providers, it only calls run.
func (o devOptions) withVMs(ctx context.Context, providersFile string, report *server.Progress, run func() error) error {
	if o.ProvidersFile != "" {
		return run()
	}
	var entries []string
	add := func(name, settings string) {
		entries = append(entries, fmt.Sprintf("{name: %[1]s, type: %[1]s, %[1]s: %s}", name, settings))
		report.Print("provider " + name + " is available; example: " + relative(o.example("proxy-"+name+".yaml")))
	}
	if o.vms.gcp {
		emulator, err := gce.Start(o.StateDir)
		if err != nil {
			return err
		}
		defer emulator.Close()
		add("gcp", emulator.Settings())
	}
	if o.vms.kvm {
		report.Print("starting the libvirt host; the first start also builds a guest image")
		image, err := kvmhost.TinyImage(ctx)
		if err != nil {
			return err
		}
		host, err := kvmhost.Start(ctx, filepath.Join(o.StateDir, "kvm"))
		if err != nil {
			return err
		}
		defer host.Stop()

		settings, err := json.Marshal(map[string]any{"hosts": []kvmhost.Settings{host.Settings}, "images": []kvmhost.Image{image}, "allowDestinations": []string{kvmhost.EchoAddress}})
		if err != nil {
			return err
		}
		add("kvm", string(settings))
	}

	if err := setGeneratedProviders(providersFile, entries, o.Node); err != nil {
		return fmt.Errorf("update %s: %w", providersFile, err)
	}
	return run()
}

// setGeneratedProviders replaces the generated lines and preserves all other text.
func setGeneratedProviders(file string, entries []string, hasNode bool) error {
	before, err := os.ReadFile(file) // #nosec G304 -- in the state directory
	if err != nil {
		return err
	}
	text, bullet := generatedLine.ReplaceAllString(string(before), ""), listItem.Find(before)

	// The pods' echo target is on the node, in any --node-subnet. A list of the user's own takes precedence.
	if hasNode && !strings.Contains(squidEntry.FindString(text), "allowDestinations") {
		text = squidImage.ReplaceAllString(text, "${0}${1}allowDestinations: [10.200.0.0/16]"+generatedMark)
	}

	for _, entry := range entries {
		if bullet == nil {
			return fmt.Errorf("cannot append to the list; delete the file, or write the list with one %q per provider", "- ")
		}
		text = strings.TrimSuffix(text, "\n") + "\n" + string(bullet) + entry + generatedMark
	}
	if text == string(before) {
		return nil
	}

	return fileutil.WriteAtomic(file, []byte(text), 0o600)
}
