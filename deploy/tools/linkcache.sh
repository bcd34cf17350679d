#!/bin/bash
# linkcache.sh DIR TOOL ARG...: a wrapper for `go test -toolexec` that reuses test binaries, which Go links again in every run.
# DIR holds the last binary of each package. The file is named after its build ID, which Go computes from the packages,
# the flags and the toolchain.
set -uo pipefail
cache=$1
shift

previous= output= build_id=
for arg; do
  [ "$previous" != -o ] || output=$arg
  [[ $arg != -buildid=* ]] || build_id=${arg#*=}
  previous=$arg
done
[[ $1 == */link && -n $output && -n $build_id ]] || exec "$@"

dir=$cache/${TOOLEXEC_IMPORTPATH//\//_}
entry=$dir/${build_id//\//.}

# Go may rewrite the build ID in its output, so this must be a copy and not a hard link. A crash can leave an empty file.
[ -s "$entry" ] && cp "$entry" "$output" 2> /dev/null && exit
"$@" || exit

# The rename keeps another run from reading a partial file. A failure here costs only the next run's time.
{ rm -rf "$dir" && mkdir -p "$dir" && cp "$output" "$dir/.$$" && mv "$dir/.$$" "$entry" || rm -f "$dir/.$$"; } 2> /dev/null
exit 0
