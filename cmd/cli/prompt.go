package cli

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"example.com/fairlead/cmd/contexts"
)

// This file asks the user of a command to confirm a change.

// Confirm is like Continue, but fails at once unless the input is a terminal. The command must have the flag --yes.
func Confirm(cmd *cobra.Command) error {
	if !isTerminal(cmd.InOrStdin()) {
		return errors.New("cannot prompt for confirmation; pass --yes")
	}
	return Continue(cmd)
}

// Attended reports whether a person can see and answer a prompt. A script that redirects the input or output is not attended.
func Attended(cmd *cobra.Command) bool {
	out, _ := cmd.OutOrStdout().(io.Reader)

	return isTerminal(cmd.InOrStdin()) && isTerminal(out)
}

// Continue prompts for confirmation, and returns an error unless the answer is yes. It names the command's context, if any.
func Continue(cmd *cobra.Command) error {
	if name := contexts.Named(cmd.Flags()); name != "" {
		return Ask(cmd, "Continue on "+name+"?")
	}

	return Ask(cmd, "Continue?")
}

// Ask prints a question, and returns an error unless the answer is yes.
func Ask(cmd *cobra.Command, question string) error {
	answer, err := Answer(cmd, question+" [y/N]")
	if err == nil && answer != "y" && answer != "yes" {
		return errors.New("canceled")
	}

	return err
}

// Answer prints a question, and returns the answer in lower case.
func Answer(cmd *cobra.Command, question string) (string, error) {
	if _, err := fmt.Fprint(cmd.OutOrStdout(), question, " "); err != nil {
		return "", err
	}
	answers := make(chan string, 1)
	go func() { // the read cannot be cancelled; it ends with the process
		text, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n')
		answers <- strings.ToLower(strings.TrimSpace(text))
	}()
	select {
	case <-cmd.Context().Done():
		return "", cmd.Context().Err()
	case answer := <-answers:
		return answer, nil
	}
}

func isTerminal(stream io.Reader) bool {
	f, ok := stream.(*os.File)

	return ok && term.IsTerminal(int(f.Fd())) // #nosec G115 -- a file descriptor fits an int
}
