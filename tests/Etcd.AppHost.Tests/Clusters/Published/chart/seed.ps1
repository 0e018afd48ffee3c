# Published from the AppHost. Publishing again replaces this file.
# It keeps the settings that someone has edited in the cluster, and names them.
$OutputEncoding = [Text.UTF8Encoding]::new($false)
$program, $arguments = -split $(if ($env:ETCDCTL) { $env:ETCDCTL } else { 'kubectl --namespace store exec -i etcd-0 -- etcdctl' })
$null = Get-Command $program -ErrorAction Stop
function Seed($prefix, $file) {
    Get-Content -Raw -Encoding UTF8 (Join-Path $PSScriptRoot $file) -ErrorAction Stop | & $program $arguments config seed $prefix - --format yaml --author AppHost
    if ($LASTEXITCODE) { exit $LASTEXITCODE }
}
Seed 'config/common/' 'settings/config.common.yaml'
Seed 'it''s/' 'settings/it.s.yaml'
