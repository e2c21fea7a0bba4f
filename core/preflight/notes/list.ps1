# Send the notes that a login would bring now: see are_as_at_login in storage.py.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# (shared-folder.ps1)

$lines = @(Read-SharedNotes $Params $Params.shared)
$folder = Get-HomeNotes
foreach ($name in @(Get-NoteNames $folder "$($Params.notes)*.json") + "$($Params.note).json") {
    $lines += "own=$((Read-Note ([IO.Path]::Combine($folder, $name))).Trim())"
}
Send-PreflightResult @{ text = $lines -join "`n" }
