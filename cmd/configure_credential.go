package cmd

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// maxCredential is far above the size of any key, and below the API's limit on a body.
const maxCredential = 32 << 10

// readCredential reads `what` from a file. If file is "" or "-", it prompts on a terminal, or reads standard input.
func readCredential(cmd *cobra.Command, file, what string) (string, error) {
	in := cmd.InOrStdin()
	if file != "" && file != "-" {
		f, err := os.Open(filepath.Clean(file))
		if problem, ok := errors.AsType[*fs.PathError](err); ok {
			// The name is omitted, because it may be the credential itself.
			return "", fmt.Errorf("open the file with %s: %s", what, problem.Err.Error())
		}
		defer func() { _ = f.Close() }()
		in = f
	}
	// PowerShell writes UTF-16, and Notepad a byte order mark.
	read := func() ([]byte, error) {
		return io.ReadAll(io.LimitReader(transform.NewReader(in, unicode.BOMOverride(transform.Nop)), maxCredential+1))
	}
	if f, ok := in.(*os.File); ok {
		fd := int(f.Fd()) // #nosec G115 -- a descriptor is small
		if state, err := term.GetState(fd); err == nil {
			cmd.PrintErrf("Paste %s (it is not shown): ", what)
			defer cmd.PrintErrln()
			defer func() { _ = term.Restore(fd, state) }() // after Ctrl-C, the echo would stay off
			read = func() ([]byte, error) { return term.ReadPassword(fd) }
		}
	}
	var data []byte
	done := make(chan error, 1)
	go func() { // the read cannot be canceled; it ends with the process
		var err error
		data, err = read()
		done <- err
	}()
	select {
	case <-cmd.Context().Done():
		return "", cmd.Context().Err()
	case err := <-done:
		if err != nil {
			return "", fmt.Errorf("read %s: %w", what, err)
		}
	}
	credential := strings.TrimSpace(string(data))
	if credential == "" || len(data) > maxCredential {
		return "", fmt.Errorf("%s is empty or too long; give it at the prompt, in a file or on standard input", what)
	}
	return credential, nil
}

func isTerminal(cmd *cobra.Command) bool {
	f, ok := cmd.InOrStdin().(*os.File)
	return ok && term.IsTerminal(int(f.Fd())) // #nosec G115 -- a descriptor is small
}
