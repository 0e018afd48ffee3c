# .ci/run: the analyzers, the format check, and every test that is not slow. The release workflow requires it too.
name: ci

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
  workflow_dispatch:

permissions:
  contents: read

# The prefix keeps the group apart from that of a calling workflow.
concurrency:
  group: ci-${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

defaults:
  run:
    shell: bash

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # The script installs Debian's packages. The tests create network namespaces, and leave processes for init to reap.
    container:
      image: debian:12
      options: --privileged --cgroupns=host --init
    steps:
      # Without git, the checkout would not be a repository.
      - run: apt-get update -q && apt-get install -y -q --no-install-recommends bzip2 ca-certificates curl git libicu72 openssl procps python3
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      # The runner's user owns the checkout, and the tests run as root.
      - run: git config --global --add safe.directory '*'
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      - run: .ci/run
