name: Test
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
permissions:
  contents: read
jobs:
  # This job has neither root nor extra packages, as on a new contributor's machine.
  test:
    name: make test
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27" # go-version-file would select exactly the patch in go.mod
          check-latest: true
          cache: false # the next step restores the build cache
      - uses: ./.github/actions/setup
        with:
          cache: test
      - run: make test
      - uses: actions/upload-artifact@v6
        if: failure()
        with:
          name: test-reports
          path: .bin/test-reports
          include-hidden-files: true

  verify:
    name: make verify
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
      # The runner does not save the test binaries for the next job.
      LINK_CACHE: "off"
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # lint compares the code with a release
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          cache: verify
      - run: make verify
      - uses: actions/upload-artifact@v6
        if: failure()
        with:
          name: verify-reports
          path: .bin/test-reports
          include-hidden-files: true
