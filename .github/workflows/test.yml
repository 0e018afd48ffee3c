# README's test command and the server executable's tests, on each supported system.
# ci.yml runs the longer tests, which need root on Linux.
name: test

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

env:
  DOTNET_CLI_TELEMETRY_OPTOUT: 1
  DOTNET_NOLOGO: 1

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, windows-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - run: dotnet test --logger trx --results-directory TestResults
      # Signals, file locks and ports differ between the systems. Tests that need a missing program are skipped.
      - run: dotnet test tests/Etcd.Executable.Tests --filter "Category!=Slow&FullyQualifiedName~.Member." --logger trx --results-directory TestResults
      - run: dotnet test tests/Etcd.Stress.Tests --filter .KillTests. --logger trx --results-directory TestResults
      - run: dotnet test tests/Etcd.Behaviour --logger trx --results-directory TestResults
      - uses: actions/upload-artifact@v6
        if: failure()
        with:
          name: results-${{ matrix.os }}
          path: TestResults
