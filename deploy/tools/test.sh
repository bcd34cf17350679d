#!/bin/bash
# test.sh STAGE...: sets the machine up, runs the stages, and reports where the time went.
# A failing stage does not stop the others. docs/development/testing.md describes the stages.
# PKG and RUN are regular expressions that select Go packages and tests.
# The servers come from conda-forge, unless FROM_SOURCE is set or there is no conda client.
set -uo pipefail
. "$(dirname "$0")/common.sh"
cd "$root" || exit 1
reports=$bin/test-reports
links=$cache/links
# Prebuilt servers get their own directory. They are older than the compiled ones in .bin, and could
# not open the state that `fairlead dev` created with those.
prebuilt=
if [ -z "${FROM_SOURCE:-}" ] && conda_client > /dev/null; then prebuilt=1 bin=$bin/prebuilt; fi
export BIN=$bin FAIRLEAD_BIN=$bin FAIRLEAD_BINARY=$bin/fairlead
cores=$(nproc)

# The race stage runs these, and then the test and verify stages do not. They are concurrent, and the slowest go first.
# Whatever their tests import is compiled a second time, so avoid packages that import Helm or a cloud's SDK.
race_packages='internal/proxies/gateway
internal/proxies/gateway/slots
internal/proxies/connect
internal/proxies/connect/capture
internal/proxies/pacing/wait
api/client
api/lease
api/lease/bolt
api/lease/desk
api/lease/postgres
activities/fetch
activities/probe
activities/provider/process/forward
deploy/local/child'
# The race stage leaves these tests to the others, because it would multiply their CPU time by up to eight.
costly_tests='^Test(SiteLimitsHoldWithMoreSeeds|RunGainsNothingFromMoreConnections|NothingRetainsHeadersAtTheirLimit)$'
costly_packages='internal/proxies/gateway
internal/proxies/gateway/slots'
# go test takes only one -run.
[ -z "${RUN:-}" ] || costly_tests=
# These share one API server. Their tests write only to their own namespaces and API groups, and do not depend on what
# else is in the cluster. Only api/addons/definition may create Addons, and only deploy/local/controlplane may use
# "default".
sharing_packages='activities/addon/apply
activities/addon/hooks
activities/addon/setstore
activities/events
activities/object
activities/provider/kubernetes
api/addons/definition
api/kube
deploy/local/controlplane'
# go test starts packages in order, so the slowest go first. worker is slow too, but beside these two
# its Temporal server gets too little CPU time.
slow_packages='test/e2e
test/addons'
# These wait for real timeouts, and use little CPU time. At the end of a run, they would leave the cores idle.
waiting_packages='internal/proxies/gateway
workflows/proxy
workflows/addon
test/install
api/leasecli
internal/signin'
# These node packages can share the machine. Others compare its network and mounts before and after.
concurrent_node_packages='activities/provider/kubernetes
activities/provider/kvm
test/install'

# Dozens of servers run at once, and each wastes CPU time waking a thread per core. The tests themselves use all cores.
# The same goes for the compiler and the linker. All of them inherit GOMAXPROCS from go test.
test_on_fewer_threads() { GOMAXPROCS=$(((cores + 1) / 2)) go_test -cpu "$cores" -parallel "$cores" "$@"; }

# Packages are installed while fairlead compiles.
stage_setup() {
  local tools=(gotestsum)
  [ "${setup_for[*]}" = test ] || tools+=(helm)
  [ -n "$prebuilt" ] || tools+=(etcd kube-{apiserver,controller-manager,scheduler,proxy} kubectl kubelet temporal-devserver)
  "$here/setup.sh" "${setup_for[@]}" ${prebuilt:+prebuilt} >&2 | run_make build && "$here/build.sh" "${tools[@]}"
}
stage_lint() { "$here/lint.sh" 2>&1 | tee "$reports/lint.log"; }
stage_test() { test_packages; }
stage_verify() { tags=verify test_packages; }
# Most tests wait for servers, so run more packages at once than there are cores. Within a package, keep the default
# of one test per core: each end-to-end test has its own servers, which use a tenth of a core even when idle.
test_packages() {
  local code=0 elsewhere=$sharing_packages$'\n'$waiting_packages flags=(-p "${JOBS:-$((cores + 1))}" -exec "'$here/isolate.sh'")
  # Every test in test/addons runs Helm or Flux, and those in bench test only the harnesses.
  [ "$stage" = verify ] || elsewhere+=$'\n'$(list_packages | grep -E '^(test/addons|bench)(/|$)')
  test_waiting &> "$reports/waiting.log" | test_on_fewer_threads "${flags[@]}" <<< "$(slowest_first | without_raced | grep -vxF "$elsewhere")" || code=1
  cat "$reports/waiting.log"
  return $code
}
# test_waiting runs the packages that mostly wait. They run beside the others, one at a time.
test_waiting() {
  local code=0
  stage=$stage-sharing wrapper='go run -ldflags=-s ./deploy/local/internal/sharedcluster' test_on_fewer_threads -p 1 <<< "$sharing_packages" || code=1
  if with_race && [ -n "$costly_tests" ]; then
    stage=$stage-costly test_on_fewer_threads -p 1 -run "$costly_tests" <<< "$costly_packages" || code=1
  fi
  stage=$stage-waiting test_on_fewer_threads -p 1 <<< "$(without_raced <<< "$waiting_packages")" && return $code
}
# without_raced: filters out the packages of the race stage, if that stage runs too.
without_raced() { if with_race; then grep -vxF "$race_packages"; else cat; fi; }
with_race() { [[ " ${stages[*]} " == *' race '* ]]; }
stage_race() { tags=verify CGO_ENABLED=1 go_test -race -parallel 4 -skip="$costly_tests" <<< "$race_packages"; }
stage_devserver() ("$here/lint.sh" temporal/devserver && cd temporal/devserver && go_test <<< '...')
stage_node() {
  local code=0 tags=verify,node
  require_root && deploy/images/build.sh || return
  containing TestNode | grep -vxF "$concurrent_node_packages" | test_on_fewer_threads -p 1 -run '^TestNode' || code=1
  stage=node-concurrent test_on_fewer_threads -p 3 -parallel 6 -run '^TestNode' <<< "$concurrent_node_packages" && return $code
}

# The timeout only ends a package that hangs. On two cores, a third of the tests in test/addons need 90 minutes.
stage_soak() {
  "$here/build.sh" temporal-server &&
    containing TestSoak | TEST_NAMESPACES=96 tags=verify,soak go_test -p 1 -run '^TestSoak' -skip '^TestSoakCompat' -timeout 4h
}
stage_soak-devserver() (cd temporal/devserver && tags=soak go_test -run '^TestSoak' <<< '...')
stage_soak-node() {
  require_root && deploy/images/build.sh &&
    containing TestSoakNode | tags=verify,soak,node go_test -p 1 -run '^TestSoakNode' -timeout 2h
}
stage_race-all() {
  local tags=verify
  slowest_first | CGO_ENABLED=1 go_test -race -timeout 1h
}
# Only the package under test is instrumented, because go test -fuzz would rebuild all of its dependencies.
# A failing input is written to the package's testdata/fuzz. By default, minimizing one new input may take the whole run.
stage_fuzz() {
  local dir target code=0
  for dir in $(containing Fuzz | grep -E "${PKG:-}"); do
    go test -vet=off -tags verify -c -gcflags=-d=libfuzzer -o "$bin/fuzz.test" "./$dir" || { code=1; continue; }
    for target in $(sed -nE 's/^func (Fuzz\w+)\(.*/\1/p' "$dir"/*_test.go | grep -E "${RUN:-}"); do
      echo "--- $dir $target"
      (cd "$dir" && "$bin/fuzz.test" -test.run '^$' -test.fuzz "^$target\$" -test.parallel 1 -test.fuzzminimizetime 100x \
        -test.fuzzcachedir "$bin/fuzz-cache/$dir" -test.fuzztime "${FUZZTIME:-20s}") | tee "$reports/fuzz.log" ||
        fuzz_time_ended || code=1
    done
  done
  return $code
}
# Go's fuzzer sometimes reports the end of -fuzztime as a failure, with this message and no input.
fuzz_time_ended() { grep -qx '    context deadline exceeded' "$reports/fuzz.log" && ! grep -qiE 'failing input|failure while' "$reports/fuzz.log"; }
stage_chaos() { run_make chaos; }
stage_chaos-ec2() { run_make chaos-ec2; }
stage_chaos-gcp() { run_make chaos-gcp; }
stage_chaos-hetzner() { run_make chaos-hetzner; }
stage_chaos-lease() {
  require_root && run_make chaos-lease | tee "$reports/$stage.log" || return
  if grep -q 'linearizability undecided' "$reports/$stage.log"; then result=UNDECIDED; fi
}
stage_chaos-addon() { run_make chaos-addon; }
stage_compat() {
  local code=0
  "$here/compat.sh" || code=1
  containing TestSoakCompat | TEST_NAMESPACES=48 tags=verify,soak go_test -run '^TestSoakCompat' -timeout 2h && return $code
}

require_root() { [ "$EUID" = 0 ] || { echo "the stage $stage requires root" >&2; false; }; }

run_make() { make --no-print-directory -s BIN="$bin" "$@"; }

# list_packages: prints the directories of the packages that have tests under the build tags in $tags.
list_packages() {
  go list -e -tags "${tags:-}" -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' ./... | sed -E 's|^example.com/fairlead$|.|; s|^example.com/fairlead/||'
}

slowest_first() {
  local all
  all=$(list_packages)
  printf '%s\n' "$slow_packages" "$(grep '^activities/' <<< "$all")" worker api/server starter "$all" | grep -xF "$all" | awk '!seen[$0]++'
}

# containing PREFIX: prints the packages that have a test with this prefix.
containing() {
  local dir
  tags=verify,soak,node list_packages | while read -r dir; do
    if grep -q "^func $1" "$dir"/*_test.go; then echo "$dir"; fi
  done
}

# go_test FLAG...: tests the packages on standard input, with the build tags in $tags. The lint stage runs vet.
# The timeout only ends a package that hangs. On two slow cores, the longest ones need half an hour beside the others.
go_test() {
  local packages
  touch "$reports/selected"
  packages=$(grep -E "${PKG:-}" | sed 's|^|./|')
  [ -n "$packages" ] || return 0
  GOGC=${GOGC:-300} ${wrapper:-} "$bin/gotestsum" --format standard-quiet --jsonfile "$reports/$stage.json" -- \
    -count=1 -vet=off -timeout 50m -toolexec "'$here/cachelink.sh' '$links'" -tags "${tags:-}" "$@" ${RUN:+-run "$RUN"} $packages
}

# run_stage: runs $stage, and records the result.
run_stage() {
  local started=$SECONDS result=ok
  echo "=== $stage"
  if ! "stage_$stage"; then
    result=FAILED
    printf ' %s' "$stage" >> "$reports/failed"
  fi
  printf '%-14s %6d s  %s\n' "$stage" $((SECONDS - started)) "$result" >> "$reports/table"
}

run_stages() { for stage; do run_stage; done; }

# run_all STAGE...: runs the stages of make soak in order, and then those of the gate in two lanes, because the
# tests often wait. Unlike background jobs, both sides of a pipeline stop on Ctrl-C.
run_all() {
  local all first beside
  all=$(printf '%s\n' "$@" | grep -vx setup)
  run_stages $(grep -vxE 'test|verify|node|lint|race|devserver' <<< "$all")
  # The verify stage includes every test of the test stage.
  first=$(grep -x verify <<< "$all" || grep -x test <<< "$all" || grep -x node <<< "$all")
  # Lint never waits, so it is last: it uses the CPU time that the last tests leave.
  beside=$(for stage in node race devserver lint; do grep -x $stage <<< "$all"; done)
  [ -n "$first" ] || { run_stages $beside; return; }
  run_stages $(grep -vx "$first" <<< "$beside") &> "$reports/beside.log" | run_stages "$first" < /dev/null ||
    printf ' (a stage was aborted)' >> "$reports/failed"
  cat "$reports/beside.log"
}

# slowest TITLE PATTERN: ranks the go test events that have PATTERN after their package.
slowest() {
  printf '\nSlowest %s:\n' "$1"
  sed -nE 's#.*"Action":"(pass|fail)","Package":"example.com/fairlead/([^"]*)",'"$2"'"Elapsed":([0-9.]+).*#\4 \2 \3#p' "$reports"/*.json |
    sort -rn | awk 'NR <= 12 { printf "%6.0f s  %s %s\n", $1, $2, $3 }'
}

# repeat_failures: lists what failed again, because CI systems may show only the end of the output.
repeat_failures() {
  sed -nE 's#.*"Action":"fail","Package":"example.com/fairlead/([^"]*)","Test":"([^"]*)".*#FAIL \1 \2#p' "$reports"/*.json 2> /dev/null | head -n 15
  [[ $failed != *lint* ]] || grep -vE '^lint: .* s\)$' "$reports/lint.log" | tail -n 15
}

for stage in "$@"; do
  declare -F "stage_$stage" > /dev/null ||
    { echo "unknown stage $stage; choose from:" $(compgen -A function stage_ | cut -d_ -f2) >&2; exit 2; }
done
stages=("$@") setup_for=("$@")
[ "$*" != setup ] || setup_for=(verify race node)
rm -rf "$reports" && mkdir -p "$reports"
touch "$reports/failed"
mkdir -p "$links"
run_stages setup
[ -s "$reports/failed" ] || run_all "$@"
if [ -n "${PKG:-}${RUN:-}" ] && [ -e "$reports/selected" ] && ! grep -qs '"Action":"run"' "$reports"/*.json; then
  printf ' (PKG and RUN match no test)' >> "$reports/failed"
fi
table=$(< "$reports/table") failed=$(< "$reports/failed")

if compgen -G "$reports/*.json" > /dev/null; then
  slowest packages '()'
  slowest tests '"Test":"([^"/]*)",'
fi
repeat_failures
printf '\n%s\n%-14s %6d s\n' "$table" total $SECONDS
[ -z "$failed" ] || { echo "failed:$failed" >&2; exit 1; }
