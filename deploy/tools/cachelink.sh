#!/bin/bash
# cachelink.sh DIR TOOL ARG...: a -toolexec wrapper that caches the linker's output in DIR.
# go test caches compiled packages, but links every test binary again, which takes a sixth of the gate.
dir=$1
shift
[ "${1##*/}" = link ] || exec "$@"
for arg; do
  [ "$previous" != -o ] || output=$arg
  [[ $arg != -buildid=* ]] || build_id=$arg # a hash of all inputs
  previous=$arg
done
[ -n "$build_id" ] || exec "$@"
cached=$dir/$(sha256sum <<< "$build_id" | cut -c1-32)
if [ -e "$cached" ] && cp "$cached" "$output"; then
  exec touch "$cached"
fi
"$@" || exit
# A full disk must not fail the build.
{ cp "$output" "$cached.$$" && mv "$cached.$$" "$cached"; } 2> /dev/null || rm -f "$cached.$$"
