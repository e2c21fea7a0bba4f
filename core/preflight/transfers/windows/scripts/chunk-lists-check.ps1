# Read those of the named chunk lists that are stored.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# include: chunk-store

$lists = New-Object 'Collections.Generic.List[string]'
foreach ($name in $Params.names) {
    $path = [IO.Path]::Combine($store, $name)
    if ([IO.File]::Exists($path)) {
        $lists.Add([Convert]::ToBase64String([IO.File]::ReadAllBytes($path)))
    }
}
Send-PreflightResult @{ lists = $lists.ToArray() }
