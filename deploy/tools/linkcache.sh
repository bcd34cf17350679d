#!/bin/bash
# linkcache.sh TOOL ARG...: a wrapper for `go test -toolexec` that reuses test binaries, which Go links again in every run.
# The directory $LINK_CACHE holds the last binary of each package. Its name is derived from the build ID, which Go computes
# from all inputs of the linker.
set -uo pipefail

previous= output= build_id=
for arg; do
  [ "$previous" != -o ] || output=$arg
  [[ $arg != -buildid=* ]] || build_id=${arg#*=}
  previous=$arg
done
[[ $1 == */link && -n $output && -n $build_id ]] || exec "$@"

dir=$LINK_CACHE/${TOOLEXEC_IMPORTPATH//\//_}
entry=$dir/${build_id//\//.}

# Go may rewrite the build ID in its output, so this must be a copy and not a hard link.
cp "$entry" "$output" 2> /dev/null && exit
"$@" || exit

# The rename keeps another run from reading a partial file. A failure here costs only the next run's time.
rm -rf "$dir" && mkdir -p "$dir" && cp "$output" "$dir/.$$" && mv "$dir/.$$" "$entry" || rm -f "$dir/.$$"
