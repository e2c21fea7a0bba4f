# Send the account's note of this name, or replace it if there is a text.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'

$base = $env:LOCALAPPDATA
if (-not $base) { throw 'the account has no profile' }
$folder = [IO.Path]::Combine($base, 'preflight-tui', 'notes')
$path = [IO.Path]::Combine($folder, $Params.name)
if ($Params.text) {
    $null = [IO.Directory]::CreateDirectory($folder)
    $staged = "$path.$PID"
    [IO.File]::WriteAllText($staged, $Params.text)
    if ([IO.File]::Exists($path)) { [IO.File]::Replace($staged, $path, [NullString]::Value) }
    else { [IO.File]::Move($staged, $path) }
}
elseif ([IO.File]::Exists($path)) {
    Send-PreflightResult @{ text = [IO.File]::ReadAllText($path) }
}
