package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	enumspb "go.temporal.io/api/enums/v1"
	historypb "go.temporal.io/api/history/v1"
	"sigs.k8s.io/yaml"

	"example.com/fairlead/temporal/wire"
)

// lastEvents is the number of history events in a report.
const lastEvents = 40

// report prints the totals and the details of the first violations.
func (r *run) report(ctx context.Context, scripts []script) {
	r.progress.printf("%s", r.progress.line(r))
	_, _ = fmt.Fprintln(r.out, r.progress.summary(r.observer))
	_, _ = fmt.Fprintln(r.out, r.hits.String())
	r.mu.Lock()
	violations := r.violations
	r.mu.Unlock()
	const most = 3 // one violation often causes others
	for _, v := range violations[:min(len(violations), most)] {
		_, _ = fmt.Fprintf(r.out, "\nVIOLATION, seed %d: %s\n", r.seed, v)
		if s, ok := r.observer.find(v.uid); ok {
			r.reportSubject(ctx, s, scripts)
		}
	}
}

func (r *run) reportSubject(ctx context.Context, s subject, scripts []script) {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	_, _ = fmt.Fprintf(r.out, "Proxy %s, UID %s, script %s\n", s.ref, s.ref.UID, s.scriptID)
	lifecycle, _, _ := strings.Cut(s.scriptID, ".")
	if n, err := strconv.Atoi(lifecycle); err == nil && n > 0 && n <= len(scripts) {
		_, _ = fmt.Fprintf(r.out, "--- script\n%s", scripts[n-1])
	}
	if status, err := yaml.Marshal(s.latest.Status); err == nil {
		_, _ = fmt.Fprintf(r.out, "--- status, as last seen\n%s", status)
	}
	_, _ = fmt.Fprintf(r.out, "--- observations, in seconds since the start\n%s\n--- last events of its workflow\n", strings.Join(s.log, "\n"))

	for _, line := range r.lastEvents(ctx, wire.ProxyID(s.ref)) {
		_, _ = fmt.Fprintln(r.out, line)
	}

	if id := s.latest.Status.Operation; id != "" {
		_, _ = fmt.Fprintf(r.out, "--- last events of %s\n%s\n", id, strings.Join(r.lastEvents(ctx, id), "\n"))
	}
}

// lastEvents returns the final events of the workflow's newest run.
func (r *run) lastEvents(ctx context.Context, id string) (lines []string) {
	events := r.temporal.GetWorkflowHistory(ctx, id, "", false, enumspb.HISTORY_EVENT_FILTER_TYPE_ALL_EVENT)
	for events.HasNext() {
		e, err := events.Next()
		if err != nil {
			return append(lines, err.Error())
		}
		if !strings.HasPrefix(e.GetEventType().String(), "WorkflowTask") { // these add no information
			lines = append(lines, eventLine(e))
		}
	}
	return lines[max(0, len(lines)-lastEvents):]
}

// eventLine formats an event and its raw payloads as one truncated line.
func eventLine(e *historypb.HistoryEvent) string {
	const most = 800
	line := e.String()
	return line[:min(len(line), most)]
}

// killProxies kills the remaining proxy processes. After a successful run, these belong only to Proxies that were
// deleted with the skip-cleanup annotation, which leaves their instances running. After a violation, any proxy
// process may still be running.
func (r *run) killProxies() {
	all, err := readProcesses(r.role.Owner)
	if err != nil {
		r.progress.printf("cannot stop the proxies: %v", err)
	}
	for _, p := range all {
		_ = syscall.Kill(p.pid, syscall.SIGKILL) // it may have exited already
	}
}

// searchLogs looks for secrets in the components' logs.
func (r *run) searchLogs() error {
	logs, err := filepath.Glob(filepath.Join(r.dir, "*.log"))
	if err != nil {
		return fmt.Errorf("list the logs: %w", err)
	}
	for _, path := range logs {
		data, err := os.ReadFile(path) // #nosec G304 -- a file of this run
		if err != nil {
			return fmt.Errorf("search the logs: %w", err)
		}
		for _, s := range r.secrets {
			if bytes.Contains(data, s) {
				v := &violation{broken, "", "a secret appears in " + filepath.Base(path)}
				r.fail(v)
				return v
			}
		}
	}
	return nil
}
