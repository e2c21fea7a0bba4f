# Send the account's note of this name, or replace it if there is a text. A note that differs from
# the known one is sent, and not replaced.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'

function Write-Note([string]$Path, [string]$Text) {
    $staged = "$Path.$PID"
    [IO.File]::WriteAllText($staged, $Text)
    if ([IO.File]::Exists($Path)) { [IO.File]::Replace($staged, $Path, [NullString]::Value) }
    else { [IO.File]::Move($staged, $Path) }
}

$base = $env:LOCALAPPDATA
if (-not $base) { throw 'the account has no profile' }
$folder = [IO.Path]::Combine($base, 'preflight-tui', 'notes')
$path = [IO.Path]::Combine($folder, $Params.name)
$found = ''
if (($Params.known -or -not $Params.text) -and [IO.File]::Exists($path)) {
    $found = [IO.File]::ReadAllText($path)
}
if ($found -and -not $found.Equals($Params.known)) {
    Send-PreflightResult @{ text = $found }
}
elseif ($Params.text) {
    $null = [IO.Directory]::CreateDirectory($folder)
    Write-Note $path $Params.text
    foreach ($other in $Params.others) {
        Write-Note ([IO.Path]::Combine($folder, $other.name)) $other.text
    }
}
