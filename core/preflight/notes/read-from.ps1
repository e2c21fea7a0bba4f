# Send all copies of some journals, joined, from an offset on, in Base64. A missing file is empty.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# (shared-folder.ps1)

$joined = [IO.MemoryStream]::new()
foreach ($name in $Params.names) {
    $paths = [IO.Path]::Combine((Get-HomeNotes), $name)
    if ($Params.shared) {
        $versions = Get-NoteVersions $name
        $paths = if ($versions.HasNews) { $versions.Own, $versions.Shared } else { $versions.Shared }
    }
    foreach ($path in $paths) {
        if (-not [IO.File]::Exists($path)) { continue }
        $file = [IO.File]::Open($path, 'Open', 'Read', 'ReadWrite, Delete')
        try { $file.CopyTo($joined) }
        finally { $file.Dispose() }
    }
}
$start = [Math]::Min([long]$Params.offset, $joined.Length)
$count = [Math]::Min([long]$Params.limit, $joined.Length - $start)
Send-PreflightResult @{ text = [Convert]::ToBase64String($joined.ToArray(), $start, $count) }
