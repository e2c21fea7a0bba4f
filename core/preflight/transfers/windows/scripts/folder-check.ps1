# List a folder recursively, without entering links or the folders that match a wildcard to skip.
# If "only" has names, no other top folder is entered. A long list is compressed.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# include: missing
# include: system-folders

$root = $ExecutionContext.SessionState.Path.GetUnresolvedProviderPathFromPSPath($Params.path)
$root = [IO.Path]::GetFullPath($root)
$drive = [IO.Path]::GetPathRoot($root)
$separator = [IO.Path]::DirectorySeparatorChar
if ($root -ne $drive) {
    $root = $root.TrimEnd($separator)
}
if ([IO.File]::Exists($root)) {
    throw "$root is not a directory"
}
$entries = New-Object 'Collections.Generic.List[string]'
$unreadable = New-Object 'Collections.Generic.List[string]'
# On FAT, a file that was written in the last two seconds can change again and keep its time.
$stableBefore = [DateTime]::UtcNow.AddSeconds(-2)

function Test-Like([string]$Text, [string[]]$Wildcards) {
    foreach ($wildcard in $Wildcards) {
        if ($Text -like $wildcard) {
            return $true
        }
    }
    $false
}

function Add-Entries([IO.DirectoryInfo]$Folder, [string]$Prefix) {
    try {
        $children = $Folder.GetFileSystemInfos()
    }
    catch [UnauthorizedAccessException] {
        if (-not $Prefix) {
            throw
        }
        $unreadable.Add($Prefix.TrimEnd('/'))
        return
    }
    catch [IO.DirectoryNotFoundException] {
        if (-not ($Prefix -and $Params.in_use)) {
            throw
        }
        return
    }
    foreach ($entry in $children) {
        $name = $Prefix + $entry.Name
        $isFolder = $entry -is [IO.DirectoryInfo]
        # Deduplicated and cloud files are reparse points too, but not links.
        if (($entry.Attributes -band [IO.FileAttributes]::ReparsePoint) -and ($isFolder -or $entry.LinkType)) {
            $entries.Add("l 0 0 0 0 $name")
        }
        elseif ($isFolder) {
            $entries.Add("d 0 0 0 0 $name")
            $skip = (Test-Like $entry.Name $Params.skip_names) -or (Test-Like $name $Params.skip_paths)
            $skip = $skip -or (-not $Prefix -and $Params.only -and $name -notin $Params.only)
            # The staged files are listed, since they need no more space.
            if (-not $skip -or $name -eq '.preflight-partial') {
                Add-Entries $entry "$name/"
            }
        }
        else {
            # NTFS updates the size and times in a directory lazily.
            $entry.Refresh()
            if (-not $entry.Exists) {
                continue
            }
            $written = $entry.LastWriteTimeUtc
            $stable = [int]($written.Millisecond -ne 0 -or $written -lt $stableBefore)
            $entries.Add("f $($entry.Length) $($written.Ticks) $($entry.CreationTimeUtc.Ticks) $stable $name")
        }
    }
}

$exists = [IO.Directory]::Exists($root)
if ($exists) {
    Add-Entries ([IO.DirectoryInfo]$root) ''
}
else {
    Assert-Missing $root
}
$free = $null
if (-not $drive.StartsWith('\\')) {
    $free = ([IO.DriveInfo]$drive).AvailableFreeSpace
}
$protected = [bool](Test-SystemFolder $root)
$gzipped = ''
if ($entries.Count -gt 20) {
    $bytes = [Text.Encoding]::UTF8.GetBytes($entries -join "`0")
    $buffer = [IO.MemoryStream]::new()
    $writer = [IO.Compression.GZipStream]::new($buffer, [IO.Compression.CompressionMode]::Compress)
    $writer.Write($bytes, 0, $bytes.Length)
    $writer.Close()
    $gzipped = [Convert]::ToBase64String($buffer.ToArray())
    $entries.Clear()
}
Send-PreflightResult @{ root = $root; exists = $exists; entries = $entries.ToArray(); gzipped = $gzipped; free_bytes = $free; now = [DateTime]::UtcNow.Ticks; protected = $protected; unreadable = $unreadable.ToArray() }
