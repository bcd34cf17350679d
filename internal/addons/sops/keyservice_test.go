//go:build verify

package sops_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/emptypb"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/sops"
	"example.com/fairlead/internal/addons/sops/sopstest"
	"example.com/fairlead/internal/pkg/fetch"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func serviceAt(t *testing.T, address string) sops.Keys {
	t.Helper()
	client, err := sops.NewServiceClient(address)
	must(t, err)
	return sops.Keys{sops.Service(t.Context(), client)}
}

func wantPlaintext(t *testing.T, keys sops.Keys, name, encrypted, want string) {
	t.Helper()
	if got, err := keys.Decrypt(name, []byte(encrypted)); err != nil || string(got.Data) != want {
		t.Errorf("%s: got %q, %v; want %q", name, got.Data, err, want)
	}
}

func wantFailure(t *testing.T, keys sops.Keys, encrypted, want string) {
	t.Helper()
	if _, err := keys.Decrypt("a.yaml", []byte(encrypted)); !errors.Is(err, fetch.ErrTemporary) || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want a temporary error with %q", err, want)
	}
}

var formats = map[string]string{"a.yaml": "password: " + canary + "\n", "a.env": "PASSWORD=" + canary + "\n", "a.ini": "[db]\npassword = " + canary + "\n", "a.bin": canary}

// The service reads an exported keyring without gpg, as docs/addons/sops-key-service.md describes.
func TestKeyServiceDecryptsWithPGP(t *testing.T) {
	home, mounted := sopstest.ShortDir(t), t.TempDir()
	gnupg := func(program string, args ...string) []byte {
		out, err := exec.Command(localtest.Program(t, program), append([]string{"--homedir", home}, args...)...).Output()
		must(t, err)
		return out
	}
	defer gnupg("gpgconf", "--kill", "gpg-agent")
	gnupg("gpg", "--batch", "--passphrase", "", "--quick-generate-key", "test@example.com", "future-default", "default", "never")
	fingerprint := regexp.MustCompile(`[0-9A-F]{40}`).FindString(string(gnupg("gpg", "--with-colons", "--fingerprint")))
	must(t, os.WriteFile(filepath.Join(mounted, "pubring.gpg"), gnupg("gpg", "--export"), 0o600))
	encrypted := map[string]string{}
	for name, text := range formats {
		encrypted[name] = sopstest.Run(t, name, text, "GNUPGHOME="+mounted, "encrypt", "--pgp", fingerprint)
	}
	must(t, os.Remove(filepath.Join(mounted, "pubring.gpg")))
	address := sopstest.StartService(t, "GNUPGHOME="+mounted)
	wantFailure(t, serviceAt(t, address), encrypted["a.yaml"], "cannot decrypt with PGP key "+fingerprint+": could not decrypt data key")
	wantFailure(t, serviceAt(t, address+"-missing"), encrypted["a.yaml"], "is unavailable")

	must(t, os.WriteFile(filepath.Join(mounted, "secring.gpg"), gnupg("gpg", "--export-secret-keys"), 0o600))
	for name, text := range formats {
		wantPlaintext(t, serviceAt(t, address), name, encrypted[name], text)
	}
}

func TestKeyGroupsNeedTheirThreshold(t *testing.T) {
	local, remote, lost := sopstest.NewKey(t), sopstest.NewKey(t), sopstest.NewKey(t)
	config := filepath.Join(t.TempDir(), "config.yaml")
	rules := "creation_rules: [{shamir_threshold: 2, key_groups: [{age: [%s]}, {age: [%s, %[1]s]}, {age: [%[3]s]}]}]"
	must(t, os.WriteFile(config, fmt.Appendf(nil, rules, lost.Recipient, remote.Recipient, local.Recipient), 0o600))
	service := serviceAt(t, sopstest.StartService(t, "SOPS_AGE_KEY="+remote.Identity))
	onOneLine, err := sops.ParseKeys([]byte("# " + lost.Identity + "\n" + remote.Identity + " " + local.Identity))
	must(t, err)
	for name, text := range formats {
		encrypted := sopstest.Run(t, name, text, "SOPS_CONFIG="+config, "encrypt")
		wantPlaintext(t, append(keysOf(t, local), service...), name, encrypted, text)
		wantPlaintext(t, onOneLine, name, encrypted, text)
		wantFailure(t, service, encrypted, "2 of its 3 key groups are required, and 1 can be decrypted")
	}
}

// cloudService stands in for the providers that cannot run here. It binds a ciphertext to the bytes of the key message,
// so a file that sops encrypted decrypts only if Fairlead encodes the key exactly as sops does.
func cloudService(t *testing.T, decryptions *atomic.Int32) string {
	server := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		var message emptypb.Empty
		if err := stream.RecvMsg(&message); err != nil {
			return err
		}
		request := message.ProtoReflect().GetUnknown()
		key, n := protowire.ConsumeBytes(request[1:])
		text, _ := protowire.ConsumeBytes(request[n+2:])
		prefix := fmt.Appendf(nil, "%x", sha256.Sum256(key))
		result := base64.StdEncoding.AppendEncode(prefix, text)
		if method, _ := grpc.MethodFromServerStream(stream); method == "/KeyService/Decrypt" {
			decryptions.Add(1)
			if !bytes.HasPrefix(text, prefix) {
				return fmt.Errorf("wrong key %q", key)
			}
			result, _ = base64.StdEncoding.AppendDecode(nil, text[len(prefix):])
		}
		message.ProtoReflect().SetUnknown(protowire.AppendBytes(protowire.AppendTag(nil, 1, protowire.BytesType), result))
		return stream.SendMsg(&message)
	}))
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	must(t, err)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	return "tcp://" + listener.Addr().String()
}

func TestCloudKeysAreSentAsSopsSendsThem(t *testing.T) {
	var decryptions atomic.Int32
	address := cloudService(t, &decryptions)
	for _, flags := range [][]string{
		{"--kms", "arn:aws:kms:eu-west-1:111122223333:key/a"},
		{"--kms", "arn:aws:kms:eu-west-1:111122223333:key/a+arn:aws:iam::111122223333:role/r", "--encryption-context", "cost-center:007", "--aws-profile", "p"},
		{"--gcp-kms", "projects/p/locations/global/keyRings/r/cryptoKeys/k"},
		{"--azure-kv", "https://127.0.0.1:1/keys/name/0123"},
		{"--hc-vault-transit", "https://127.0.0.1:1/v1/transit/keys/name"},
		{"--hckms", "region:0123"},
	} {
		// Not dotenv: in that format, sops 3.13.1 writes a memory address in place of each value of the encryption context.
		for _, name := range []string{"a.yaml", "a.bin"} {
			args := append([]string{"--encrypt", "--enable-local-keyservice=false", "--keyservice", address}, flags...)
			encrypted := sopstest.Run(t, name, formats[name], "UNUSED=", args...)
			keys, before := serviceAt(t, address), decryptions.Load()
			wantPlaintext(t, keys, name, encrypted, formats[name])
			wantPlaintext(t, keys, name, encrypted, formats[name])
			if n := decryptions.Load() - before; n != 1 {
				t.Errorf("%v: %d requests for one data key, want 1", flags, n)
			}
		}
	}
}

func TestKeyServiceMustBeLocal(t *testing.T) {
	for address, valid := range map[string]bool{
		"unix:///run/s": true, "tcp://localhost:5000": true, "tcp://[::1]:5000": true,
		"tcp://sops.example:5000": false, "tcp://192.0.2.1:5000": false, "tcp://127.0.0.1": false, "unix://run/s": false, "localhost:5000": false,
	} {
		if _, err := sops.NewServiceClient(address); (err == nil) != valid {
			t.Errorf("%s: error %v, want valid = %t", address, err, valid)
		}
	}
}
