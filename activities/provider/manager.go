package provider

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/pkg/settingstore"
)

// This file, with manager_*.go, lists, adds, changes and removes the providers of the providers file for the API.

const (
	// credentialsDir and ownDir are in the state directory. They hold the credentials that Add stores, and the state
	// of each provider of own addresses.
	credentialsDir, ownDir = "credentials", "providers"
	checkTimeout           = 30 * time.Second
)

var (
	errDisabled = settingstore.ConflictError("not_managed", "this installation manages no proxies; see --only")
	errUnknown  = settingstore.UnknownError("the providers file has no provider of that name; `fairlead provider ls` lists them")
	// Without addresses, the proxies would reach the services on this machine's loopback interface.
	errNoAddresses = settingstore.InvalidError("addresses is required, such as 203.0.113.10-203.0.113.14")
)

// fieldOfReason has the failed checks that one field of the request causes.
var fieldOfReason = map[string]string{"InvalidCredentials": "credential", "ExitNotConfigured": "addresses"}

// FileManager changes the providers file. Its methods are safe for concurrent use.
type FileManager struct {
	// Registry reads the file at Path. It is nil if the file belongs to other processes.
	Registry       *Registry
	Path, StateDir string
	// Live is an uncached client. Namespaces are those of the managed proxies, or empty for all.
	Live       client.Reader
	Namespaces []string
	// Disabled is set if the installation manages no proxies.
	Disabled bool
}

// Add checks a provider, and only then adds it to the file.
func (m *FileManager) Add(ctx context.Context, spec api.ProviderSpec) (change api.Change, err error) {
	if m.Disabled {
		return change, errDisabled
	}
	// A new name never replaces a credential that an entry from an editor still uses.
	credentialFile := filepath.Join(m.StateDir, credentialsDir, spec.Name+"-"+strings.ToLower(rand.Text()[:8]))
	stateDir := filepath.Join(m.StateDir, ownDir, spec.Name)
	if m.Registry == nil {
		credentialFile = "/mnt/" + spec.Name + "/credential"
	}
	if spec.ReplaceCredential {
		return m.replaceCredential(ctx, spec, credentialFile)
	}
	entry, credential, err := entryOf(spec, credentialFile, stateDir)
	if err != nil {
		return change, err
	}
	if m.Registry == nil {
		return change, chartValues(spec, entry, credential != "")
	}
	var candidate []byte

	add := func(l *settingstore.EntryList) error {
		if l.Index(func(name string) bool { return name == spec.Name }) >= 0 {
			return settingstore.ConflictError("entry_exists", "provider %s exists: choose another name, change it with `fairlead provider set`, or replace its credential (--replace-credential)", spec.Name)
		}
		l.Add(entry)
		candidate = l.Text()
		return nil
	}
	if err := m.file().Edit(true, add); err != nil {
		return change, err
	}
	_, missing := os.Stat(stateDir)
	defer func() {
		if err == nil {
			return
		}
		_ = os.Remove(credentialFile) // it may not exist
		// The check of own addresses creates their directory, and a copy of its identity.
		if errors.Is(missing, os.ErrNotExist) && m.Registry.Type(spec.Name) == "" {
			_ = errors.Join(os.RemoveAll(stateDir), os.Remove(stateDir+".identity"))
		}
	}()
	if err := store(credentialFile, credential); err != nil {
		return change, err
	}
	// The check can be slow, so the file is not locked meanwhile.
	if change, err = m.check(ctx, candidate, spec); err != nil {
		return change, err
	}
	if err := m.file().Edit(false, add); err != nil {
		return change, err
	}
	m.Registry.Reload()
	return change, nil
}

func store(file, credential string) error {
	if credential == "" {
		return nil
	}

	if err := cmp.Or(os.MkdirAll(filepath.Dir(file), 0o700), fileutil.WriteAtomic(file, []byte(credential), 0o600)); err != nil {
		return settingstore.ConflictError("unusable_file", "store the credential: %v", err)
	}
	return nil
}

// check runs the provider's own check. Its first status is the verdict, and the others are warnings.
func (m *FileManager) check(ctx context.Context, candidate []byte, spec api.ProviderSpec) (change api.Change, err error) {
	providers, err := m.Registry.Preview(candidate)
	if err != nil {
		return change, settingstore.InvalidError("%v", err)
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	for i, status := range providers[spec.Name].Check(ctx) {
		problem := status.Reason + ": " + status.Message
		if secret := strings.TrimSpace(spec.Credential); secret != "" { // a cloud's error may quote the request
			problem = strings.ReplaceAll(problem, secret, "…")
		}
		switch {
		case status.Ready:
		case i == 0:
			return change, settingstore.FieldError(fieldOfReason[status.Reason], "provider %s failed its check, and nothing was changed: %s", spec.Name, problem)
		default:
			change.Warnings = append(change.Warnings, problem)
		}
	}
	change.Message = "added provider " + spec.Name + ", which passed its check"
	return change, nil
}

// Remove removes a provider that has no instances, and the credential that Add stored for it.
func (m *FileManager) Remove(ctx context.Context, name string, dryRun bool) (change api.Change, err error) {
	if m.Disabled {
		return change, errDisabled
	}
	if change.Warnings, err = m.checkUnused(ctx, name); err != nil {
		return change, err
	}
	if m.Registry == nil {
		return change, settingstore.ChartOwnedError("remove "+name+" from providers", "")
	}
	var credentialFile string
	err = m.file().Edit(dryRun, func(l *settingstore.EntryList) error {
		i := l.Index(func(other string) bool { return other == name })
		if i < 0 {
			return errUnknown
		}
		credentialFile = credentialFileOf(l.Entries()[i])
		l.Remove(i)
		credentialFile = m.disposable(credentialFile, l)
		return nil
	})

	change.Message = settingstore.RemovedVerb(dryRun) + " provider " + name
	if credentialFile != "" {
		change.Message += " and its credential " + credentialFile
	}
	if err != nil || dryRun {
		return change, err
	}
	m.Registry.Reload()
	if err := os.Remove(credentialFile); err != nil && !errors.Is(err, os.ErrNotExist) {
		change.Warnings = append(change.Warnings, fmt.Sprintf("delete the credential yourself: %v", err))
	}
	return change, nil
}

// disposable returns a credential's file, or "" if the file is the user's own or an entry still has it.
func (m *FileManager) disposable(file string, l *settingstore.EntryList) string {
	if filepath.Dir(file) != filepath.Join(m.StateDir, credentialsDir) || bytes.Contains(l.Text(), []byte(file)) {
		return ""
	}
	return file
}

func credentialFileOf(entry *yaml.Node) string {
	settings := settingstore.YAMLField(entry, settingstore.YAMLField(entry, "type").Value)
	if file := cmp.Or(settingstore.YAMLField(settings, "tokenFile"), settingstore.YAMLField(settings, "credentialsFile")); file != nil {
		return file.Value
	}
	return ""
}

func (m *FileManager) file() settingstore.EntryFile {
	return settingstore.EntryFile{Path: m.Path, List: "providers", Key: "name", Validate: func(data []byte) error {
		_, err := m.Registry.Preview(data)
		return err
	}}
}

func chartValues(spec api.ProviderSpec, entry *yaml.Node, hasCredential bool) error {
	if spec.Type == api.ProviderOwn {
		return settingstore.InvalidError("own addresses require `fairlead server`, because their proxies listen on loopback")
	}
	remedy := []string{"add this entry to providers"}

	values := "providers:\n  - " + settingstore.YAMLBlock(entry, 4) + "\n"
	if hasCredential {
		remedy = slices.Insert(remedy, 0, "put the credential file into the key credential of a Secret named "+spec.Name)
		values += fmt.Sprintf("worker:\n  volumes: [{name: %[1]q, secret: {secretName: %[1]q}}]\n  volumeMounts: [{name: %[1]q, mountPath: /mnt/%[1]s}]\n", spec.Name)
	}

	return settingstore.ChartOwnedError(strings.Join(remedy, ", and "), values)
}
