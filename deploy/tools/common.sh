# Sourced by the other scripts: directories, build flags and the artifact cache.
root=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")
here=$root/deploy/tools
bin=$(realpath -m "${BIN:-$root/.bin}")
cache=${XDG_CACHE_HOME:-$HOME/.cache}/fairlead/tools
# Build flags are part of Go's cache key, so these must match the Makefile.
export GOWORK=off CGO_ENABLED=0 GOFLAGS='-buildvcs=false -trimpath -gcflags=all=-dwarf=false' BIN=$bin FAIRLEAD_BIN=$bin
export PATH=$PATH:/usr/sbin:/sbin

# digest: prints a short hash of standard input.
digest() { sha256sum | cut -c1-16; }

# conda_client: prints the path of a client for conda-forge, and fails if there is none.
conda_client() { command -v micromamba mamba conda "${MAMBA_EXE:-}" "${CONDA_EXE:-}" | sed -n 1p | grep .; }

# The servers that tests without a build tag run, as build.sh names them.
test_servers=(etcd kube-{apiserver,controller-manager} kubectl temporal-devserver)

# use_prebuilt: installs the servers from conda-forge, and points $bin at them. It fails if they must be compiled.
# Prebuilt servers get their own directory. They are older than the compiled ones in .bin, and could
# not open the state that `fairlead dev` created with those.
use_prebuilt() {
  local code=0
  [ -z "${FROM_SOURCE:-}" ] && conda_client > /dev/null || return 1

  # A client that exits after Ctrl-C must not start a compilation.
  trap 'exit 130' INT
  BIN=$bin/prebuilt "$here/setup.sh" prebuilt >&2 || code=$?
  trap - INT
  [ $code = 0 ] || { echo 'compiling the servers instead ...' >&2; return 1; }

  bin=$bin/prebuilt
  export BIN=$bin FAIRLEAD_BIN=$bin
}

# modules: prints the directory of each Go module, relative to $root.
modules() { (cd "$root" && find . \( -name '.?*' -o -name testdata \) -prune -o -name go.mod -exec dirname {} + | sort); }

# lock_cache: serialises writers until the script exits, and creates the scratch directory $work.
lock_cache() {
  [ -z "${cache_locked:-}" ] || return 0
  mkdir -p "$cache"
  exec 9> "$cache/lock"
  flock -n 9 || { echo "waiting for another build in $cache ..."; flock 9; }
  cache_locked=1
  work=$(mktemp -d "$cache/work.XXXXXX")
  trap 'rm -rf "$work"' EXIT
}

# link_into_bin PATH NAME: makes a cached artifact available as $bin/NAME.
link_into_bin() {
  mkdir -p "$(dirname "$bin/$2")"
  [ "$1" -ef "$bin/$2" ] || ln -sfn "$1" "$bin/$2"
}
