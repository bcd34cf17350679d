name: Release
on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+", "v[0-9]+.[0-9]+.[0-9]+-*"]
permissions:
  contents: read
jobs:
  test:
    uses: ./.github/workflows/test.yaml

  publish:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    permissions:
      contents: write # the GitHub release
      packages: write # the image and the chart
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27" # go-version-file would select exactly the patch in go.mod
          check-latest: true
          cache: false # build releases from source
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: make dist VERSION="$GITHUB_REF_NAME"
      - run: make publish VERSION="$GITHUB_REF_NAME" REGISTRY="ghcr.io/$GITHUB_REPOSITORY_OWNER"
        env:
          GH_TOKEN: ${{ github.token }}
          REGISTRY_USERNAME: ${{ github.actor }}
          REGISTRY_PASSWORD: ${{ github.token }}
