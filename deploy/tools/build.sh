#!/bin/bash
# build.sh NAME...: compiles the named tools, unless they are cached, and links them
# into .bin (or $BIN). build.sh --list prints the names.
set -euo pipefail
. "$(dirname "$0")/common.sh"

# NAME | MODULE | PACKAGE | SECONDS of a cold build on two idle cores
tools='
etcd                    | deploy/tools/kubernetes | go.etcd.io/etcd/server/v3                        | 60
kube-apiserver          | deploy/tools/kubernetes | k8s.io/kubernetes/cmd/kube-apiserver             | 240
kubectl                 | deploy/tools/kubernetes | k8s.io/kubernetes/cmd/kubectl                    | 40
kubelet                 | deploy/tools/kubernetes | k8s.io/kubernetes/cmd/kubelet                    | 60
kube-controller-manager | deploy/tools/kubernetes | k8s.io/kubernetes/cmd/kube-controller-manager    | 60
kube-scheduler          | deploy/tools/kubernetes | k8s.io/kubernetes/cmd/kube-scheduler             | 20
kube-proxy              | deploy/tools/kubernetes | k8s.io/kubernetes/cmd/kube-proxy                 | 20
temporal-devserver      | temporal/devserver      | .                                                | 400
golangci-lint           | deploy/tools/lint       | github.com/golangci/golangci-lint/v2/cmd/golangci-lint | 90
controller-gen          | deploy/tools/generate   | sigs.k8s.io/controller-tools/cmd/controller-gen  | 60
workflowcheck           | deploy/tools/generate   | go.temporal.io/sdk/contrib/tools/workflowcheck   | 15
deadcode                | deploy/tools/generate   | golang.org/x/tools/cmd/deadcode                  | 15
helm                    | deploy/tools/helm       | helm.sh/helm/v3/cmd/helm                         | 60
gotestsum               | deploy/tools/test       | gotest.tools/gotestsum                           | 10
temporal-server         | temporal/devserver      | go.temporal.io/server/cmd/server                 | 30
'

names() { awk -F' *[|] *' 'NF { print $1 }' <<< "$tools"; }

# field NAME N: a column of the table.
field() { awk -F' *[|] *' -v name="$1" -v n="$2" '$1 == name { print $n }' <<< "$tools"; }

# key NAME: a hash of the tool's inputs.
key() {
  local module
  module=$root/$(field "$1" 2)
  {
    go -C "$module" env GOVERSION GOOS GOARCH
    field "$1" 3
    declare -f ldflags
    cat "$module/go.mod" "$module/go.sum"
    find "$module" -name '*.go' ! -name '*_test.go' -print0 | LC_ALL=C sort -z | xargs -0 -r cat
  } | digest
}

# missing NAME...: prints the names that are not cached.
missing() {
  local name
  for name in "$@"; do [ -x "${cached[$name]}" ] || echo "$name"; done
}

# ldflags MODULE: sets the versions. Otherwise Kubernetes reports v0.0.0-master,
# and Helm renders charts for Kubernetes 1.20.
ldflags() {
  local flags='-s -w' version package
  if [ "$1" = deploy/tools/kubernetes ]; then
    version=$(go -C "$root/$1" list -m -f '{{.Version}}' k8s.io/kubernetes)
    for package in k8s.io/component-base/version k8s.io/client-go/pkg/version; do
      flags+=" -X $package.gitVersion=$version -X $package.gitMajor=1 -X $package.gitMinor=$(cut -d. -f2 <<< "$version")"
      flags+=" -X $package.gitTreeState=clean -X $package.gitCommit=unknown -X $package.buildDate=1970-01-01T00:00:00Z"
    done
  fi
  if [ "$1" = deploy/tools/helm ]; then
    flags+=" -X helm.sh/helm/v3/internal/version.version=$(go -C "$root/$1" list -m -f '{{.Version}}' helm.sh/helm/v3)"
    version=$(go -C "$root/$1" list -m -f '{{.Version}}' k8s.io/client-go)
    flags+=" -X helm.sh/helm/v3/pkg/chartutil.k8sVersionMajor=1 -X helm.sh/helm/v3/pkg/chartutil.k8sVersionMinor=$(cut -d. -f2 <<< "$version")"
  fi
  echo "$flags"
}

# built_as NAME: prints the name of the tool's binary as go build writes it.
built_as() {
  local package
  package=$(field "$1" 3)
  [ "$package" != . ] || package=$(field "$1" 2)
  sed -E 's|/v[0-9]+$||; s|.*/||' <<< "$package"
}

# duration SECONDS: prints a duration in seconds or minutes.
duration() { if [ "$1" -lt 90 ]; then echo "$1 s"; else echo "$((($1 + 30) / 60)) min"; fi; }

# show_progress: runs until terminated. A leftover sleep would keep the output open.
show_progress() {
  local seconds=0
  trap 'kill "$!"; exit' TERM
  while true; do
    sleep 30 &
    wait "$!"
    seconds=$((seconds + 30))
    echo "  still building after $(duration $seconds)"
  done
}

# compile MODULE NAME...: builds them together, since they share most packages.
compile() {
  local module=$1 name packages=() cold=0 started=$SECONDS ticker code=0
  shift
  for name in "$@"; do
    packages+=("$(field "$name" 3)")
    cold=$((cold + $(field "$name" 4)))
  done
  echo "building $* (cold about $(duration $cold) on 2 cores, once) ..."
  show_progress 9>&- &
  ticker=$!
  GOGC=${GOGC:-400} GOMEMLIMIT=${GOMEMLIMIT:-4GiB} go -C "$root/$module" build -ldflags "$(ldflags "$module")" -o "$work/" "${packages[@]}" > "$work/log" 2>&1 || code=$?
  kill "$ticker" 2> /dev/null || true
  wait "$ticker" 2> /dev/null || true
  if [ $code != 0 ]; then
    grep -v '^go: downloading' "$work/log" | tail -n 30 >&2 || true
    echo "building $* failed" >&2
    exit 1
  fi
  for name in "$@"; do
    mv "$work/$(built_as "$name")" "${cached[$name]}"
  done
  echo "built $* in $((SECONDS - started)) s"
}

if [ "${1:-}" = --list ]; then
  names
  exit
fi
declare -A cached
for name in "$@"; do
  [ -n "$(field "$name" 2)" ] || { echo "build.sh: unknown tool $name; choose from:" $(names) >&2; exit 2; }
  cached[$name]=$cache/$name-$(key "$name")
done
[ -z "$(missing "$@")" ] || lock_cache
for module in $(for name in $(missing "$@"); do field "$name" 2; done | sort -u); do
  compile "$module" $(for name in $(missing "$@"); do [ "$(field "$name" 2)" != "$module" ] || echo "$name"; done)
done
for name in "$@"; do link_into_bin "${cached[$name]}" "$name"; done
