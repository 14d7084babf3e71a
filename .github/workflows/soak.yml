name: Soak

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      scale:
        description: Multiplies the sizes of the tests
        type: number
        default: 10

permissions:
  contents: read

concurrency: soak

jobs:
  parts:
    runs-on: ubuntu-24.04
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v7
      - id: list
        run: echo "names=$(grep -oE '^[a-z-]+' .ci/soak-parts | jq -cRn '[inputs]')" >>"$GITHUB_OUTPUT"

  soak:
    needs: parts
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.names) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 330
    # .ci/soak installs Debian packages as root. The network tests need privileges to create namespaces.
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
      - name: Check out the Redis compatibility suite
        uses: actions/checkout@v7
        with:
          repository: tair-opensource/resp-compatibility
          ref: ed92742275c71141e554230e68b108ea4a91b805
          path: artifacts/resp-compatibility
      - uses: actions/setup-dotnet@v6
        with:
          global-json-file: global.json
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - name: Soak
        env:
          SCALE: ${{ inputs.scale || 10 }}
          PART: ${{ matrix.part }}
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          AKKAKV_REDIS_CTS="$PWD/artifacts/resp-compatibility/cts.json" bash .ci/soak "$SCALE" "$PART"
      - uses: actions/upload-artifact@v6
        if: failure()
        with:
          name: soak-${{ matrix.part }}
          path: artifacts/soak
