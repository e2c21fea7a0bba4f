# Send the note of this name, or replace it if there is a text. A note that differs from the known
# one is sent, and not replaced. The journal gets its line first: see storage.py.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# (shared-folder.ps1)

# Return the newest lines that fit, in the order of their times.
function Select-Newest([string[]]$Lines, [int]$Bytes) {
    if (-not $Lines) { return '' }
    [Array]::Sort($Lines, [StringComparer]::Ordinal)
    $text = "`n$($Lines -join "`n")`n"
    $text.Substring($text.IndexOf([char]10, [Math]::Max(0, $text.Length - $Bytes)) + 1)
}

function Add-JournalLine([string]$Folder, [psobject]$Journal) {
    $null = [IO.Directory]::CreateDirectory($Folder)
    $path = [IO.Path]::Combine($Folder, $Journal.name)
    foreach ($name in $Journal.former) { Add-MissingLines $path (Read-Note ([IO.Path]::Combine($Folder, $name))) }
    [IO.File]::AppendAllText($path, "`n$($Journal.text)`n")
    if ([IO.FileInfo]::new($path).Length -le 256 * 1024) { return }
    $lines = (Read-Note $path).Split([char]10)
    $applies = Select-Newest @($lines -clike '*,"playbook":"*') $Journal.apply_bytes
    $commands = Select-Newest @($lines -cnotlike '*,"playbook":"*') ([Math]::Max(16 * 1024, 240 * 1024 - $applies.Length))
    Write-Note $path ($applies + $commands)
}

if (-not ($Params.text -or $Params.journal)) {
    $paths = if ($Params.shared) { (Get-NoteVersions $Params.name).Paths } else { [IO.Path]::Combine((Get-HomeNotes), $Params.name) }
    Send-PreflightResult @{ text = @(foreach ($path in $paths) { Read-Note $path }) -join "`n" }
    return
}

$reply = @{}
try {
    # The first folder decides. The others have copies, and the home's must not be the newest.
    $folders = @(Get-HomeNotes)
    if ($Params.shared) { $folders = (Open-SharedFolder), $folders[0], (Get-SeenFolder) }
    $notes = @()
    if ($Params.name) {
        $found = if ($Params.known) { Read-Note ([IO.Path]::Combine($folders[0], $Params.name)) }
        if ($found -and -not $found.TrimEnd().Equals($Params.known)) { $reply.text = $found }
        else { $notes = @($Params) + @($Params.others) }
    }
    foreach ($folder in $folders) {
        try {
            if ($Params.journal) { Add-JournalLine $folder $Params.journal }
        }
        catch { if ($folder -eq $folders[0]) { $reply.unwritten = $true } }
        try {
            foreach ($note in $notes) { Write-Note ([IO.Path]::Combine($folder, $note.name)) $note.text }
        }
        catch { if ($folder -eq $folders[0]) { throw } }
    }
}
catch { $reply = @{ failed = $true; unwritten = $true } }
Send-PreflightResult $reply
