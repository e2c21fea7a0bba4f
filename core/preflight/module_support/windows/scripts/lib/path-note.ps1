# The account's notes about single paths, as in notes/paths.py. A note that cannot be read or written fails nothing.
function Get-StatePath([string]$Folder, [string]$Name) {
    if (-not $env:LOCALAPPDATA) { throw 'the account has no profile' }
    [IO.Path]::Combine($env:LOCALAPPDATA, 'preflight-tui', $Folder, $Name)
}

function Get-PathNoteFile([string]$Kind, [string]$Path) {
    $full = $ExecutionContext.SessionState.Path.GetUnresolvedProviderPathFromPSPath($Path)
    $bytes = [Text.Encoding]::UTF8.GetBytes($full.Replace('/', '\').TrimEnd('\').ToLowerInvariant())
    $hash = (New-Object -TypeName System.Security.Cryptography.SHA256CryptoServiceProvider).ComputeHash($bytes)
    $name = [BitConverter]::ToString($hash, 0, 16).Replace('-', '').ToLowerInvariant()
    Get-StatePath 'paths' "$Kind-$name"
}

# Return the note's text, or $null if there is no note.
function Read-PathNote([string]$Kind, [string]$Path) {
    try {
        $noteFile = Get-PathNoteFile $Kind $Path
        if ([IO.File]::Exists($noteFile)) { [IO.File]::ReadAllText($noteFile) }
    }
    catch {
        $Error.Clear()
    }
}

# An empty text removes the note.
function Write-PathNote([string]$Kind, [string]$Path, [string]$Text) {
    try {
        $noteFile = Get-PathNoteFile $Kind $Path
        if ($Text) {
            $null = [IO.Directory]::CreateDirectory([IO.Path]::GetDirectoryName($noteFile))
            [IO.File]::WriteAllText($noteFile, $Text)
        }
        else {
            [IO.File]::Delete($noteFile)
        }
    }
    catch {
        $Error.Clear()
    }
}
