#!/bin/bash
# generate.sh: generates deepcopy functions, deploy/crds, deploy/rbac, deploy/schema and
# docs/reference from the Go code and openapi.yaml. With --check it only reports stale files.
set -euo pipefail
. "$(dirname "$0")/common.sh"

# generate DIR: in a checkout of the module.
generate() (
  cd "$1"
  "$bin/controller-gen" object paths=./api/...
  "$bin/controller-gen" crd paths=./api/crawl/... paths=./api/addons/... output:crd:dir=deploy/crds
  "$bin/controller-gen" rbac:roleName=fairlead output:rbac:dir=deploy/rbac \
    paths=./starter/... paths=./worker/... paths=./activities/... paths=./api/... paths=./internal/...
  go run ./cmd/tools/schemagen deploy/crds/rendimiento.ai_addons.yaml deploy/schema/addon-definition.json internal/addons/definition/schema.json
  # docgen links the whole program, which is faster without debug information.
  go run -ldflags '-s -w' ./cmd/tools/docgen docs/reference deploy/crds/*.yaml
  # This comes last, because the range of each Go type would only clutter the reference.
  go run ./cmd/tools/crdbounds deploy/crds/*.yaml
)

"$here/build.sh" controller-gen
if [ "${1:-}" != --check ]; then
  generate "$root"
  exit
fi
copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
tar -C "$root" --exclude=./.git --exclude=./.bin --exclude=./dist --exclude=./.fairlead -cf - . | tar -C "$copy" -xf -
rm -f "$copy"/docs/reference/*.md # so that a page without a source is reported
generate "$copy"
stale=0
for dir in api deploy/crds deploy/rbac deploy/schema docs/reference internal/addons/definition; do
  diff -ru "$root/$dir" "$copy/$dir" || stale=1
done
if [ $stale = 1 ]; then
  echo "generated files are stale; run make generate" >&2
  exit 1
fi
