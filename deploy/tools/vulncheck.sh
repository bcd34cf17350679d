#!/bin/bash
# vulncheck.sh: checks the packages and tools of every module against the Go vulnerability database.
# A finding in one module does not stop the others.
set -uo pipefail
. "$(dirname "$0")/common.sh"
failed=

for module in $(modules); do
  echo "=== $module"

  # Most modules have no packages of their own, and only name tools. go list warns of a pattern that matches nothing.
  packages=$(go -C "$root/$module" list ./... tool 2> >(grep -v 'matched no packages' >&2)) &&
    go run golang.org/x/vuln/cmd/govulncheck@v1.10.0 -C "$root/$module" $packages || failed+=" $module"
done
[ -z "$failed" ] || { echo "failed:$failed" >&2; exit 1; }
