# Runs .ci/run: the format check, the analyzers, and the first two tiers of the tests.
# This file passes actionlint, but has not run on GitHub.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # The script installs Debian's packages, and the fault tests need root, namespaces and mounts.
    container:
      image: node:22-bookworm # Debian 12 with git, and npm for the tests of Redis clients
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # some tests build earlier releases
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Give the clone to root, or git would refuse it and ./kv would build in a copy
        run: chown -R root:root .
      - name: Check the format, build with the analyzers, and run both tiers
        run: .ci/run
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: test-logs
          path: |
            obj/test
            obj/faults
