# Published from the AppHost. Publishing again replaces this file.
# usage: seed.ps1 [PREFIX] [FLAG...]      The flags are those of "etcdctl config seed", such as --stages '1,25%,100%'.
$OutputEncoding = [Text.UTF8Encoding]::new($false)
$only, $seeded, $flags = $null, $false, @($args | ForEach-Object { $_ -join ',' })
if ($flags -and $flags[0] -notlike '-*') { $only = $flags[0].TrimEnd('/') + '/'; $flags = @($flags | Select-Object -Skip 1) }
if (($flags -like '--restart-with*') -and -not ($only -and $env:ETCDCTL)) { throw '--restart-with needs one PREFIX, and ETCDCTL=etcdctl: the program cannot run in a member.' }
$program, $arguments = -split $(if ($env:ETCDCTL) { $env:ETCDCTL } else { 'kubectl --namespace store exec -i etcd-0 -- etcdctl' })
$null = Get-Command $program -ErrorAction Stop
function Seed($prefix, $file) {
    if ($only -and $only -cne $prefix) { return }
    Get-Content -Raw -Encoding UTF8 (Join-Path $PSScriptRoot $file) -ErrorAction Stop | & $program $arguments config seed $prefix - --format yaml --author AppHost $flags
    if ($LASTEXITCODE) { exit $LASTEXITCODE }
    $script:seeded = $true
}
Seed 'config/common/' 'settings/config.common.yaml'
Seed 'it''s/' 'settings/it.s.yaml'
if (-not $seeded) { throw "The AppHost has no settings for $only" }
