# Report which of the files in a folder cannot be replaced or deleted now. Changes none of them.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# include: in-use

$root = $ExecutionContext.SessionState.Path.GetUnresolvedProviderPathFromPSPath($Params.root)

# Throw if the file is locked. A program that allows its deletion, as many players do, is no obstacle.
function Assert-Unlocked([string]$Path) {
    # This needs the same access as a deletion, which .NET cannot request in any other portable way.
    [IO.File]::Move($Path, $Path)
    try {
        $stream = [IO.File]::Open($Path, 'Open', 'Read', 'ReadWrite, Delete')
        $isProgram = $stream.ReadByte() -eq 0x4D -and $stream.ReadByte() -eq 0x5A
        $stream.Close()
        # A running program or a loaded library can be renamed, but neither written nor deleted.
        if ($isProgram) {
            [IO.File]::Open($Path, 'Open', 'Write', 'ReadWrite, Delete').Close()
        }
    }
    catch [UnauthorizedAccessException] {
        # Deleting does not need these rights.
        $Error.Clear()
    }
}

$locked = New-Object 'Collections.Generic.List[string]'
$refused = New-Object 'Collections.Generic.List[string]'
$deadline = [DateTime]::UtcNow.AddSeconds($Params.patience)
foreach ($file in $Params.files) {
    $path = [IO.Path]::Combine($root, $file.name.Replace('/', [IO.Path]::DirectorySeparatorChar))
    while ([IO.File]::Exists($path)) {
        try {
            Assert-Unlocked $path
            break
        }
        catch {
            $reason = $_.Exception.GetBaseException()
            # "Already exists": this file system does not rename a file to itself.
            if ($reason.HResult -eq 0x800700B7) {
                break
            }
            if ($reason.HResult -notin $inUse) {
                $refused.Add("$($file.name): $($reason.Message)")
                break
            }
            if ([DateTime]::UtcNow -ge $deadline) {
                $locked.Add($file.name)
                break
            }
            Start-Sleep -Milliseconds 100
        }
    }
}
Send-PreflightResult @{ locked = $locked.ToArray(); refused = $refused.ToArray() }
