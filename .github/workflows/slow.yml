# Each part of .ci/slow on a runner of its own: every night with new seeds, and for the release workflow with the fixed ones.
name: slow

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_call:
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      parts: ${{ steps.list.outputs.parts }}
      seed: ${{ steps.seed.outputs.seed }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - id: list
        run: |
          parts=$(.ci/slow --list | jq -Rnc '[inputs]')
          echo "parts=$parts" >>"$GITHUB_OUTPUT"
      # Tests count up from the seed, and only seeds up to 10^9 can be replayed.
      - id: seed
        if: github.event_name == 'schedule'
        run: |
          seed=$(shuf -i 1-999000000 -n 1)
          echo "seed=$seed" >>"$GITHUB_OUTPUT"
          echo "ETCD_TEST_SEED=$seed" | tee -a "$GITHUB_STEP_SUMMARY"

  part:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    # The scripts install Debian's packages. The tests create namespaces and containers, and leave processes for init to reap.
    container:
      image: debian:12
      options: --privileged --cgroupns=host --init
    steps:
      # Before the checkout, which has no history without git.
      - run: apt-get update -q && apt-get install -y -q --no-install-recommends bzip2 ca-certificates curl git libicu72 openssl procps python3
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          # The upgrade tests build the last release.
          fetch-depth: 0
      # The runner's user owns the checkout, and the tests run as root.
      - run: git config --global --add safe.directory '*'
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      - run: .ci/slow "$PART"
        env:
          PART: ${{ matrix.part }}
          ETCD_TEST_SEED: ${{ needs.list.outputs.seed }}
      - uses: actions/upload-artifact@v6
        if: failure()
        with:
          name: slow-${{ matrix.part }}
          path: artifacts/slow
