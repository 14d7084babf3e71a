name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    # .ci/run installs Debian packages as root. The network tests need privileges to create namespaces.
    container:
      image: debian:12
      options: --init --privileged
    steps:
      - name: Install prerequisites
        run: apt-get update -qq && apt-get install -y -qq bzip2 ca-certificates curl git libicu72
      - uses: actions/checkout@v7
        with:
          # The upgrade tests build earlier releases from the history.
          fetch-depth: 0
      - uses: actions/setup-dotnet@v6
        with:
          global-json-file: global.json
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - name: Test
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          bash .ci/run
