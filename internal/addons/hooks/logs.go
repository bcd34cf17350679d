package hooks

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	typed "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/utils/ptr"
)

const (
	// maxOutput bounds the log bytes stored per container, and maxOutputs those stored per hook.
	maxOutput, maxOutputs = 4 << 10, 16 << 10
	// maxRead bounds the bytes read from the end of a container's log. When the start of a log is cut off, the cut
	// may split a secret, and masking would not recognize the remaining half. The first maxSecret bytes after the
	// cut are therefore dropped too.
	maxRead, maxSecret = 64 << 10, 8 << 10
	// maxLines bounds the lines requested per container. Like maxRead, it can cut off the start of a log.
	maxLines = 16 << 10
)

// PodLogs reads logs from the API server.
func PodLogs(c typed.PodsGetter) Logs {
	return func(ctx context.Context, namespace, pod, container string, last int64) (string, error) {
		stream, err := c.Pods(namespace).GetLogs(pod, &corev1.PodLogOptions{Container: container, TailLines: ptr.To[int64](maxLines)}).Stream(ctx)
		if err != nil {
			return "", err
		}
		defer func() { _ = stream.Close() }()
		return tail(stream, last)
	}
}

// tail returns the end of r. last is the maximum number of bytes.
func tail(r io.Reader, last int64) (string, error) {
	buf, block := []byte{}, make([]byte, 32<<10)
	for {
		n, err := r.Read(block)
		if buf = append(buf, block[:n]...); int64(len(buf)) > last {
			buf = buf[int64(len(buf))-last:]
		}
		switch {
		case err == io.EOF:
			return strings.ToValidUTF8(string(buf), "�"), nil
		case err != nil:
			return "", err
		}
	}
}

// output returns the logs of the pods of hook object o, newest pod first. A read error is written into the
// returned text, so that it does not fail the hook.
func (r *Runner) output(ctx context.Context, o *unstructured.Unstructured) string {
	pods, err := r.pods(ctx, o)
	if err != nil {
		return fmt.Sprintf("(cannot list pods: %v)", err)
	}
	slices.SortFunc(pods, func(a, b corev1.Pod) int { return b.CreationTimestamp.Compare(a.CreationTimestamp.Time) })
	var b strings.Builder
	for _, pod := range pods {
		for _, c := range pod.Spec.Containers {
			if b.Len() >= maxOutputs-maxOutput {
				b.WriteString("(and more)\n")
				return b.String()
			}
			fmt.Fprintf(&b, "== pod %s, container %s:\n%s\n", pod.Name, c.Name, r.containerLog(ctx, pod, c.Name))
		}
	}
	return b.String()
}

// containerLog returns the redacted end of a container's log.
func (r *Runner) containerLog(ctx context.Context, pod corev1.Pod, container string) string {
	raw, err := r.Logs(ctx, pod.Namespace, pod.Name, container, maxRead)
	if err != nil {
		return r.Mask(fmt.Sprintf("(cannot read logs: %v)", err))
	}
	text := r.Mask(raw)
	if len(raw) >= maxRead || strings.Count(raw, "\n") >= maxLines {
		text = text[min(maxSecret, len(text)):]
	}
	text = text[max(len(text)-maxOutput, 0):]
	return strings.TrimRight(strings.ToValidUTF8(text, "�"), "\n")
}
