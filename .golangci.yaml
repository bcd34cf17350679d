# Run with `make lint`. If a rule is wrong, change it here and give the reason,
# instead of silencing it in the code.
version: "2"

run:
  build-tags: [ec2, gcp, hetzner, node, soak, verify]
  # A first run shares the cores with the tests.
  timeout: 1h

issues:
  # Report every issue, so that one run is enough to fix them all.
  max-issues-per-linter: 0
  max-same-issues: 0

formatters:
  enable: [gofmt, gci]
  settings:
    gci:
      # Import groups: the standard library, third parties, this module.
      sections: [standard, default, prefix(example.com/fairlead)]

linters:
  default: none
  enable:
    - depguard    # import rules between the layers in docs/development/architecture.md
    - errcheck    # unchecked errors
    - errorlint   # a wrapped error keeps its class only with errors.Is, errors.As and %w
    - exhaustive  # a switch with the comment exhaustive:enforce must name every constant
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
    exhaustive:
      explicit-exhaustive: true
    gocyclo:
      min-complexity: 20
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
          msg: "randomness differs on replay: use an activity or workflow.SideEffect"
        - pattern: .
          pkg: ^os(/.*)?$
          msg: "files, environment variables and processes differ on replay: access them in an activity"
        - pattern: ^workflow\.(MutableSideEffect|ExecuteLocalActivity)$
          pkg: ^go\.temporal\.io/sdk/workflow$
          msg: "this call records opaque markers, which make replay hard to debug: use an activity"
        # These apply to library code.
        - pattern: ^fmt\.Print(f|ln)?$
          pkg: ^fmt$
          msg: "only main and the local stack may write to standard output: return or log the text"
        - pattern: ^log\.(Fatal|Panic)(f|ln)?$
          pkg: ^log$
          msg: "library code must not exit or panic: return an error to main"

    depguard:
      rules:
        # A strict list allows only the packages that it names. Entries are prefixes,
        # unless they end with $.
        workflows:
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
            - {pkg: example.com/fairlead/activities, desc: "workflows call activities by the names declared in temporal/wire"}
            - {pkg: example.com/fairlead/api, desc: "types stored in workflow histories belong in temporal/wire"}
            - {pkg: k8s.io, desc: "workflows must not access Kubernetes: use an activity"}
            - {pkg: sigs.k8s.io, desc: "workflows must not access Kubernetes: use an activity"}
            - {pkg: math/rand, desc: "randomness differs on replay: use an activity or workflow.SideEffect"}
            - {pkg: os, desc: "files, environment variables and processes differ on replay: access them in an activity"}
            - {pkg: net, desc: "network calls differ on replay: use an activity"}
            - {pkg: sync, desc: "native synchronization blocks the workflow scheduler: use workflow.Channel and workflow.Go"}
            - {pkg: context, desc: "use workflow.Context"}
        activities:
          list-mode: lax
          files: ["**/activities/**", "**/internal/addons/promotion/**", "**/internal/addons/watch/**", "!$test"]
          deny:
            - {pkg: example.com/fairlead/workflows, desc: "workflows call activities, not the reverse"}
            - {pkg: example.com/fairlead/starter, desc: "activities must not depend on the starter"}
            - {pkg: example.com/fairlead/worker, desc: "the worker registers activities, so they must not depend on it"}
            - {pkg: example.com/fairlead/api/server, desc: "activities call the API over HTTP"}
            - {pkg: example.com/fairlead/api/lease, desc: "the API owns the leases: call it over HTTP"}
        independent-activities:
          list-mode: lax
          files: ["**/activities/drain/**", "**/activities/instance/**", "**/activities/object/**", "**/activities/probe/**", "**/activities/sweep/**", "!$test"]
          deny:
            - {pkg: example.com/fairlead/activities/drain, desc: "move shared code to activities/desired or activities/outcome"}
            - {pkg: example.com/fairlead/activities/instance, desc: "move shared code to activities/desired or activities/outcome"}
            - {pkg: example.com/fairlead/activities/object, desc: "move shared code to activities/desired or activities/outcome"}
            - {pkg: example.com/fairlead/activities/probe, desc: "move shared code to activities/desired or activities/outcome"}
            - {pkg: example.com/fairlead/activities/sweep, desc: "move shared code to activities/desired or activities/outcome"}
        addon-libraries:
          list-mode: lax
          files: ["**/activities/addon/*/**", "**/activities/git/**", "**/internal/addons/promotion/gate/**", "**/internal/addons/watch/**", "!$test"]
          deny:
            - {pkg: go.temporal.io, desc: "these libraries must not depend on Temporal: wrap them in an activity"}
            - {pkg: example.com/fairlead/temporal, desc: "these libraries must not depend on Temporal: wrap them in an activity"}
        addon-manifest:
          list-mode: lax
          files: ["**/activities/addon/manifest/**", "!$test"]
          deny:
            - {pkg: helm.sh, desc: "the whole add-on engine imports manifest: use Helm in activities/addon/render"}
            - {pkg: sigs.k8s.io/kustomize, desc: "the whole add-on engine imports manifest: use kustomize in activities/addon/folder"}
            - {pkg: k8s.io/client-go, desc: "the whole add-on engine imports manifest, so it must not access a cluster"}
        providers:
          list-mode: lax
          files: ["**/activities/provider/**", "!$test"]
          deny:
            - {pkg: go.temporal.io, desc: "providers must not depend on Temporal: activities/instance wraps them in activities"}
            - {pkg: example.com/fairlead/temporal, desc: "providers must not depend on Temporal: activities/instance wraps them in activities"}
        api-server:
          list-mode: lax
          files: ["**/api/server/**", "!$test"]
          deny:
            - {pkg: example.com/fairlead/activities, desc: "declare an interface in api/server, and inject the implementation from internal/app"}
            - {pkg: example.com/fairlead/workflows, desc: "HTTP requests must not wait for a workflow"}
            - {pkg: go.temporal.io, desc: "the API must work without Temporal: declare an interface, and inject the implementation from internal/app"}
        lease-packages:
          list-mode: lax
          files: ["**/api/lease/**", "!$test"]
          deny:
            - {pkg: k8s.io/client-go, desc: "leasing must work without the Kubernetes API"}
            - {pkg: sigs.k8s.io/controller-runtime, desc: "leasing must work without the Kubernetes API"}
            - {pkg: github.com/go-chi, desc: "HTTP handling belongs in api/server"}
            - {pkg: go.temporal.io, desc: "leasing must work without Temporal"}
            - {pkg: example.com/fairlead/activities, desc: "the lease engine must not depend on its callers"}
            - {pkg: example.com/fairlead/api/server, desc: "the lease engine must not depend on its callers"}
            - {pkg: example.com/fairlead/temporal, desc: "the lease engine only emits notices: api/server delivers them"}
        lease-engine:
          list-mode: lax
          files: ["**/api/lease/*.go", "!$test"]
          deny:
            - {pkg: net/http, desc: "HTTP handling belongs in api/server"}
            - {pkg: database/sql, desc: "the engine uses lease.Journal: implement storage in a separate package"}
            - {pkg: github.com/jackc/pgx, desc: "the engine uses lease.Journal: PostgreSQL code belongs in api/lease/postgres"}
            - {pkg: go.etcd.io/bbolt, desc: "the engine uses lease.Journal: bbolt code belongs in api/lease/bolt"}
            - {pkg: example.com/fairlead/api/lease/, desc: "api/lease must not import its subpackages, which depend on it"}
        lease-journals:
          list-mode: lax
          files: ["**/api/lease/bolt/**", "**/api/lease/postgres/**", "!$test"]
          allow:
            - example.com/fairlead/api/lease$
          deny:
            - {pkg: example.com/fairlead, desc: "a journal only stores the engine's records, so it may import only api/lease"}
            - {pkg: net/http, desc: "HTTP handling belongs in api/server"}
        lease-desk:
          list-mode: lax
          files: ["**/api/lease/desk/**", "!$test"]
          deny:
            - {pkg: net/http, desc: "HTTP handling belongs in api/server"}
            - {pkg: example.com/fairlead/api/crawl, desc: "use lease.Candidate: api/server converts Proxy objects to candidates"}
            - {pkg: example.com/fairlead/api/lease/bolt, desc: "use the lease.Place interface: internal/app injects the implementation"}
            - {pkg: example.com/fairlead/api/lease/postgres, desc: "use the lease.Place interface: internal/app injects the implementation"}
        api-client:
          list-mode: strict
          files: ["**/api/client/*.go", "!$test"]
          allow:
            - $gostd
          deny:
            - {pkg: example.com/fairlead, desc: "crawlers import the client, so it must not depend on the rest of Fairlead"}
            - {pkg: k8s.io, desc: "every user of the client would inherit this dependency"}
        api-commands:
          list-mode: lax
          files: ["**/api/addoncli/**", "**/api/cli/**", "**/api/leasecli/**", "!$test"]
          allow:
            - example.com/fairlead/internal/pkg/plaintext
            - example.com/fairlead/internal/pkg/commands/foreground$
            - example.com/fairlead/internal/pkg/commands/localserver$
            - example.com/fairlead/api/cli$
            - example.com/fairlead/api/client$
            - example.com/fairlead/internal/pkg/commands/contexts$
            - example.com/fairlead/internal/pkg/messages/plantext$
            - example.com/fairlead/internal/pkg/commands/prompt$
            - example.com/fairlead/internal/pkg/messages/text$
          deny:
            - {pkg: example.com/fairlead, desc: "these commands call the API over HTTP: use api/client"}
        temporal-wire:
          list-mode: strict
          files: ["**/temporal/wire/**", "!$test"]
          allow:
            - $gostd
            - go.temporal.io/sdk/converter$ # for payloads that people type
            - go.temporal.io/sdk/temporal$
          deny:
            - {pkg: example.com/fairlead, desc: "a change in another package must not alter workflow histories: copy the type into temporal/wire"}
        temporal-conn:
          list-mode: lax
          files: ["**/temporal/conn/**", "!$test"]
          deny:
            - {pkg: example.com/fairlead/activities, desc: "temporal/conn converts error classes without importing the packages that define them"}
            - {pkg: example.com/fairlead/api, desc: "temporal/conn must not depend on API packages"}
            - {pkg: example.com/fairlead/workflows, desc: "temporal/conn must not depend on workflows"}
        activity-helpers:
          list-mode: lax
          files: ["**/activities/desired/**", "**/activities/outcome/**", "!$test"]
          deny:
            - {pkg: go.temporal.io, desc: "helpers shared by activities must not depend on Temporal"}
        starter:
          list-mode: lax
          files: ["**/starter/**", "!$test"]
          deny:
            - {pkg: example.com/fairlead/activities, desc: "the starter only signals workflows: side effects belong in activities"}
            - {pkg: example.com/fairlead/worker, desc: "the starter and the worker run as separate processes"}
        production-code:
          list-mode: lax
          files: ["**/activities/**", "**/api/**", "**/internal/**", "**/starter/**", "**/temporal/conn/**", "**/temporal/wire/**", "**/worker/**", "**/workflows/**", "!**/internal/dev/**", "!**/internal/server/**", "!**/sopstest/**", "!$test"]
          allow:
            - example.com/fairlead/deploy/local/ports$ # names the process that holds a port
          deny:
            - {pkg: example.com/fairlead/bench, desc: "production code must not import benchmarks"}
            - {pkg: example.com/fairlead/deploy, desc: "only internal/server, internal/dev and tests may start the servers in deploy"}
            - {pkg: example.com/fairlead/activities/provider/process/forward/forwardtest, desc: "only tests may import this package"}
            - {pkg: example.com/fairlead/activities/provider/providertest, desc: "only tests may import this package"}
            - {pkg: example.com/fairlead/api/client/clienttest, desc: "only tests may import this package"}
            - {pkg: example.com/fairlead/api/lease/desk/desktest, desc: "only tests may import this package"}
            - {pkg: example.com/fairlead/temporal/historytest, desc: "only tests may import this package"}
            - {pkg: example.com/fairlead/activities/addon/internal/sops/sopstest, desc: "only tests may import this package"}
        test-helpers:
          list-mode: lax
          files: [$all, "!$test", "!**/internal/testutil/**", "!**/bench/**", "!**/historytest/**", "!**/localtest/**", "!**/providertest/**", "!**/sopstest/**"]
          deny:
            - {pkg: example.com/fairlead/internal/testutil, desc: "only tests and their helper packages may import this package"}
        addon-definitions:
          list-mode: strict
          files: ["**/api/addons/definition/**", "!$test"]
          allow:
            - $gostd
            - k8s.io/apimachinery
            - go.yaml.in/yaml
            - sigs.k8s.io/yaml
            - example.com/fairlead/api/addons/v1alpha1
          deny:
            - {pkg: example.com/fairlead/activities, desc: "this package only handles definition files: fetching and rendering belong in activities"}
        api-types:
          list-mode: strict
          files: ["**/api/addons/v1alpha1/*.go", "**/api/crawl/v1alpha1/*.go", "!$test"]
          allow:
            - $gostd
            - k8s.io/apimachinery
            - k8s.io/api/core/v1$
          deny:
            - {pkg: sigs.k8s.io/controller-runtime, desc: "every user of the API types would inherit this dependency"}
            - {pkg: k8s.io/client-go, desc: "every user of the API types would inherit this dependency"}
        app:
          list-mode: lax
          files: ["**/internal/app/**", "!$test"]
          deny:
            - {pkg: example.com/fairlead/internal/cli, desc: "the commands import internal/app, not the reverse"}
            - {pkg: example.com/fairlead/internal/dev, desc: "the commands import internal/app, not the reverse"}
            - {pkg: example.com/fairlead/internal/server, desc: "the commands import internal/app, not the reverse"}
        server:
          list-mode: lax
          files: ["**/internal/server/**", "!$test"]
          deny:
            - {pkg: example.com/fairlead/internal/dev, desc: "internal/dev builds on internal/server, not the reverse"}
        proxy-job:
          list-mode: lax
          files: ["**/internal/proxies/**", "**/activities/provider/**", "**/activities/pool/**", "**/activities/probe/**", "**/api/lease/**", "**/api/crawl/**", "!$test"]
          deny:
            - {pkg: example.com/fairlead/internal/addons, desc: "the two jobs are independent: move shared code to internal/pkg"}
            - {pkg: example.com/fairlead/internal/pkg/keyservice, desc: "the two jobs are independent"}
            - {pkg: example.com/fairlead/activities/addon, desc: "the two jobs are independent: move shared code to internal/pkg"}
            - {pkg: example.com/fairlead/api/addons, desc: "the two jobs are independent: move shared code to internal/pkg"}
        addon-job:
          list-mode: lax
          files: ["**/internal/addons/**", "**/internal/pkg/keyservice/**", "**/activities/addon/**", "**/activities/git/**", "**/activities/gitsync/**", "**/api/addons/**", "!$test"]
          deny:
            - {pkg: example.com/fairlead/internal/proxies, desc: "the two jobs are independent: move shared code to internal/pkg"}
            - {pkg: example.com/fairlead/activities/provider, desc: "the two jobs are independent: move shared code to internal/pkg"}
            - {pkg: example.com/fairlead/api/lease, desc: "the two jobs are independent: move shared code to internal/pkg"}
        superseded-packages:
          list-mode: lax
          files: [$all]
          deny:
            - {pkg: github.com/pkg/errors, desc: "use errors and fmt.Errorf"}
            - {pkg: github.com/stretchr/testify, desc: "use go-cmp"}
            - {pkg: io/ioutil, desc: "deprecated: use io and os"}
            - {pkg: "math/rand$", desc: "use math/rand/v2"}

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
      - linters: [depguard] # test helpers are not production code
        path: ^internal/testutil/
        text: production-code
      - linters: [depguard] # these only parse a field of a definition
        path: ^api/addons/definition/
        text: internal/addons/(giturl|promotion/window)'
      - linters: [depguard] # the workflows' own helpers follow the same rules as they do
        path: ^workflows/
        text: import 'example.com/fairlead/workflows/internal/
      - linters: [gosec] # tests run programs, write files and listen on loopback
        path: _test\.go$
      - linters: [gocyclo] # all subtests of a test count as one function
        path: _test\.go$
      - linters: [revive] # tests use blank imports, and fakes have unused parameters
        path: _test\.go$
        text: unused-parameter|blank-imports
