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
        # Rules whose message contains "YAML limit" apply only where a repository is read; see exclusions.
        - pattern: ^\w+\.(Unmarshal(Strict)?|Load|New(YAML(To|Or)JSON)?Decoder|NewLoader|(YAML)?ToJSON(Strict)?|(Must)?Parse|ReadFile|ConvertJSONToYamlNode)$
          pkg: ^(sigs\.k8s\.io/yaml(/.*)?|(go\.yaml\.in/yaml/|gopkg\.in/yaml\.)v\d|k8s\.io/apimachinery/pkg/util/yaml|sigs\.k8s\.io/kustomize/kyaml/yaml)$
          msg: &decoder "this decoder has no YAML limit: use fileutil.YAMLLimit.Read, or run it in an isolate.Job"
        - pattern: ^\w+\.(ByteReader|ByteReadWriter|FromBytes|ParseAll|LocalPackage\w+|Factory\.\w*FromBytes|Kustomization\.Unmarshal|MakeKustomizer)$
          pkg: ^sigs\.k8s\.io/kustomize/
          msg: *decoder
        - pattern: ^\w+\.(ReadValues(File)?|LoadChartfile|LoadIndexFile|SortManifests)$
          pkg: ^helm\.sh/
          msg: *decoder
        - pattern: ^manifest\.(Parse|ParseHelm|Values)$
          pkg: ^example\.com/fairlead/internal/addons/manifest$
          msg: "this parser has no YAML limit: use manifest.ParseHelmWithin or manifest.ValuesWithin, or run it in an isolate.Job"

    # The layers of docs/development/architecture.md, from the bottom up. An entry is a prefix, unless it ends with $, and
    # the longest one that matches decides. Tests, and the helper packages whose name ends with "test", may import any layer.
    depguard:
      rules:
        contracts:
          list-mode: strict
          files: ["**/api/*/v1alpha1/**", "!$test"]
          allow: [$gostd, k8s.io/apimachinery, k8s.io/api/core/v1$]
        client:
          list-mode: strict
          files: ["**/api/client/**", "!**/*test/**", "!$test"]
          allow: [$gostd, example.com/fairlead/api/client/leasewire$]
        wire:
          list-mode: strict
          files: ["**/temporal/wire/**", "!$test"]
          allow: [$gostd, go.temporal.io/sdk/converter$, go.temporal.io/sdk/temporal$]
        helpers:
          list-mode: lax
          files: ["**/internal/pkg/**", "**/temporal/**", "!**/deploy/**", "!**/*test/**", "!$test"]
          deny:
            - {pkg: example.com/fairlead/internal/addons, desc: &helpers "the helpers are below the engines"}
            - {pkg: example.com/fairlead/internal/proxies, desc: *helpers}
            - {pkg: example.com/fairlead/internal/status, desc: *helpers}
        engines:
          list-mode: lax
          files: ["**/internal/addons/**", "**/internal/proxies/**", "!**/*test/**", "!$test"]
          deny:
            - {pkg: example.com/fairlead/internal/status, desc: "the status reads the engines, not the reverse"}
            - {pkg: go.temporal.io, desc: "an engine must not depend on Temporal: wrap it in an activity"}
        proxy-job:
          list-mode: lax
          files: ["**/internal/proxies/**", "**/activities/{pool,provider,proxy}/**", "!$test"]
          deny:
            - {pkg: example.com/fairlead/internal/addons, desc: &jobs "the two jobs are independent: move shared code to internal/pkg"}
            - {pkg: example.com/fairlead/activities/addon, desc: *jobs}
            - {pkg: example.com/fairlead/api/addons, desc: *jobs}
        addon-job:
          list-mode: lax
          files: ["**/internal/addons/**", "**/activities/{addon,gitsync}/**", "!$test"]
          deny:
            - {pkg: example.com/fairlead/internal/proxies, desc: *jobs}
            - {pkg: example.com/fairlead/activities/provider, desc: *jobs}
        below-shells:
          list-mode: lax
          files: ["**/internal/{addons,pkg,proxies,status}/**", "**/temporal/**", "!**/deploy/**", "!**/*test/**", "!$test"]
          deny:
            - {pkg: example.com/fairlead/activities, desc: &shells "only the worker, the starter and the commands join the shells: declare an interface"}
            - {pkg: example.com/fairlead/api/server, desc: *shells}
            - {pkg: example.com/fairlead/workflows, desc: *shells}
        workflows:
          list-mode: strict
          files: ["**/workflows/**", "!$test"]
          allow:
            - example.com/fairlead/temporal/wire
            - example.com/fairlead/workflows/internal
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
          files: ["**/activities/**", "!$test"]
          deny:
            - {pkg: example.com/fairlead/api/server, desc: "activities call the API over HTTP"}
            - {pkg: example.com/fairlead/workflows, desc: "workflows call activities, not the reverse"}
        providers:
          list-mode: lax
          files: ["**/activities/provider/**", "!$test"]
          deny:
            - {pkg: go.temporal.io, desc: &providers "providers must not depend on Temporal: activities/proxy wraps them"}
            - {pkg: example.com/fairlead/temporal, desc: *providers}
        api-server:
          list-mode: lax
          files: ["**/api/server/**", "!$test"]
          deny:
            - {pkg: example.com/fairlead/activities, desc: &api "the API must work without Temporal: declare an interface, and inject it in cmd/app"}
            - {pkg: example.com/fairlead/workflows, desc: *api}
            - {pkg: go.temporal.io, desc: *api}
        below-processes:
          list-mode: lax
          files: ["**/{activities,api,internal,temporal}/**", "!**/{bench,deploy}/**", "!**/*test/**", "!$test"]
          deny:
            - {pkg: example.com/fairlead/starter, desc: &processes "the worker and the starter are above the shells"}
            - {pkg: example.com/fairlead/worker, desc: *processes}
        below-deploy:
          list-mode: lax
          files: ["**/{activities,api,internal,starter,temporal,worker}/**", "!**/{bench,deploy}/**", "!**/*test/**", "!$test"]
          deny:
            - {pkg: example.com/fairlead/deploy, desc: "only the commands and tests may start the servers in deploy"}
        below-commands:
          list-mode: lax
          files: ["**/{activities,api,deploy,internal,starter,temporal,worker}/**", "!**/bench/**", "!**/*test/**", "!$test"]
          deny:
            - {pkg: example.com/fairlead/cmd, desc: "the commands import the other layers, not the reverse"}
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
      - linters: [forbidigo]
        path-except: ^(internal/addons|activities|api/server)/
        text: YAML limit
      - linters: [forbidigo] # tests decode their own fixtures
        path: (_test\.go$|/[a-z]+test/)
        text: YAML limit
      - linters: [forbidigo] # these files decode only in the limited child: for a build, a chart or a substitution
        path: ^internal/addons/(folder/(admit|aliases|directory|expand|generator|guess|inflate|kustomize|own|patch|plain|plugin|remote|secrets|targets)|render/(ownapis|render|set)|source/objects)\.go$
        text: YAML limit
      - linters: [forbidigo] # these implement the child's parsers, which manifest/checked.go calls after it has measured
        path: ^internal/addons/manifest/(checked|duplicate|yaml)\.go$
        text: YAML limit
      - linters: [gosec] # tests run programs, write files and listen on loopback
        path: _test\.go$
      - linters: [gocyclo] # all subtests of a test count as one function
        path: _test\.go$
      - linters: [revive] # tests use blank imports, and fakes have unused parameters
        path: _test\.go$
        text: unused-parameter|blank-imports
