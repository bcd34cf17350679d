// Command serve runs the EC2 stand-in beside a Fairlead process, and prints how to use it.
// It needs moto_server on PATH, from conda-forge's moto, flask and flask-cors.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"example.com/fairlead/deploy/local/fakes/ec2"
)

const usage = `# Add this to the providers file. The key is %[3]s, or %[4]s for another account; the secret is %[5]s.
providers:
  - name: aws
    type: ec2
    ec2: {region: eu-west-1, endpoint: "%[1]s", credentialsFile: "%[2]s"}
# curl %[1]s/instances    (also /resources and /counts)
# curl -d '' '%[1]s/interrupt?id=i-0123&notice=2m'
# curl -d 'Action=StopInstances&InstanceId.1=i-0123' %[1]s/admin
# curl -d '[{"action": "RunInstances", "zone": "eu-west-1a", "code": "InsufficientInstanceCapacity"}]' %[1]s/faults
#   A rule may also have "times": 1, "loseReply": true, "hide": "2m", "delay": "20s" or "fail": "Client.VolumeLimitExceeded".
#   The code UnauthorizedOperation denies a permission. [] removes all rules.
`

func main() {
	port := flag.String("port", "8095", "port on 127.0.0.1")
	dir := flag.String("dir", ".", "existing directory for the credentials file and moto's log")
	options := ec2.Options{Throttle: true}
	flag.DurationVar(&options.Boot, "boot", 2*time.Second, "how long an instance is pending")
	flag.DurationVar(&options.Shutdown, "shutdown", 2*time.Second, "how long an instance is shutting down")
	flag.Parse()
	if err := run(net.JoinHostPort("127.0.0.1", *port), *dir, options); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(address, dir string, options ec2.Options) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		return err
	}
	moto, err := ec2.StartMoto(ctx, dir)
	if err != nil {
		return err
	}
	defer moto.Close()
	front, err := moto.Start(dir, options)
	if err != nil {
		return err
	}
	defer front.Close()
	server := &http.Server{Handler: routes(front), ReadHeaderTimeout: time.Minute}
	context.AfterFunc(ctx, func() { _ = server.Close() })
	_, _ = fmt.Fprintf(os.Stdout, usage, "http://"+listener.Addr().String(), front.CredentialsFile, ec2.KeyID, ec2.OtherKeyID, ec2.SecretKey)
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

func routes(front *ec2.Front) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("POST /{$}", front)
	mux.HandleFunc("GET /instances", func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(front.Instances()) })
	mux.HandleFunc("GET /resources", func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(front.Resources()) })
	mux.HandleFunc("GET /counts", func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(front.Counts()) })
	mux.HandleFunc("POST /faults", func(w http.ResponseWriter, r *http.Request) {
		var rules []ec2.Rule
		decoder := json.NewDecoder(r.Body)
		decoder.DisallowUnknownFields()
		if err := decoder.Decode(&rules); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		front.Inject(rules...)
	})
	mux.HandleFunc("POST /interrupt", func(w http.ResponseWriter, r *http.Request) {
		notice, err := time.ParseDuration(r.URL.Query().Get("notice"))
		if err != nil || !front.Interrupt(r.URL.Query().Get("id"), notice) {
			http.Error(w, "id must be a running Spot Instance, and notice a duration", http.StatusBadRequest)
		}
	})
	mux.HandleFunc("POST /admin", func(w http.ResponseWriter, r *http.Request) {
		r.Body = http.MaxBytesReader(w, r.Body, 1<<20)
		action := r.PostFormValue("Action")
		var parameters []string
		for name := range r.PostForm {
			parameters = append(parameters, name, r.PostForm.Get(name))
		}
		body, err := front.Do(action, parameters...)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		w.Header().Set("Content-Type", "text/xml")
		_, _ = fmt.Fprintln(w, body) // #nosec G705 -- XML for a test client
	})
	return mux
}
