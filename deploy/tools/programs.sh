#!/bin/bash
# programs.sh [NAME]: installs the servers as make test does, and prints their directory. With a NAME, it installs that
# tool instead, if tests without a build tag run it. deploy/local/localtest calls this when go test runs without make.
set -euo pipefail
unset BIN
. "$(dirname "$0")/common.sh"

# Tools are installed beside the servers.
use_prebuilt || "$here/build.sh" "${test_servers[@]}" >&2

case ${1:-} in
  helm) "$here/build.sh" helm ;;
  flux | sops) "$here/setup.sh" "$1" ;;
esac >&2
echo "$bin"
