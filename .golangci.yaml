# Run with `make lint`. If a rule is wrong, change it here and give the reason,
# instead of silencing it in the code.
version: "2"

run:
  build-tags: [gcp, node, soak]
  timeout: 15m

issues:
  # Report every issue, so that one run is enough to fix them all.
  max-issues-per-linter: 0
  max-same-issues: 0

formatters:
  enable: [gofmt, goimports]
  settings:
    goimports:
      # Import groups: the standard library, third parties, this module.
      local-prefixes: [example.com/fairlead]

linters:
  default: none
  enable:
    - depguard    # import rules between the layers in docs/architecture.md
    - errcheck    # unchecked errors
    - errorlint   # a wrapped error keeps its class only with errors.Is, errors.As and %w
    - forbidigo   # calls that break replay, and output that belongs in a log
    - gocyclo     # overly complex functions
    - gosec       # loose file permissions, command injection, weak randomness
    - govet       # suspicious constructs that compile
    - ineffassign # assignments that are never read
    - misspell    # misspellings, which break searches
    - nolintlint  # a nolint directive must name the linter and give a reason
    - revive      # doc comments on exported names, context first, error naming
    - staticcheck # bugs and deprecated calls
    - unused      # dead code

  settings:
    gocyclo:
      min-complexity: 12
    nolintlint:
      require-explanation: true
      require-specific: true
    staticcheck:
      # All but ST1000 and ST1020 to ST1022: revive already checks doc comments.
      checks: [all, -ST1000, -ST1020, -ST1021, -ST1022]

    forbidigo:
      analyze-types: true
      exclude-godoc-examples: false
      forbid:
        # Rules whose message contains "replay" apply only to workflows; see exclusions.
        - pattern: ^time\.(Now|Sleep|Since|Until|After|AfterFunc|Tick|NewTimer|NewTicker)$
          pkg: ^time$
          msg: "the wall clock differs on replay: use workflow.Now, workflow.Sleep or workflow.NewTimer"
        - pattern: .
          pkg: ^(math/rand|math/rand/v2|crypto/rand)$
          msg: "randomness differs on replay: let an activity or workflow.SideEffect draw it"
        - pattern: .
          pkg: ^os(/.*)?$
          msg: "files, variables and processes differ on replay: let an activity look at them"
        - pattern: ^workflow\.(MutableSideEffect|ExecuteLocalActivity)$
          pkg: ^go\.temporal\.io/sdk/workflow$
          msg: "it makes histories that nobody can read on replay: use an activity"
        # These apply to library code.
        - pattern: ^fmt\.Print(f|ln)?$
          pkg: ^fmt$
          msg: "standard output belongs to main and the local stack: return it or log it"
        - pattern: ^log\.(Fatal|Panic)(f|ln)?$
          pkg: ^log$
          msg: "it ends the process past every defer: return an error, main decides"

    depguard:
      rules:
        # A strict list allows only the packages that it names. Entries are prefixes,
        # unless they end with $.
        workflows-only-decide:
          list-mode: strict
          files: ["**/workflows/**", "!$test"]
          allow:
            - example.com/fairlead/temporal/wire
            - go.temporal.io/sdk/workflow
            - go.temporal.io/sdk/temporal
            - go.temporal.io/api/enums/v1
            - cmp$
            - errors$
            - fmt$
            - maps$
            - math$
            - reflect$ # reflection on values is deterministic
            - slices$
            - sort$
            - strconv$
            - strings$
            - time$ # for its types; forbidigo rejects reading the clock
          deny:
            - {pkg: example.com/fairlead/activities, desc: "a workflow names activities by their words in temporal/wire"}
            - {pkg: example.com/fairlead/api, desc: "what reaches a history is a struct of temporal/wire"}
            - {pkg: k8s.io, desc: "a workflow looks at nothing: activities read and write the cluster"}
            - {pkg: sigs.k8s.io, desc: "a workflow looks at nothing: activities read and write the cluster"}
            - {pkg: math/rand, desc: "randomness differs on replay"}
            - {pkg: os, desc: "files, variables and processes differ on replay"}
            - {pkg: net, desc: "the network differs on replay"}
            - {pkg: sync, desc: "a workflow is one coroutine at a time: use workflow.Channel, workflow.Go"}
            - {pkg: context, desc: "workflow.Context takes its place"}
        activities-know-no-callers:
          list-mode: lax
          files: ["**/activities/**", "!$test"]
          deny:
            - {pkg: example.com/fairlead/workflows, desc: "workflows call activities, never the other way"}
            - {pkg: example.com/fairlead/starter, desc: "the starter is above the activities"}
            - {pkg: example.com/fairlead/worker, desc: "the worker registers activities, they do not know it"}
            - {pkg: example.com/fairlead/api/server, desc: "activities ask the api over HTTP, like everybody"}
            - {pkg: example.com/fairlead/api/lease, desc: "leases belong to the api; ask it over HTTP"}
        activities-are-siblings:
          list-mode: lax
          files: ["**/activities/drain/**", "**/activities/instance/**", "**/activities/object/**", "**/activities/probe/**", "**/activities/sweep/**", "!$test"]
          deny:
            - {pkg: example.com/fairlead/activities/drain, desc: "what activities share is in activities/desired and activities/outcome"}
            - {pkg: example.com/fairlead/activities/instance, desc: "what activities share is in activities/desired and activities/outcome"}
            - {pkg: example.com/fairlead/activities/object, desc: "what activities share is in activities/desired and activities/outcome"}
            - {pkg: example.com/fairlead/activities/probe, desc: "what activities share is in activities/desired and activities/outcome"}
            - {pkg: example.com/fairlead/activities/sweep, desc: "what activities share is in activities/desired and activities/outcome"}
        addon-engine-knows-no-temporal:
          list-mode: lax
          files: ["**/activities/addon/*/**", "**/activities/git/**", "!$test"]
          deny:
            - {pkg: go.temporal.io, desc: "these are libraries: activities are made of them above"}
            - {pkg: example.com/fairlead/temporal, desc: "these are libraries: activities are made of them above"}
        manifests-are-light:
          list-mode: lax
          files: ["**/activities/addon/manifest/**", "!$test"]
          deny:
            - {pkg: helm.sh, desc: "what all parts of the engine share needs no Helm: activities/addon/render has it"}
            - {pkg: sigs.k8s.io/kustomize, desc: "what all parts of the engine share needs no kustomize: activities/addon/folder has it"}
            - {pkg: k8s.io/client-go, desc: "what all parts of the engine share knows no cluster"}
        providers-know-no-temporal:
          list-mode: lax
          files: ["**/activities/provider/**", "!$test"]
          deny:
            - {pkg: go.temporal.io, desc: "a provider is a library: activities/instance makes activities of it"}
            - {pkg: example.com/fairlead/temporal, desc: "a provider is a library: activities/instance makes activities of it"}
        server-reads-cache-and-leases:
          list-mode: lax
          files: ["**/api/server/**", "!$test"]
          deny:
            - {pkg: example.com/fairlead/activities, desc: "declare an interface in api/server, main hands the part over"}
            - {pkg: example.com/fairlead/workflows, desc: "a request never waits for a workflow"}
            - {pkg: go.temporal.io, desc: "serving needs no Temporal: declare an interface, main hands the part over"}
        leases-need-nothing:
          list-mode: lax
          files: ["**/api/lease/**", "!$test"]
          deny:
            - {pkg: k8s.io/client-go, desc: "leases are granted without the Kubernetes API"}
            - {pkg: sigs.k8s.io/controller-runtime, desc: "leases are granted without the Kubernetes API"}
            - {pkg: github.com/go-chi, desc: "the engine knows no HTTP: api/server does"}
            - {pkg: go.temporal.io, desc: "leases are granted without Temporal"}
            - {pkg: example.com/fairlead/activities, desc: "the engine is below its callers"}
            - {pkg: example.com/fairlead/api/server, desc: "the engine is below its callers"}
            - {pkg: example.com/fairlead/temporal, desc: "the engine tells notices: api/server knows whom"}
        engine-is-alone:
          list-mode: lax
          files: ["**/api/lease/*.go", "!$test"]
          deny:
            - {pkg: net/http, desc: "the engine knows no HTTP: api/server does"}
            - {pkg: database/sql, desc: "the engine knows a lease.Journal: a package of its own keeps it"}
            - {pkg: github.com/jackc/pgx, desc: "the engine knows a lease.Journal: api/lease/postgres keeps it"}
            - {pkg: go.etcd.io/bbolt, desc: "the engine knows a lease.Journal: api/lease/bolt keeps it"}
            - {pkg: example.com/fairlead/api/lease/, desc: "the engine is below its journals and its desk"}
        journals-need-only-the-engine:
          list-mode: lax
          files: ["**/api/lease/bolt/**", "**/api/lease/postgres/**", "!$test"]
          allow:
            - example.com/fairlead/api/lease$
          deny:
            - {pkg: example.com/fairlead, desc: "a journal keeps what the engine says, whatever that means"}
            - {pkg: net/http, desc: "api/server answers requests"}
        desk-needs-only-the-engine:
          list-mode: lax
          files: ["**/api/lease/desk/**", "!$test"]
          deny:
            - {pkg: net/http, desc: "the desk hands engines out: api/server answers requests"}
            - {pkg: example.com/fairlead/api/crawl, desc: "the desk knows candidates: api/server makes them of objects"}
            - {pkg: example.com/fairlead/api/lease/bolt, desc: "the desk takes a lease.Place: main hands it over"}
            - {pkg: example.com/fairlead/api/lease/postgres, desc: "the desk takes a lease.Place: main hands it over"}
        client-is-light:
          list-mode: strict
          files: ["**/api/client/*.go", "!$test"]
          allow:
            - $gostd
          deny:
            - {pkg: example.com/fairlead, desc: "a crawler imports the client alone: it speaks HTTP, like everybody"}
            - {pkg: k8s.io, desc: "whoever uses the client would have to take it too"}
        commands-speak-http:
          list-mode: lax
          files: ["**/api/addoncli/**", "**/api/cli/**", "**/api/leasecli/**", "!$test"]
          allow:
            - example.com/fairlead/api/cli$
            - example.com/fairlead/api/client$
            - example.com/fairlead/internal/pkg/text$
          deny:
            - {pkg: example.com/fairlead, desc: "the commands ask the api over HTTP, with api/client"}
        wire-is-the-bottom:
          list-mode: strict
          files: ["**/temporal/wire/**", "!$test"]
          allow:
            - $gostd
            - go.temporal.io/sdk/temporal$
          deny:
            - {pkg: example.com/fairlead, desc: "a history must not change with another package: copy what it needs"}
        connection-is-low:
          list-mode: lax
          files: ["**/temporal/conn/**", "!$test"]
          deny:
            - {pkg: example.com/fairlead/activities, desc: "the connection carries classes of errors, whoever has them"}
            - {pkg: example.com/fairlead/api, desc: "the connection knows no objects"}
            - {pkg: example.com/fairlead/workflows, desc: "the connection is below the workflows"}
        shared-by-activities:
          list-mode: lax
          files: ["**/activities/desired/**", "**/activities/outcome/**", "!$test"]
          deny:
            - {pkg: go.temporal.io, desc: "what activities share is no activity"}
        starter-only-wakes:
          list-mode: lax
          files: ["**/starter/**", "!$test"]
          deny:
            - {pkg: example.com/fairlead/activities, desc: "the starter decides and does nothing: it wakes workflows"}
            - {pkg: example.com/fairlead/worker, desc: "starter and worker run apart"}
        product-knows-no-tools:
          list-mode: lax
          files: ["**/activities/**", "**/api/**", "**/internal/**", "**/starter/**", "**/temporal/conn/**", "**/temporal/wire/**", "**/worker/**", "**/workflows/**", "!**/internal/dev/**", "!**/sopstest/**", "!$test"]
          allow:
            - example.com/fairlead/deploy/local/ports$ # names the process that holds a port
          deny:
            - {pkg: example.com/fairlead/bench, desc: "the benchmarks know the product from outside"}
            - {pkg: example.com/fairlead/deploy, desc: "the local stack is for people and tests"}
            - {pkg: example.com/fairlead/activities/provider/process/forward/forwardtest, desc: "only tests need it"}
            - {pkg: example.com/fairlead/activities/provider/providertest, desc: "only tests need it"}
            - {pkg: example.com/fairlead/api/client/clienttest, desc: "only tests need it"}
            - {pkg: example.com/fairlead/api/lease/desk/desktest, desc: "only tests need it"}
            - {pkg: example.com/fairlead/temporal/historytest, desc: "only tests need it"}
            - {pkg: example.com/fairlead/activities/addon/internal/sops/sopstest, desc: "only tests need it"}
        definitions-are-only-read:
          list-mode: strict
          files: ["**/api/addons/definition/**", "!$test"]
          allow:
            - $gostd
            - k8s.io/apimachinery
            - go.yaml.in/yaml
            - sigs.k8s.io/yaml
            - example.com/fairlead/api/addons/v1alpha1
          deny:
            - {pkg: example.com/fairlead/activities, desc: "a definition is a file: who fetches and renders comes later"}
        types-are-only-types:
          list-mode: strict
          files: ["**/api/addons/v1alpha1/*.go", "**/api/crawl/v1alpha1/*.go", "!$test"]
          allow:
            - $gostd
            - k8s.io/apimachinery
            - k8s.io/api/core/v1$
          deny:
            - {pkg: sigs.k8s.io/controller-runtime, desc: "whoever uses the types would have to take it too"}
            - {pkg: k8s.io/client-go, desc: "whoever uses the types would have to take it too"}
        app-is-below-the-commands:
          list-mode: lax
          files: ["**/internal/app/**", "!$test"]
          deny:
            - {pkg: example.com/fairlead/internal/cli, desc: "imports go from cli to dev to app"}
            - {pkg: example.com/fairlead/internal/dev, desc: "imports go from cli to dev to app"}
        no-second-way:
          list-mode: lax
          files: [$all]
          deny:
            - {pkg: github.com/pkg/errors, desc: "errors and fmt wrap"}
            - {pkg: github.com/stretchr/testify, desc: "tests compare with go-cmp"}
            - {pkg: io/ioutil, desc: "io and os have it"}
            - {pkg: "math/rand$", desc: "math/rand/v2"}

  exclusions:
    # Skip generated code.
    generated: strict
    rules:
      - linters: [forbidigo]
        path-except: ^workflows/
        text: replay
      - linters: [forbidigo] # workflow tests read recorded histories and use the wall clock
        path: ^workflows/.*_test\.go$
        text: replay
      - linters: [forbidigo] # commands and the local stack print to standard output
        path: ^([^/]+\.go|deploy/local/.*|temporal/devserver/main\.go)$
        text: standard output
      - linters: [gosec] # tests run programs, write files and listen on loopback
        path: _test\.go$
      - linters: [gocyclo] # all subtests of a test count as one function
        path: _test\.go$
      - linters: [revive] # tests use blank imports, and fakes have unused parameters
        path: _test\.go$
        text: unused-parameter|blank-imports
