# A tag such as v1.2.3 runs CI and the slow tests, builds the packages, archives, images, chart and documentation site,
# and attaches them to a draft release (CONTRIBUTING.md).
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

env:
  DOTNET_CLI_TELEMETRY_OPTOUT: 1
  DOTNET_NOLOGO: 1

jobs:
  ci:
    uses: ./.github/workflows/ci.yml

  slow:
    uses: ./.github/workflows/slow.yml

  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - name: Check that the tag matches the version
        run: |
          version=$(dotnet msbuild Etcd.Server -getProperty:Version)
          [[ $GITHUB_REF_NAME == "v$version" ]] || { echo "The tag is $GITHUB_REF_NAME, but Directory.Build.props has $version." >&2; exit 1; }
      - run: dotnet pack Etcd.Packages.slnf -c Release -o artifacts/release -p:RepositoryUrl="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
      - run: helm package deploy/chart --destination artifacts/release
      - name: Build the documentation site
        run: |
          tools/site/build
          name=docs-${GITHUB_REF_NAME#v}
          tar -czf "artifacts/release/$name.tar.gz" -C artifacts/site --transform "s/^html/$name/" html
      - uses: actions/upload-artifact@v6
        with:
          name: release-packages
          path: artifacts/release
          if-no-files-found: error

  native:
    needs: packages
    strategy:
      matrix:
        include:
          - { runner: ubuntu-24.04, runtime: linux-x64 }
          - { runner: ubuntu-24.04-arm, runtime: linux-arm64 }
    # The runner's glibc must not be newer than that of the base image in deploy/Dockerfile.
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    env:
      TARGET: ${{ matrix.runtime }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - run: tools/archive artifacts/release
      - name: Build the image from the archive's programs
        run: |
          version=${GITHUB_REF_NAME#v}
          tar -xzf "artifacts/release/etcd-$version-$TARGET.tar.gz" -C "$RUNNER_TEMP"
          docker build -f deploy/Dockerfile --build-arg "COMMIT=$GITHUB_SHA" --build-context "programs=$RUNNER_TEMP/etcd-$version-$TARGET" -t "etcd-dotnet:$version" .
          docker run --rm --read-only "etcd-dotnet:$version" etcd --version
          docker save "etcd-dotnet:$version" | gzip >"artifacts/release/image-$version-$TARGET.tar.gz"
      - name: Build the browser's image
        run: |
          version=${GITHUB_REF_NAME#v}
          docker build -f deploy/browser.Dockerfile --build-arg "COMMIT=$GITHUB_SHA" -t "etcd-dotnet-browser:$version" .
          docker run --rm --read-only "etcd-dotnet-browser:$version" --help
          docker save "etcd-dotnet-browser:$version" | gzip >"artifacts/release/browser-image-$version-$TARGET.tar.gz"
      - uses: actions/upload-artifact@v6
        with:
          name: release-${{ matrix.runtime }}
          path: artifacts/release
          if-no-files-found: error

  draft:
    needs: [ci, slow, packages, native]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          pattern: release-*
          merge-multiple: true
      - run: sha256sum -- * >"$RUNNER_TEMP/SHA256SUMS"
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --generate-notes ./* "$RUNNER_TEMP/SHA256SUMS"
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
