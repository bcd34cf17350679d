#!/bin/bash
# quick.sh: lints and tests the packages whose files differ from the commit BASE (default: HEAD). RUN selects tests.
# It tests neither the packages that import those, nor the files with a build tag; make test and make verify do.
set -euo pipefail
. "$(dirname "$0")/common.sh"
cd "$root"
base=${BASE:-HEAD}

# package_of FILE: prints the nearest directory with Go files, which also owns its testdata and embedded files.
package_of() {
  local dir
  dir=$(dirname "$1")
  while [ "$dir" != . ] && ! compgen -G "$dir/*.go" > /dev/null; do dir=$(dirname "$dir"); done
  case $1 in
    temporal/devserver/*) echo "quick: $1 is in another module; run make verify STAGES=devserver" >&2 ;;
    deploy/tools/*) ;;
    */*) [ "$dir" = . ] || echo "./$dir" ;;
    *.go) echo . ;;
  esac
}

files=$(git diff --name-only --no-renames "$base" -- && git ls-files --others --exclude-standard)
if [ -z "$files" ]; then
  echo "quick: nothing differs from $base; to include your commits, run make quick BASE=main"
  exit
fi
packages=$(while read -r file; do package_of "$file"; done <<< "$files" | sort -u)
echo "quick: changed packages:" ${packages:-none}

# Use the servers of test.sh, so that both share one directory.
prebuilt=
if [ -z "${FROM_SOURCE:-}" ] && conda_client > /dev/null; then prebuilt=1 bin=$bin/prebuilt; fi
export BIN=$bin FAIRLEAD_BIN=$bin

# test_packages: go list omits a package all of whose files have a build tag.
test_packages() {
  local untagged
  untagged=$(go list -e -f '{{if or .GoFiles .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' $packages) || return
  [ -n "$untagged" ] || return 0

  if [ -n "$prebuilt" ]; then
    "$here/setup.sh" test prebuilt || return
  else
    "$here/build.sh" etcd kube-{apiserver,controller-manager,scheduler} kubectl temporal-devserver || return
  fi
  GOGC=${GOGC:-300} go test -count=1 -vet=off -exec "'$here/isolate.sh'" ${RUN:+-run "$RUN"} $untagged
}

failed=
"$here/lint.sh" --quick $packages || failed+=' lint'
[ -z "$packages" ] || test_packages || failed+=' test'
[ -z "$failed" ] || { echo "quick: failed:$failed" >&2; exit 1; }
echo "quick: ok ($SECONDS s)"
