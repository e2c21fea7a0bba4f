# Report whether a path exists, and whether a command has left it unfinished. A relative path is
# resolved against the given folder. With a step, update the mark first, as modules/unfinished.py does.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# include: missing
# include: path-note

# Process IDs are reused, so the start time is part of the name.
function Get-ProcessMark([int]$Id) {
    try {
        "${Id}:$([Diagnostics.Process]::GetProcessById($Id).StartTime.ToUniversalTime().Ticks)"
    }
    catch {
        $Error.Clear()
    }
}

$path = $Params.path
if ($Params.folder) {
    $path = [IO.Path]::Combine($Params.folder, $path)
}
switch ($Params.step) {
    'begin' { Write-PathNote 'unfinished' $path "$(Get-ProcessMark $PID)" }
    'failed' { Write-PathNote 'unfinished' $path 'failed' }
    'done' { Write-PathNote 'unfinished' $path '' }
}
$state = 'missing'
if (Test-Exists $path) {
    $mark = Read-PathNote 'unfinished' $path
    $isRunning = $mark -match '^(\d+):' -and $mark -eq (Get-ProcessMark $Matches[1])
    $state = if ($null -eq $mark -or $isRunning) { 'exists' } else { 'unfinished' }
}
elseif ($Params.step -eq 'failed') {
    Write-PathNote 'unfinished' $path ''
}
Send-PreflightResult @{ state = $state }
