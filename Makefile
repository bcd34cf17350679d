.DEFAULT_GOAL := help
.PHONY: help build install dist image publish publish-image publish-chart publish-archives dev tools lint vulncheck generate test verify gate test-unit test-ec2 test-gcp test-hetzner soak compat bench chaos-harness chaos chaos-ec2 chaos-gcp chaos-hetzner chaos-lease chaos-addon record clean

BIN ?= $(CURDIR)/.bin
VERSION := $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)
export BIN
export FAIRLEAD_BIN := $(abspath $(BIN))
# Build flags are part of Go's cache key, so these must match deploy/tools/common.sh.
export GOWORK := off
export CGO_ENABLED := 0
# Every binary is stripped, so the compiler need not generate debug information.
export GOFLAGS := -buildvcs=false -trimpath -gcflags=all=-dwarf=false

# These goals start servers. Refuse them before anything is compiled.
linux_goals := $(filter dev test verify gate test-unit soak compat bench chaos%,$(MAKECMDGOALS))
ifneq ($(and $(linux_goals),$(filter-out Linux,$(shell uname))),)
$(error make $(linux_goals) requires Linux, so run it in a Linux VM. On this system, `make build` or `make install` gives you the client commands, and `go test -short ./...` runs the tests that start no server)
endif

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "make %-16s %s\n", $$1, $$2 }' $(firstword $(MAKEFILE_LIST))

# At the default GOGC, the compiler spends much of a cold build collecting garbage.
# With one compiler per core, further threads in each only compete.
build: ## build .bin/fairlead
	cores=$$(getconf _NPROCESSORS_ONLN); GOMAXPROCS=$$(((cores + 1) / 2)) GOGC=$(or $(GOGC),400) GOMEMLIMIT=$(or $(GOMEMLIMIT),4GiB) \
	  go build -p $$cores -ldflags '-s -w -X main.version=$(VERSION)' -o "$(BIN)/fairlead" .

dev: build ## run the local stack; NODE=1 adds a node for pods, KVM=1 a libvirt host, GCP=1 a GCE emulator; ARGS=--clean starts empty
	@$(if $(NODE),deploy/images/build.sh)
	@$(if $(KVM),deploy/tools/setup.sh kvm)
	@exec "$(BIN)/fairlead" dev --build-script deploy/tools/build.sh $(if $(NODE),--node) $(if $(KVM),--kvm) $(if $(GCP),--gcp-emulator) $(ARGS)

PREFIX ?= $(HOME)/.local
# Servers to compile and install for `fairlead server` and `fairlead dev`, which run only on Linux. Kubernetes may be
# prebuilt. Temporal may not, because the Temporal CLI's server accepts every local user.
PREBUILT = $(MAMBA_EXE)$(CONDA_EXE)$(shell command -v micromamba || command -v mamba || command -v conda || command -v kube-apiserver)
SERVERS ?= $(if $(filter Linux,$(shell uname)),$(strip $(if $(PREBUILT),,etcd kube-apiserver kube-controller-manager kubectl) temporal-devserver))
install: build ## install fairlead and its Temporal server under PREFIX (default ~/.local); SERVERS= compiles no server
	install -d "$(DESTDIR)$(PREFIX)/bin"
	install "$(BIN)/fairlead" "$(DESTDIR)$(PREFIX)/bin/"
	$(if $(SERVERS),deploy/tools/build.sh $(SERVERS))
	$(if $(SERVERS),install -D -t "$(DESTDIR)$(PREFIX)/libexec/fairlead" $(SERVERS:%="$(BIN)/%"))

PLATFORMS ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64
dist: ## build release archives, for Linux also with the servers, in dist/; PLATFORMS=linux/amd64 selects
	@deploy/tools/dist.sh $(VERSION) $(PLATFORMS)

IMAGE ?= fairlead:dev
image: ## build the container image as .bin/images/fairlead.tar, without Docker; IMAGE=name:tag
	@GOOS=linux $(MAKE) --no-print-directory build BIN="$(BIN)/images"
	deploy/image.sh "$(BIN)/images/fairlead" $(IMAGE) "$(BIN)/images/fairlead.tar"

# The GitHub release comes last, because it announces the other two.
publish: ## publish the image, the chart and the archives of make dist; REGISTRY=host/path
	@$(MAKE) --no-print-directory -j1 publish-image publish-chart publish-archives

publish-image: ## push the Linux binaries in dist/ as the multi-architecture image REGISTRY/fairlead
	@deploy/tools/publish.sh image '$(VERSION)' '$(REGISTRY)'

publish-chart: ## push the chart to oci://REGISTRY/charts/fairlead
	@deploy/tools/publish.sh chart '$(VERSION)' '$(REGISTRY)'

publish-archives: ## create a GitHub release with the archives in dist/
	@deploy/tools/publish.sh archives '$(VERSION)'

tools: ## compile the pinned servers and tools, and as root the node's images
	@deploy/tools/build.sh $$(deploy/tools/build.sh --list)
	@[ "$$(id -u)" != 0 ] || deploy/images/build.sh

lint: ## run the static checks
	@deploy/tools/lint.sh

vulncheck: ## check every module against the Go vulnerability database (requires Internet access)
	@deploy/tools/vulncheck.sh

generate: ## generate deepcopy functions, CRDs, RBAC and docs/reference from the Go code
	@deploy/tools/generate.sh

# Keep make from expanding a $ in these regular expressions.
override PKG := $(value PKG)
override RUN := $(value RUN)
export PKG RUN

test_stages = test
verify_stages = verify race node lint
test: gate ## run the package tests and the tutorial, unless their results are cached; needs no root; PKG and RUN select; FROM_SOURCE=1 compiles the newest servers
verify: gate ## run those without cached results, the end-to-end and differential tests, lint and the race detector; requires root; STAGES selects
test verify:
	@:

# `make test verify` is a single run, so that no test runs twice.
gate:
	@deploy/tools/test.sh $(or $(STAGES),$(foreach goal,$(MAKECMDGOALS),$($(goal)_stages)))

test-unit: ## run most of the gate: every Go test that needs no root, the concurrent ones under the race detector
	@deploy/tools/test.sh verify race

test-ec2: ## run the provider tests in REGION of your real AWS account; this creates billable instances
	$(if $(REGION),,$(error set REGION to an AWS region that has a default VPC))
	go test -tags ec2 -count=1 -timeout 4h -v -run TestRealAccount ./activities/provider/ec2 -args -region=$(REGION) $(ARGS)

ZONE ?= us-central1-a
test-gcp: ## run the provider tests in the real GCP project PROJECT; this creates billable VMs
	$(if $(PROJECT),,$(error set PROJECT to a GCP project ID))
	go test -tags gcp -count=1 -timeout 4h -v -run TestRealProject ./activities/provider/gcp -args -project=$(PROJECT) -zone=$(ZONE)

test-hetzner: ## run the provider tests in LOCATION of the real Hetzner project of HCLOUD_TOKEN; this creates billable servers
	$(if $(LOCATION),,$(error set LOCATION to a Hetzner location, such as fsn1))
	go test -tags hetzner -count=1 -timeout 4h -v -run TestRealProject ./activities/provider/hetzner -args -location=$(LOCATION) $(ARGS)

soak compat: export FROM_SOURCE = 1
soak: ## run the slow, random and timed tests on the newest servers; LONG=1 uses the full sizes; STAGES, PKG and RUN select
	@deploy/tools/test.sh $(or $(STAGES),compat soak timed soak-node timed-node devserver harnesses macos soak-race fuzz chaos chaos-lease)

compat: ## test an upgrade from each release
	@deploy/tools/test.sh compat

BENCH ?= .
COUNT ?= 1
bench_flags = -vet=off -count 1 -run '^$$' -bench '$(BENCH)' -benchtime 1x
# Crawl has a package and flags of its own, and needs no servers.
only_crawl = $(filter Crawl Crawl/%,$(BENCH))
bench: ## run the benchmarks; BENCH=regexp selects, COUNT=5 repeats, SIZES='-parked 1000' shrinks
	@deploy/tools/setup.sh bench
	@$(if $(only_crawl),,deploy/tools/build.sh etcd kube-apiserver temporal-devserver helm)
	@for i in $$(seq $(COUNT)); do \
	  $(if $(only_crawl),,go test ./bench $(bench_flags) -timeout 3h -args $(filter-out -crawl.%,$(SIZES)) || exit 1;) \
	  go test ./bench/crawl $(bench_flags) -timeout 12h -args $(filter -crawl.%,$(SIZES)) || exit 1; \
	done

# The seed of the chaos runs; 0 picks a random one.
SEED ?= 0

run_chaos = "$(BIN)/chaos" -bin-dir "$(BIN)" -lifecycles $(N) -seed $(SEED) $(ARGS)
chaos-harness:
	@deploy/tools/build.sh etcd kube-apiserver temporal-devserver
	@go build -o "$(BIN)/chaos" ./bench/chaos

chaos: N ?= 100
chaos: chaos-harness ## run N=100 Proxy lifecycles with injected faults; SEED repeats a run
	@$(run_chaos)

chaos-ec2 chaos-gcp chaos-hetzner: N ?= 200
chaos-ec2: chaos-harness ## run N=200 Proxy lifecycles on moto, an EC2 emulator
	@deploy/tools/setup.sh chaos-ec2
	@$(run_chaos) -cloud=ec2

chaos-gcp: chaos-harness ## run N=200 Proxy lifecycles on the Compute Engine emulator
	@$(run_chaos) -cloud=gcp

chaos-hetzner: chaos-harness ## run N=200 Proxy lifecycles on the fake of Hetzner Cloud
	@$(run_chaos) -cloud=hetzner

chaos-lease: N ?= 50
chaos-lease: M ?= 20
chaos-lease: build ## kill the lease API N=50 times under load, then run M=20 rounds of failovers (requires root)
	@deploy/tools/build.sh etcd kube-apiserver
	@go build -o "$(BIN)/chaos-lease" ./bench/leases
	@"$(BIN)/chaos-lease" -bin-dir "$(BIN)" -kills $(N) -blows $(M) -seed $(SEED) $(BOUNDS)

chaos-addon: N ?= 0
chaos-addon: build ## kill the worker before and after each write of an Addon's lifecycle; N limits the kills
	@deploy/tools/build.sh etcd kube-apiserver temporal-devserver
	@go build -o "$(BIN)/chaos-addon" ./bench/addons
	@"$(BIN)/chaos-addon" -bin-dir "$(BIN)" -lives $(N) -seed $(SEED) $(ADDON_ARGS)

# The histories of released versions are in archives. The others are deleted first, because a scenario may now have fewer runs.
record: ## record the histories of the unreleased plan versions for the replay tests
	@deploy/tools/build.sh temporal-devserver
	rm -f workflows/testdata/*/*.json
	go test -count=1 -run '^TestRecord(GitSync|Pool)?$$' $$(grep -rl --include='*_test.go' 'flag.Bool("record"' workflows | xargs dirname | sed 's|^|./|') -record

clean: ## delete .bin and dist; .fairlead and the tool cache are retained
	rm -rf "$(BIN)" dist
