#!/bin/bash
# compat.sh: builds each release, and links its binary as .bin/fairlead-COMMIT for the upgrade tests.
# RELEASES selects some of them; this script also accepts "newest" among them.
set -euo pipefail
. "$(dirname "$0")/common.sh"
cd "$root"
all_releases='34f633d 775fbc1 8e9e853 9be99fe7 d1edd719 b3c5607e c43d644b a8378ae4 446db06d 766f3c65 ff7a6ab0 62cb8cca 1ac688b2a'
releases=${RELEASES:-$all_releases}
releases=${releases/newest/${all_releases##* }}

# helm_of RELEASE: prints the Helm module that the release builds with. The first two releases pin v3.22.0, which is not
# approved and must never be downloaded.
helm_of() {
  local version
  version=$(git -C "$root" show "$1:go.mod" | awk '$1 == "helm.sh/helm/v3" { print $2 }')
  [ "$version" != v3.22.0 ] || version=v3.22.1
  echo "helm.sh/helm/v3@$version"
}

# modules_of RELEASE: prints the commit whose modules the release builds with. The first two share theirs, so that
# the dependencies compile only once.
modules_of() { echo "${1/34f633d/775fbc1}"; }

# build RELEASE BINARY: compiles the release.
build() (
  echo "building release $1 ..."
  mkdir "$work/$1"
  git archive "$1" | tar -C "$work/$1" -xf -
  git archive "$(modules_of "$1")" go.mod go.sum | tar -C "$work/$1" -xf -
  cd "$work/$1"
  # This must precede every go command that loads modules.
  go mod edit -require "$(helm_of "$1")"
  cat "$root/go.sum" >> go.sum
  export GOFLAGS="$GOFLAGS -mod=mod"
  go build -ldflags '-s -w' -o released .
  mv released "$2"
)

for release in $releases; do
  git cat-file -e "$release" || { echo "release $release is not in this clone; run git fetch --unshallow" >&2; exit 1; }
  binary=$cache/fairlead-$release-$(digest <<< "$(modules_of "$release") $(helm_of "$release")")
  if [ ! -e "$binary" ]; then
    lock_cache
    # Another checkout may have built it while this one waited for the lock.
    [ -e "$binary" ] || build "$release" "$binary"
  fi
  link_into_bin "$binary" "fairlead-$release"
done
