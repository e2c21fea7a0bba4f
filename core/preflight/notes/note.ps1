# Send the account's note of this name, or replace it if there is a text. A note that differs from
# the known one is sent, and not replaced. The journal gets its line first: see storage.py.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'

function Write-Note([string]$Path, [string]$Text) {
    $staged = "$Path.$PID"
    [IO.File]::WriteAllText($staged, $Text)
    if ([IO.File]::Exists($Path)) { [IO.File]::Replace($staged, $Path, [NullString]::Value) }
    else { [IO.File]::Move($staged, $Path) }
}

function Add-JournalLine([string]$Path, [psobject]$Journal) {
    $maxBytes = 256KB
    [IO.File]::AppendAllText($Path, "`n$($Journal.text)`n")
    $bytes = [IO.File]::ReadAllBytes($Path)
    $text = [Text.Encoding]::ASCII.GetString($bytes)
    $start = 0
    if ($bytes.Length -gt $maxBytes) {
        $start = $text.IndexOf([char]10, [int]($bytes.Length - $maxBytes * 7 / 8)) + 1
    }
    else {
        $end = 0
        foreach ($line in $text.Split([char]10) | Select-Object -First 40) {
            $end += $line.Length + 1
            if ($line -cmatch '^\{"at":"(\d{4})-(\d\d)-(\d\d)T') {
                if ([int]($Matches[1] + $Matches[2] + $Matches[3]) -ge [int]$Journal.first_day) { break }
                $start = $end
            }
        }
    }
    if ($start -and $start -lt $text.Length) { Write-Note $Path $text.Substring($start) }
}

$base = $env:LOCALAPPDATA
if (-not $base) { throw 'the account has no profile' }
$folder = [IO.Path]::Combine($base, 'preflight-tui', 'notes')
if ($Params.journal) {
    try {
        $null = [IO.Directory]::CreateDirectory($folder)
        Add-JournalLine ([IO.Path]::Combine($folder, $Params.journal.name)) $Params.journal
    }
    catch { Write-Verbose "a journal that cannot be written stops nothing: $_" }
}
if (-not $Params.name) { return }
$path = [IO.Path]::Combine($folder, $Params.name)
$found = ''
if (($Params.known -or -not $Params.text) -and [IO.File]::Exists($path)) {
    $found = [IO.File]::ReadAllText($path)
}
if ($found -and -not $found.TrimEnd().Equals($Params.known)) {
    Send-PreflightResult @{ text = $found }
}
elseif ($Params.text) {
    $null = [IO.Directory]::CreateDirectory($folder)
    Write-Note $path $Params.text
    foreach ($other in $Params.others) {
        Write-Note ([IO.Path]::Combine($folder, $other.name)) $other.text
    }
}
