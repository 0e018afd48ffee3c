# shellcheck shell=bash
# The variables that .ci/run and .ci/slow share.
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 DOTNET_CLI_UI_LANGUAGE=en
export ETCD_REFERENCE=${ETCD_REFERENCE:-$HOME/.cache/etcd-reference}
export ETCD_INTEROP=required
# One compiler process for all projects: on two cores it halves the build.
export UseSharedCompilation=true
# The compiler and its analysis run for two minutes, too short for a profile to pay off: without it, the build takes a quarter less.
export DOTNET_TieredPGO=0
# These processes spend much of their lives in the JIT, which W^X slows: without it, the API tests take a tenth less CPU time.
export DOTNET_EnableWriteXorExecute=0
# Recompile a method after 1,000 calls (the value is hexadecimal), as the server does. At the default of 30, recompiling takes a seventh
# of the interop tests' CPU time.
export DOTNET_TC_CallCountThreshold=3E8
