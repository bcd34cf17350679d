name: Set up
description: Installs micromamba, which make uses for conda-forge packages, and restores the build caches.
inputs:
  cache:
    description: The name of the cache. Jobs that build different things need different names.
    required: true
runs:
  using: composite
  steps:
    - uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none
    - uses: actions/cache@v5
      with:
        path: |
          ~/.cache/fairlead/lint
          ~/.cache/fairlead/tools
          ~/.cache/go-build
        key: ${{ inputs.cache }}-${{ hashFiles('**/go.sum', 'deploy/tools/packages.txt') }}
