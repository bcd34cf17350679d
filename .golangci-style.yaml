# Run with `deploy/tools/lint.sh --style`, which reports only new and changed lines. golangci-lint applies that filter
# to every linter of a run, so these checks cannot be in .golangci.yaml.
version: "2"

run:
  build-tags: [ec2, gcp, hetzner, node, soak, verify]
  timeout: 1h

issues:
  max-issues-per-linter: 0
  max-same-issues: 0

linters:
  default: none
  enable:
    - wsl_v5 # a function has paragraphs

  settings:
    wsl_v5:
      default: none
      # A block starts a paragraph, together with the statement before it if the block uses that statement's variable.
      enable: [if, for, range, select, switch, type-switch, return]
      allow-whole-block: true
      # A return needs a blank line above it only in a block of more lines than this.
      branch-max-lines: 4

  exclusions:
    generated: strict
