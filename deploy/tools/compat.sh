#!/bin/bash
# compat.sh: compares the exported Go API with each release, and links each release's
# binary as .bin/fairlead-COMMIT for the upgrade tests. RELEASES selects some of them; this script also accepts "newest".
set -euo pipefail
. "$(dirname "$0")/common.sh"
cd "$root"
all_releases='34f633d 775fbc1 8e9e853 9be99fe7 d1edd719 b3c5607e c43d644b a8378ae4 446db06d 766f3c65 ff7a6ab0'
releases=${RELEASES:-$all_releases}
[ "$releases" != newest ] || releases=${all_releases##* }
module=example.com/fairlead
# The first two releases pin Helm v3.22.0, which is not approved and must never be downloaded.
helm=helm.sh/helm/v3@v3.22.1
# Internal types in released signatures whose packages have moved. No other module can import either path.
declare -A moved=(
  [internal/gitops.Editor]=internal/addons/gitops.Editor
  [internal/gitops/checkout.Source]=internal/addons/gitops/checkout.Source
  [internal/outdated.Newest]=internal/addons/outdated.Newest
  [internal/outdated.Tracker]=internal/addons/outdated.Tracker
  [internal/proxies/probeplan.Plan]=internal/proxies/probes/probeplan.Plan
  [internal/proxies/probeusage.Meter]=internal/proxies/probes/probeusage.Meter
)

# modules_of RELEASE: prints the commit whose modules the release builds with. The first two share theirs, so that
# the dependencies compile only once.
modules_of() { echo "${1/34f633d/775fbc1}"; }

apidiff() { "$bin/apidiff" "$@" 2> >(grep -v "^Ignoring internal package" >&2); }

# without_moves: filters out the lines of apidiff whose two types differ only as $moved lists.
without_moves() {
  local line old new type
  while IFS= read -r line; do
    if [[ $line =~ ': changed from '(.+)' to '(.+)$ ]]; then
      old=${BASH_REMATCH[1]}
      new=${BASH_REMATCH[2]}
      for type in "${!moved[@]}"; do
        old=$(sed "s|$module/${type//./\\.}\b|$module/${moved[$type]}|g" <<< "$old")
      done
      # apidiff can print two different types alike, so a move must have applied.
      if [ "$old" = "$new" ] && [ "$old" != "${BASH_REMATCH[1]}" ]; then continue; fi
    fi
    printf '%s\n' "$line"
  done
}

# build RELEASE BINARY API: compiles the release and exports its Go API.
build() (
  echo "building release $1 ..."
  mkdir "$work/$1"
  git archive "$1" | tar -C "$work/$1" -xf -
  git archive "$(modules_of "$1")" go.mod go.sum | tar -C "$work/$1" -xf -
  cd "$work/$1"
  # This must precede every go command that loads modules.
  go mod edit -require "$helm"
  cat "$root/go.sum" >> go.sum
  export GOFLAGS="$GOFLAGS -mod=mod"
  [ -e "$2" ] || { go build -ldflags '-s -w' -o released . && mv released "$2"; }
  apidiff -m -w exported "$module"
  mv exported "$3"
)

"$here/build.sh" apidiff
declare -A api
for release in $releases; do
  binary=$cache/fairlead-$release-$(digest <<< "$(modules_of "$release") $helm")
  api[$release]=$cache/api-$release-$({ go env GOVERSION; cat "$here/test/go.mod"; } | digest)
  if [ ! -e "$binary" ] || [ ! -e "${api[$release]}" ]; then
    git cat-file -e "$release" || { echo "release $release is not in this clone; run git fetch --unshallow" >&2; exit 1; }
    lock_cache
    build "$release" "$binary" "${api[$release]}"
  fi
  link_into_bin "$binary" "fairlead-$release"
done

apidiff -m -w "$bin/api-current" "$module"
code=0
for release in $releases; do
  changes=$(apidiff -m -incompatible "${api[$release]}" "$bin/api-current" | without_moves)
  # Raising a plan version is how a workflow stays compatible with its recorded histories.
  if grep -vE '^$|^- \./workflows/[a-z]+\.Version: value changed' <<< "$changes"; then
    echo "FAIL the changes above break programs written against $release" >&2
    code=1
  else
    echo "the Go API is compatible with $release"
  fi
done
exit $code
