package server

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"sigs.k8s.io/yaml"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/status/attention"
)

// lostSuffix names the copy that setAsideLostTokens writes.
const lostSuffix = ".lost"

var (
	yamlComment = regexp.MustCompile(`(?m)#.*$`)
	// settingVariable matches the environment variables that hold or select credentials.
	settingVariable = regexp.MustCompile(`^(AWS_\w+|GOOGLE_\w+|HCLOUD_\w+|DISCOVERY_TOKEN)=`)
)

// prepareConfiguration runs when the state directory is locked, and before a start has written to it.
//
// A bad edit may have been meant to withdraw access, so a start is stricter than a reload with these files:
//
//   - With an invalid tokens.yaml, the operator token works, and so does each earlier token whose sha256 is still in
//     the file, outside a comment. If operator.token was deleted too, the start is refused.
//   - With a missing or empty one, only the operator token works. The others are saved as tokens.yaml.lost, and status
//     --check fails until that file is renamed or deleted.
//   - With an invalid --gateway-clients, every client needs a login.
func (o *serverOptions) prepareConfiguration() error {
	lastValid := filepath.Join(o.StateDir, fileutil.StoreDir)
	// A file that a later start creates, such as a new operator token, replaces a revoked one.
	if !exists(filepath.Join(lastValid, "tokens.yaml")) && !exists(filepath.Join(o.StateDir, "tokens.yaml")) {
		o.generated = slices.DeleteFunc([]string{"operator.token", "tokens.yaml", "targets.yaml", "providers.yaml", "gateway-ca.crt", "gateway-ca.key"},
			func(name string) bool { return exists(filepath.Join(o.StateDir, name)) })
	}

	receivers, err := os.ReadFile(filepath.Join(o.StateDir, cli.ReceiversFile))
	if names := strings.TrimSpace(string(receivers)); err == nil && names != "" && !o.flags.Changed("notify") {
		if err := o.flags.Set("notify", names); err != nil {
			return fmt.Errorf("read %s in %s: %w", cli.ReceiversFile, o.StateDir, err)
		}
	}
	return os.MkdirAll(lastValid, 0o700)
}

// recordGenerated writes cli.GeneratedFile after the first start.
func (o *serverOptions) recordGenerated() error {
	if len(o.generated) == 0 {
		return nil
	}
	times := map[string]time.Time{}
	for _, name := range o.generated {
		if info, err := os.Stat(filepath.Join(o.StateDir, name)); err == nil {
			times[name] = info.ModTime()
		}
	}
	data, err := json.Marshal(times)
	if err != nil {
		return err
	}

	return fileutil.WriteAtomic(filepath.Join(o.StateDir, cli.GeneratedFile), data, 0o600)
}

// settings returns the fields Settings and Files of cli.LocalServer.
func (o *serverOptions) settings() (settings, files []string) {
	o.flags.Visit(func(f *pflag.Flag) {
		value := f.Value.String()
		if list, ok := f.Value.(pflag.SliceValue); ok {
			value = strings.Join(list.GetSlice(), ",")
		}
		if f.Name != "state-dir" {
			settings = append(settings, "--"+f.Name+"="+value)
		}
		if kind, _ := pflag.UnquoteUsage(f); kind == "file" && value != "" && f.Name != "access-log" {
			files = append(files, Absolute(value))
		}
	})
	for _, variable := range os.Environ() {
		if match := settingVariable.FindStringSubmatch(variable); match != nil {
			settings = append(settings, "$"+match[1])
		}
	}
	return settings, files
}

// fileStates describes the configuration files for `fairlead status`, except those that the API reports itself.
func (o *serverOptions) fileStates() (states []client.Component) {
	results := o.lastValid.Check()
	for _, kind := range slices.Sorted(maps.Keys(results)) {
		name := strings.ToLower(strings.ReplaceAll(strings.TrimSuffix(kind, " file"), " ", "-")) + "-file"
		state := client.Component{Name: name, State: client.ComponentUp}
		if err := results[kind]; err != nil {
			state.State, state.Message = client.ComponentDown, "the file is not in effect: "+err.Error()
		}

		if name != attention.TokensFile && name != attention.TargetsFile {
			states = append(states, state)
		}
	}
	if lost := filepath.Join(o.StateDir, "tokens.yaml"+lostSuffix); exists(lost) {
		states = append(states, client.Component{
			Name: "lost-tokens", State: client.ComponentDown,
			Message: "tokens.yaml was missing or empty at a start, so its tokens no longer work; rename " + lost + " to tokens.yaml, or delete it",
		})
	}
	return states
}

// setAsideLostTokens copies the last valid version of a tokens file that is missing or empty, before the start replaces
// both. The copy does not take effect, because the file may have been emptied to revoke its tokens.
func setAsideLostTokens(tokensFile, lastValid string) error {
	current, err := os.ReadFile(filepath.Clean(tokensFile))
	if len(bytes.TrimSpace(current)) > 0 || err != nil && !errors.Is(err, fs.ErrNotExist) || !exists(lastValid) || exists(tokensFile+lostSuffix) {
		return nil
	}
	saved, err := os.ReadFile(filepath.Clean(lastValid))
	if err != nil {
		return fmt.Errorf("read the last valid tokens: %w", err)
	}

	return fileutil.WriteAtomic(tokensFile+lostSuffix, saved, 0o600)
}

// salvageTokens prepares the last valid version of a tokens file for a start with an invalid one. The invalid edit
// may have been meant to revoke a token, so it removes each token whose hash the file no longer has outside a comment.
func salvageTokens(tokensFile, lastValid, operatorFile string) error {
	var saved struct {
		Tokens []map[string]json.RawMessage `json:"tokens"`
	}
	data, err := os.ReadFile(filepath.Clean(lastValid))
	operator, operatorErr := os.ReadFile(filepath.Clean(operatorFile))
	if err := errors.Join(err, operatorErr, yaml.Unmarshal(data, &saved)); err != nil {
		return fmt.Errorf("no earlier version can be used: %w", err)
	}
	// Fixing the file would otherwise bring the previous operator token back.
	operatorHash := fmt.Sprintf("%x", sha256.Sum256([]byte(strings.TrimSpace(string(operator)))))
	if !strings.Contains(strings.ToLower(yamlComment.ReplaceAllString(string(data), "")), operatorHash) {
		return errors.New("fix the file, so that the new operator token can replace the previous one")
	}
	current, _ := os.ReadFile(filepath.Clean(tokensFile)) // an unreadable file lists no token
	listed := operatorHash + " " + strings.ToLower(yamlComment.ReplaceAllString(string(current), ""))
	saved.Tokens = slices.DeleteFunc(saved.Tokens, func(token map[string]json.RawMessage) bool {
		hash := strings.ToLower(strings.Trim(string(token["sha256"]), `"`))
		return hash == "" || !strings.Contains(listed, hash)
	})
	if data, err = yaml.Marshal(saved); err != nil {
		return err
	}

	return fileutil.WriteAtomic(lastValid, data, 0o600)
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}
