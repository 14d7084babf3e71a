name: Release

on:
  push:
    tags: ["v*"]
  workflow_call:
  workflow_dispatch:

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-dotnet@v6
        with:
          global-json-file: global.json
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - name: Check that the tag names the version
        if: github.ref_type == 'tag'
        run: |
          version=$(dotnet msbuild src/Cli -getProperty:Version)
          if [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "::error::The tag is $GITHUB_REF_NAME, but Directory.Build.props has the version $version."
            exit 1
          fi
      - name: Build
        run: bash .ci/release
      - name: Test the packages and the archive
        env:
          AKKAKV_RELEASE: ${{ github.workspace }}/artifacts/release
        run: dotnet test tests/Cluster.Tests --filter FullyQualifiedName~PackageTests -- RunConfiguration.TreatNoTestsAsError=true
      - uses: actions/upload-artifact@v6
        with:
          name: release
          path: artifacts/release
          if-no-files-found: error

  container:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-dotnet@v6
        with:
          global-json-file: global.json
      - name: Build the image and the chart
        run: |
          version=$(dotnet msbuild src/Cli -getProperty:Version)
          mkdir -p artifacts/container
          docker build --file docker/Dockerfile --tag "akkakv:$version" .
          docker run --rm "akkakv:$version" --version
          docker save "akkakv:$version" | gzip >"artifacts/container/akkakv-$version-image-amd64.tar.gz"
          docker build --file docker/Dockerfile --platform linux/arm64 --tag akkakv:arm64 .
          docker cp "$(docker create --platform linux/arm64 akkakv:arm64):/app/akkakv" "$RUNNER_TEMP/akkakv"
          file "$RUNNER_TEMP/akkakv" | grep -F aarch64
          helm package docker --version "$version" --app-version "$version" --destination artifacts/container
          helm template akkakv "artifacts/container/akkakv-$version.tgz" --kube-version 1.34.0 | grep -F "image: akkakv:$version"
      - uses: actions/upload-artifact@v6
        with:
          name: container
          path: artifacts/container
          if-no-files-found: error

  smoke:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, ubuntu-24.04-arm, windows-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-dotnet@v6
        with:
          global-json-file: global.json
      - uses: actions/download-artifact@v7
        with:
          name: release
          path: artifacts/release
      - name: Run the archive for this machine
        shell: bash
        env:
          AKKAKV_RELEASE: ${{ github.workspace }}/artifacts/release
        run: dotnet test tests/Deployment.Tests --filter FullyQualifiedName~SmokeTests.Native -- RunConfiguration.TreatNoTestsAsError=true
