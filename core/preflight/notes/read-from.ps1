# Send a file among the account's notes from an offset on, in Base64. A missing file is empty.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'

$base = $env:LOCALAPPDATA
if (-not $base) { throw 'the account has no profile' }
$path = [IO.Path]::Combine($base, 'preflight-tui', 'notes', $Params.name)
if (-not [IO.File]::Exists($path)) { return }
$file = [IO.File]::Open($path, 'Open', 'Read', 'ReadWrite, Delete')
try {
    $file.Position = $Params.offset
    $count = [Math]::Min([long]$Params.limit, [Math]::Max([long]0, $file.Length - $file.Position))
    $bytes = [IO.BinaryReader]::new($file).ReadBytes($count)
    Send-PreflightResult @{ text = [Convert]::ToBase64String($bytes) }
}
finally { $file.Dispose() }
