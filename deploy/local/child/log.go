package child

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
)

const (
	tailBytes = 16 << 10
	tailLines = 8
	// maxLogBytes is the size at which a running child's log is rotated.
	maxLogBytes = 8 << 20
)

// ExitError reports the unexpected exit of a child.
type ExitError struct {
	// Name of the child.
	Name string
	// LogFile is the path of the child's complete output.
	LogFile string
	// Cause is the error from waiting for the process; nil means exit status 0.
	Cause error
	// Tail holds the last lines of the log, formatted for reading.
	Tail []string
}

// Error returns the child's name, exit status, log file and last log lines.
func (e *ExitError) Error() string {
	how := e.status()
	if len(e.Tail) == 0 {
		return fmt.Sprintf("%s exited unexpectedly (%s) with no output (log %s)", e.Name, how, e.LogFile)
	}
	return fmt.Sprintf("%s exited unexpectedly (%s); last lines of %s:\n  %s",
		e.Name, how, e.LogFile, strings.Join(e.Tail, "\n  "))
}

func (e *ExitError) status() string {
	if e.Cause == nil {
		return "exit status 0"
	}
	return e.Cause.Error()
}

// Unwrap returns Cause.
func (e *ExitError) Unwrap() error { return e.Cause }

// openLog creates a log file, after renaming the previous run's to path.1.
func openLog(path string) (*os.File, error) {
	if err := os.Rename(path, path+".1"); err != nil && !os.IsNotExist(err) {
		return nil, fmt.Errorf("rotate log: %w", err)
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND|os.O_TRUNC, 0o600) // #nosec G304 -- a path of the state directory
	if err != nil {
		return nil, fmt.Errorf("open log: %w", err)
	}
	return f, nil
}

// trimLog moves the end of a log that has reached maxLogBytes to path.1. It copies and truncates, because the child
// has the file open for appending. Errors are ignored: on a full disk, truncating matters more than the copy.
func trimLog(path string) {
	if info, err := os.Stat(path); err != nil || info.Size() < maxLogBytes {
		return
	}
	end := readEnd(path, maxLogBytes)
	_ = os.Truncate(path, 0)
	_ = os.WriteFile(path+".1", end, 0o600)
}

// readEnd returns the whole lines within the last limit bytes of a log, or nil if the log cannot be read.
func readEnd(path string, limit int64) []byte {
	f, err := os.Open(path) // #nosec G304 -- a path of the state directory
	if err != nil {
		return nil
	}
	defer func() { _ = f.Close() }()
	start, err := f.Seek(-limit, io.SeekEnd) // fails for a shorter file, which is then read from its start
	cut := err == nil && start > 0
	data, err := io.ReadAll(f)
	if err != nil {
		return nil
	}
	if _, rest, ok := bytes.Cut(data, []byte("\n")); cut && ok && len(rest) > 0 {
		return rest // the first line is truncated
	}
	return data
}

// tail returns the last lines of a log, or nil if the log cannot be read.
func tail(path string) []string {
	text := strings.TrimSpace(string(readEnd(path, tailBytes)))
	if text == "" {
		return nil
	}
	lines := strings.Split(text, "\n")
	lines = lines[max(0, len(lines)-tailLines):]
	for i, line := range lines {
		lines[i] = formatLogLine(line)
	}
	return lines
}

// formatLogLine reduces a JSON log line to its level, message and error. It returns other lines unchanged.
func formatLogLine(line string) string {
	var entry struct {
		Level, Msg string
		Error      any
	}
	if err := json.Unmarshal([]byte(line), &entry); err != nil || entry.Msg == "" {
		return line
	}
	text := entry.Msg
	if entry.Level != "" {
		text = strings.ToLower(entry.Level) + ": " + text
	}
	if entry.Error != nil {
		text += fmt.Sprintf(": %v", entry.Error)
	}
	return text
}
