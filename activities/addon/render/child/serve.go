package child

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log"
	"runtime/debug"

	"example.com/fairlead/activities/addon/manifest"
	"example.com/fairlead/activities/addon/render"
	"example.com/fairlead/internal/addons/isolate"
)

// Serve handles the requests that the parent process's Renderer sends. It returns when its input is closed, even
// during a render. Run it only in a dedicated process, because it changes global state: it limits the stack size
// and disables the standard logger, to which Helm writes chart values.
func Serve(in io.Reader, out io.Writer) error {
	debug.SetMaxStack(isolate.MaxStack)
	log.SetOutput(io.Discard)
	buffered := bufio.NewReader(in)
	s := &server{out: out, answers: make(chan *answer, 1)}
	for {
		m, err := receive(buffered)
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case m.Request != nil:
			// Render in the background, so that a looping template cannot delay the detection of EOF.
			go s.serve(*m.Request, m.Body)
		case m.Answer != nil:
			s.answers <- m.Answer
		}
	}
}

type server struct {
	out     io.Writer
	answers chan *answer
}

// serve renders a chart and sends the reply. If the reply is too large, it sends an error instead. It ignores
// write errors: they mean that the parent has exited, so the loop in Serve will read EOF and return.
func (s *server) serve(r request, archive []byte) {
	set, asked, err := s.render(r, archive)
	out := message{Reply: &reply{Asked: asked}, Body: set}
	if err != nil {
		out.Reply.Error, out.Reply.Class = err.Error(), classOf(err)
	}
	if err := send(s.out, out); errors.Is(err, errTooLong) {
		out.Body, out.Reply.Error = nil, "the rendered chart is too large: "+err.Error()
		_ = send(s.out, out)
	}
}

func (s *server) render(r request, archive []byte) ([]byte, []render.Question, error) {
	source, err := render.Archive(archive)
	if err != nil {
		return nil, nil, err
	}
	req := render.Request{
		Release: r.Release, Namespace: r.Namespace, Values: r.Values, OwnAPIs: r.OwnAPIs, Secrets: r.Secrets, AllHooks: r.AllHooks,
		Revision: r.Revision, Upgrade: r.Upgrade, SkipSchemaValidation: r.SkipSchemaValidation, HelmVersion: r.HelmVersion, Helm3Values: r.Helm3Values,
		Capabilities: render.Capabilities{KubeVersion: r.KubeVersion, APIVersions: r.APIVersions},
		Hash:         func([]byte) string { return "" }, // the parent holds the hash key and computes the digests
	}
	if r.Lookup {
		req.Lookup = s.lookup
	}
	result, err := render.Chart(context.Background(), source, req)
	if err != nil {
		return nil, nil, err
	}
	set, err := result.Set()
	if err != nil {
		return nil, nil, err
	}
	encoded, err := manifest.Encode(set)
	if err != nil {
		return nil, nil, err
	}
	asked := make([]render.Question, 0, len(result.Answers))
	for _, a := range result.Answers {
		asked = append(asked, a.Question)
	}
	return encoded, asked, nil
}

// lookup forwards a template's lookup to the parent.
func (s *server) lookup(_ context.Context, q render.Question) (map[string]any, error) {
	if err := send(s.out, message{Question: &q}); err != nil {
		return nil, err
	}
	a := <-s.answers
	if a.Error != "" {
		return nil, errors.New(a.Error)
	}
	return a.Object, nil
}
