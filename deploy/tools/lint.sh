#!/bin/bash
# lint.sh: runs the static checks of the repository. lint.sh DIR runs only golangci-lint, on the module in DIR.
# lint.sh --style [--fix] [DIR...] runs only the checks of new and changed lines, in the given directories or everywhere.
set -euo pipefail
. "$(dirname "$0")/common.sh"
# The analysers spend much of their time in the garbage collector at its default setting.
export GOGC=${GOGC:-300} GOMEMLIMIT=${GOMEMLIMIT:-8GiB}
lint_dir=${cache%/*}/lint
export GOLANGCI_LINT_CACHE=$lint_dir/cache
# The style checks apply to the lines that have changed since this commit, release 0.13.0.
style_base=1ac688b2a

"$here/build.sh" golangci-lint
failed=()

# check WHAT COMMAND...: continues after a failure, so that one run reports everything.
check() {
  local started=$SECONDS
  "${@:2}" || failed+=("$1")
  echo "lint: $1 ($((SECONDS - started)) s)"
}

# in_module DIR: golangci-lint checks one module at a time.
# Its cache stores findings with absolute paths, and the paths of another checkout match no exclusion rule
# (golangci/golangci-lint#6656). Every checkout is therefore linted through the same symbolic link, one at a time.
in_module() (
  mkdir -p "$lint_dir"
  exec 8> "$lint_dir/lock"
  flock 8
  ln -sfn "$root" "$lint_dir/checkout"
  cd "$lint_dir/checkout/$1"
  "$bin/golangci-lint" run --allow-parallel-runners --config "$root/.golangci.yaml" ./...
)

# style [--fix] [DIR...]: --fix inserts the missing blank lines.
style() (
  local flags=(--new-from-rev "$style_base") files file packages code=0
  if [ "${1:-}" = --fix ]; then
    flags+=(--fix)
    shift
  fi

  # Above its default limit, git finds no edited file that has moved, and each of its lines would count as new.
  export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=diff.renameLimit GIT_CONFIG_VALUE_0=0

  cd "$root"
  if ! git cat-file -e "$style_base" 2> /dev/null; then
    echo "lint: the style was not checked: $style_base is not in this clone; run git fetch --unshallow"
    exit
  fi

  files=$({ git diff --name-only --diff-filter=d "$style_base" -- "${@%...}"; git ls-files --others --exclude-standard -- "${@%...}"; } |
    grep '\.go$' | grep -vE 'zz_generated|testdata/') || exit 0

  # Loading only the changed packages keeps this run short.
  packages=$(grep -v '^temporal/devserver/' <<< "$files" | xargs -r dirname | sort -u | sed 's|^|./|')

  # Through the link of in_module, --new-from-rev would drop every finding. So each checkout has a cache of its own.
  export GOLANGCI_LINT_CACHE=$root/.bin/style-cache
  [ -z "$packages" ] || "$bin/golangci-lint" run --allow-parallel-runners --config .golangci-style.yaml "${flags[@]}" $packages || code=1

  {
    # A moved file is recognized only if the diff includes its old path, which counts as deleted.
    git diff --no-color --no-ext-diff --src-prefix=a/ --dst-prefix=b/ -U0 --find-renames "$style_base" -- $files \
      $(git diff --name-only --no-renames --diff-filter=D "$style_base" -- '*.go')
    for file in $(git ls-files --others -- $files); do git diff --no-color --no-index -U0 /dev/null "$file" || true; done
  } | awk -f "$here/assignments.awk" && exit $code
)

# workflows: go vet caches the analysis of each dependency. Its key has the configuration's path but not its
# content, so the copy is named after the content.
workflows() (
  local config
  config=$lint_dir/workflowcheck-$(digest < "$here/workflowcheck.yaml").yaml
  mkdir -p "$lint_dir"
  cmp -s "$here/workflowcheck.yaml" "$config" || cp "$here/workflowcheck.yaml" "$config"
  go -C "$root" vet -vettool="$bin/workflowcheck" -config="$config" ./workflows/...
)

# dead_code: every function that is linked into the binary must be reachable from main.go. The exceptions are the Go
# client, which serves other programs, and the local stack and the fake clouds, which also have controls for tests.
dead_code() (
  local found
  cd "$root"
  found=$("$bin/deadcode" .) || exit
  if grep -vE '^(api/client/|deploy/local/|$)' <<< "$found"; then
    echo 'lint: delete these functions, or move them into a test file if only tests call them'
    exit 1
  fi
)

# never_reaches PACKAGES PATTERN: fails if the packages depend on one that matches. depguard sees only direct imports.
never_reaches() {
  local dependencies
  dependencies=$(go -C "$root" list -deps $1) || return
  if grep -E "$2" <<< "$dependencies"; then
    echo "lint: $1 must not depend on these packages"
    return 1
  fi
}

# indirect_imports: leasing works without Kubernetes and Temporal, the Go client without Kubernetes' types, only the
# worker needs Helm, and the binary has neither benchmarks nor test helpers.
indirect_imports() {
  local code=0
  never_reaches ./internal/proxies/lease/... '^(k8s.io/client-go|sigs.k8s.io/controller-runtime|go.temporal.io|github.com/go-chi)' || code=1
  never_reaches ./api/client/... '^k8s.io/api/' || code=1
  never_reaches './api/server/... ./starter' '^helm.sh/' || code=1
  never_reaches . '^example.com/fairlead/(bench|.*/(testutil|testcluster|[a-z]+test)(/|$))' || code=1
  return $code
}

# module_versions: every module requires the root module's versions of Go and of the libraries that both use.
# Another version would be compiled a second time, with all that imports it.
module_versions() (
  local module code=0
  # These modules require newer versions than Helm does, and the root module must stay at Helm's.
  # The Temporal server compiles with neither the newest Prometheus exporter nor the newest API, which the SDK and the UI require.
  local exceptions='
    ./deploy/tools/lint:github.com/gobwas/glob ./deploy/tools/lint:github.com/spf13/cast
    ./temporal/devserver:dario.cat/mergo ./temporal/devserver:github.com/spf13/cast
    ./temporal/devserver:go.opentelemetry.io/otel/exporters/prometheus ./temporal/devserver:go.temporal.io/api
    ./temporal/devserver:go.temporal.io/sdk ./temporal/devserver:github.com/temporalio/ui-server/v2 '
  cd "$root"
  for module in $(modules); do
    EXCEPTIONS=$exceptions awk -v module="$module" '
      { sub(/^require /, "") }
      $1 != "go" && $2 !~ /^v[0-9]/ || /=>/ { next }
      NR == FNR { want[$1] = $2; next }
      $1 in want && $2 != want[$1] && ENVIRON["EXCEPTIONS"] !~ " " module ":" $1 "[ \n]" {
        print FILENAME ":" FNR ": requires " $1 " " $2 ", but the root module has " want[$1]; bad = 1
      }
      END { exit bad }' go.mod "$module/go.mod" || code=1
  done
  exit $code
)

# github_workflows: shellcheck and pyflakes are disabled, so that the result does not depend on what is installed.
github_workflows() (
  cd "$root"
  PATH=$bin:$PATH
  if ! command -v actionlint > /dev/null; then
    echo 'lint: .github was not checked: actionlint is not installed'
    [ "${CI:-}" != true ]
    exit
  fi
  actionlint -shellcheck= -pyflakes= .github/workflows/*.yaml
)

scripts() {
  local file code=0
  while read -r file; do
    bash -n "$file" || code=1
  done < <(find "$root" -name .bin -prune -o -name .fairlead -prune -o -name .git -prune -o \
    -type f \( -name '*.sh' -o -path "$root/.ci/run" \) -print)
  return $code
}

# test_names: the stages select tests by name, so a misnamed test would never run.
test_names() {
  find "$root" -name .bin -prune -o -name .git -prune -o -type f -name '*_test.go' -exec awk '
    FNR == 1 { want = "Test" }
    /^\/\/go:build / { want = "Test" (/ soak/ ? "Soak" : "") (/ node/ ? "Node" : "") }
    /^func Test/ && !/^func TestMain\(/ {
      match($2, /^Test(Soak)?(Node)?/)
      if (substr($2, 1, RLENGTH) != want) { print FILENAME ":" FNR ": with these build tags, the name must have the prefix " want; bad = 1 }
    }
    END { exit bad }' {} +
}

# untagged_tests: everything else in the gate builds with the tag verify, so only this notices when an untagged test
# uses a helper from a tagged file.
untagged_tests() (
  cd "$root"
  go list -test -export -f ' ' $(go list -f '{{if .IgnoredGoFiles}}{{.ImportPath}}{{end}}' ./...) > /dev/null
)

# finish: exits, after naming the checks that failed.
finish() {
  [ ${#failed[@]} -gt 0 ] || exit 0
  printf 'lint: failed: %s\n' "${failed[@]}" >&2
  exit 1
}

if [ "${1:-}" = --style ]; then
  style "${@:2}"
  exit
elif [ $# -gt 0 ]; then
  in_module "$1"
  exit
fi

"$here/build.sh" workflowcheck deadcode
"$here/setup.sh" lint
check 'the module' in_module .
check 'the module temporal/devserver' in_module temporal/devserver
check 'the style of new and changed lines' style
check 'links to and within the manual' go -C "$root" run ./cmd/tools/linklint
check 'determinism of workflows/' workflows
check 'indirect imports' indirect_imports
check 'the modules require the same versions' module_versions
check 'no function is unreachable from main.go' dead_code
check 'GitHub workflows' github_workflows
check 'shell scripts' scripts
check 'test names match build tags' test_names
check 'the tests of make test compile' untagged_tests
check 'generated files are up to date' "$here/generate.sh" --check
finish
