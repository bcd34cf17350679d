name: Nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  soak:
    runs-on: ubuntu-24.04
    # The tests install Debian packages, and run pods and virtual machines as root.
    container:
      image: golang:1.27-bookworm
      # containerd cannot use overlayfs on the container's own file system, so /tmp is a volume.
      options: --privileged --init --volume /tmp
    env:
      # The checkout belongs to the runner's user, not to root.
      GIT_CONFIG_COUNT: 1
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: "*"
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the compat stage builds the earlier releases
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          cache: soak
      - run: make soak
      - uses: actions/upload-artifact@v6
        if: failure()
        with:
          name: test-reports
          path: .bin/test-reports
          include-hidden-files: true

  vulncheck:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27" # go-version-file would select exactly the patch in go.mod
          check-latest: true
      - run: make vulncheck
