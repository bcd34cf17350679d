#!/bin/bash
# cachelink.sh DIR TOOL ARG...: a -toolexec wrapper that caches the linker's output in DIR.
# go test caches compiled packages, but links every test binary again, which takes a sixth of the gate.
# The binaries of one run fit within the limit only if they are compressed, so without zstd nothing is cached.
limit_kb=$((3 * 1000 * 1000 * 1000 / 1024))
dir=$1
shift
[ "${1##*/}" = link ] || exec "$@"
for arg; do
  [ "$previous" != -o ] || output=$arg
  [[ $arg != -buildid=* ]] || build_id=$arg # a hash of all inputs
  previous=$arg
done
zstd=$(PATH=$BIN:$PATH command -v zstd) && [ -n "$build_id" ] || exec "$@"
cached=$dir/$(sha256sum <<< "$build_id" | cut -c1-32).zst
if [ -e "$cached" ] && "$zstd" -qdc "$cached" > "$output" && chmod +x "$output"; then
  exec touch "$cached"
fi
"$@" || exit
# A full disk must not fail the build.
{ "$zstd" -1 -qc "$output" > "$cached.$$" && mv "$cached.$$" "$cached"; } 2> /dev/null || rm -f "$cached.$$"
# Retain the most recently used binaries.
cd "$dir" && ls -tsk 2> /dev/null | awk -v limit=$limit_kb 'NR > 1 && (total += $1) > limit { print $2 }' | xargs -r rm -f
