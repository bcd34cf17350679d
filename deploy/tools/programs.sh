#!/bin/bash
# programs.sh [NAME]: installs the servers as make test does, and prints their directory. With a NAME, it installs that
# tool instead, if tests without a build tag run it. deploy/local/localtest calls this when go test runs without make.
set -euo pipefail
unset BIN
. "$(dirname "$0")/common.sh"

prebuilt=
if [ -z "${FROM_SOURCE:-}" ] && conda_client > /dev/null; then prebuilt=1 bin=$bin/prebuilt; fi
export BIN=$bin

case ${1:-servers} in
  servers)
    if [ -n "$prebuilt" ]; then
      "$here/setup.sh" prebuilt
    else
      "$here/build.sh" etcd kube-{apiserver,controller-manager,scheduler} kubectl temporal-devserver
    fi
    ;;
  helm) "$here/build.sh" helm ;;
  flux | sops) "$here/setup.sh" "$1" ;;
esac >&2
echo "$bin"
