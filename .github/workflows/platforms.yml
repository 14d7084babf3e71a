name: Platforms

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  release:
    uses: ./.github/workflows/release.yml

  test:
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest, ubuntu-24.04-arm]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-dotnet@v6
        with:
          global-json-file: global.json
      - run: dotnet test AkkaKv.sln
      - name: Test closed pipes
        if: runner.os == 'macOS'
        run: dotnet test tests/Cluster.Tests --no-build --filter 'FullyQualifiedName~pipe_closes'

  compose:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - run: bash docker/smoke.sh compose
