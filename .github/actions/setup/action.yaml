name: Set up
description: Installs micromamba, which make uses for conda-forge packages, and restores the build caches.
runs:
  using: composite
  steps:
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    - uses: actions/cache@v4
      with:
        path: |
          ~/.cache/fairlead
          ~/.cache/go-build
          ~/.cache/golangci-lint
        key: ${{ github.job }}-${{ hashFiles('**/go.sum', 'deploy/tools/packages.txt') }}
