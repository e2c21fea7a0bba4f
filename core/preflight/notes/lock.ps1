# Look at a machine's lock, take it, or release it: see lock.py.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# (shared-folder.ps1)

# Return the second in which a process started, or nothing if it has ended.
function Get-ProcessStart([string]$Id) {
    try {
        $process = [Diagnostics.Process]::GetProcessById([int]$Id)
        if (-not $process.HasExited) { [long]($process.StartTime.ToUniversalTime().Ticks / 1e7) }
    }
    catch { Write-Verbose "no such process: $_" }
}

function Get-Entry([string]$Folder, [string]$Pattern) {
    if ([IO.Directory]::Exists($Folder)) { [IO.Directory]::GetFiles($Folder, "$($Params.name).$Pattern.*.*.json") }
}

function Write-LockLine([string]$Path, [string]$Line) {
    $writer = [IO.StreamWriter]::new((Open-LockFile $Path 'Create' 'Write'))
    try { $writer.Write("$Line`n") } finally { $writer.Dispose() }
}

function Remove-Entry([string[]]$Paths) {
    foreach ($path in $Paths) {
        try { [IO.File]::Delete($path) } catch { Write-Verbose "another agent removes it: $_" }
    }
}

function Invoke-Step([string]$Folder) {
    $base = [IO.Path]::Combine($Folder, $Params.name)
    $verb, $token = $Params.verb, $Params.token
    $hasEntered = $false
    if ($verb -in 'take', 'pass', 'join') {
        try {
            $null = [IO.Directory]::CreateDirectory($Folder)
            $entry = "$base.$token.$PID.$(Get-ProcessStart $PID).json"
            $null = $PreflightLocks.Add($entry)
            Write-LockLine $entry "held $($Params.holder)"
            $hasEntered = $true
        }
        catch { Write-Verbose "the engine warns that there is no lock: $_" }
    }
    $isHeld = $false
    foreach ($path in Get-Entry $Folder '*') {
        $null, $owner, $id, $start, $null = [IO.Path]::GetFileName($path).Split('.')
        if ($owner -eq $token -or $start -notmatch '^\d{1,18}$') { continue }
        $running = Get-ProcessStart $id
        if (-not $running -or [Math]::Abs($running - [long]$start) -gt 2) { Remove-Entry $path }
        elseif ($line = Read-LockLine $path) { $line; $isHeld = $true }
    }
    $mark, $stamp = (Read-LockLine "$base.json").Split([char[]]' ', 2)
    if ($mark -cnotmatch '^[0-9a-z-]+$') { $mark = '' }
    if ($mark) { "stamp $mark $stamp" }
    if ($verb -eq 'release') {
        if ($mark -eq $token) { Write-LockLine "$base.json" "$token-ended $stamp" }
        Remove-Entry @(Get-Entry $Folder $token)
    }
    elseif ($verb -ne 'look') {
        if (($mark -and $mark -notin $Params.known.Split(' ')) -or ($isHeld -and $verb -eq 'take')) {
            Remove-Entry @(Get-Entry $Folder $token)
            'refused'
        }
        elseif ($hasEntered) {
            if ($verb -ne 'join') { Write-LockLine "$base.json" "$token $($Params.holder)" }
            'taken'
        }
    }
}

if ($Params.note) { & ([ScriptBlock]::Create($PreflightScripts['note'])) $Params.note }
$lines = @()
foreach ($find in @('Get-HomeNotes') + @(if ($Params.shared) { 'Open-SharedFolder' })) {
    try { $lines += @(Invoke-Step (& $find)) }
    catch { Write-Verbose "the engine warns if no folder has taken the lock: $_" }
}
Send-PreflightResult @{ text = $lines -join "`n" }
