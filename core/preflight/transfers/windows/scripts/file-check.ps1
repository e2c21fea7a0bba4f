# Report the kind and SHA-256 of a path. A small file that differs is returned with its content.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# include: missing
# include: access
# include: private
# include: path-note

$path = $ExecutionContext.SessionState.Path.GetUnresolvedProviderPathFromPSPath($Params.path)
$state = @{ path = $path; kind = 'missing'; sha256 = ''; size = 0; content = $null }
if ([IO.Directory]::Exists($path)) {
    $state.kind = 'directory'
}
elseif ([IO.File]::Exists($path)) {
    $state.kind = 'file'
    $state.rights = Get-Access $path $Params.grants ([bool]$Params.only)
    $file = [IO.FileInfo]$path
    if ($Params.url -and -not ($file.Attributes -band [IO.FileAttributes]::ReparsePoint)) {
        $state.is_empty = $file.Length -eq 0
    }
    $written = $file.LastWriteTimeUtc
    # The times of a link are not those of its content, and FAT has a resolution of two seconds.
    $isLink = $file.Attributes -band [IO.FileAttributes]::ReparsePoint
    if ($Params.known -and -not $isLink -and ($written.Millisecond -or $written -lt [DateTime]::UtcNow.AddSeconds(-2))) {
        $state.signature = "$($file.Length) $($written.Ticks) $($file.CreationTimeUtc.Ticks)"
    }
    if ($state.signature -and $state.signature -eq $Params.known[0] -and $file.Length -gt $Params.max_bytes) {
        $state.sha256 = $Params.known[1]
        $state.size = $file.Length
    }
    elseif ($Params.sha256) {
        # Another program may be writing to it.
        $stream = [IO.File]::Open($path, 'Open', 'Read', 'ReadWrite')
        try {
            $hash = (New-Object -TypeName System.Security.Cryptography.SHA256CryptoServiceProvider).ComputeHash($stream)
            $state.sha256 = [BitConverter]::ToString($hash).Replace('-', '').ToLowerInvariant()
            $state.size = $stream.Length
            if ($state.sha256 -ne $Params.sha256 -and $stream.Length -le $Params.max_bytes) {
                $stream.Position = 0
                $reader = New-Object -TypeName System.IO.BinaryReader -ArgumentList $stream
                $state.content = [Convert]::ToBase64String($reader.ReadBytes([int]$stream.Length))
            }
        }
        finally {
            $stream.Close()
        }
    }
}
else {
    Assert-Missing $path
}
if ($Params.url) {
    $state.url_digest = "$(Read-PathNote 'url' $path)"
    if ($Params.url.mode -eq 'replace' -and $state.kind -eq 'file' -and $state.sha256 -eq $Params.sha256 -and $state.url_digest -ne $Params.url.digest) {
        $state.url_digest = $Params.url.digest
        Write-PathNote 'url' $path $state.url_digest
        try {
            ([IO.DirectoryInfo](Get-StatePath 'replaced' '')).GetDirectories() |
                Where-Object { $_.LastWriteTimeUtc -lt [DateTime]::UtcNow.AddDays(-30) } |
                ForEach-Object { Remove-Item -LiteralPath $_.FullName -Recurse -Force }
        }
        catch {
            # No download has saved a file, or the file is in use.
            $Error.Clear()
        }
    }
}
if ($Params.sha256 -and $state.sha256 -ne $Params.sha256) {
    $state.private = Test-Private $path
    if ($Params.free_space -and -not $path.StartsWith('\\')) {
        $state.free_bytes = ([IO.DriveInfo][IO.Path]::GetPathRoot($path)).AvailableFreeSpace
    }
}
try {
    $folder = [IO.DirectoryInfo][IO.Path]::GetDirectoryName($path)
    $state.staging_folders = @($folder.GetDirectories('.preflight-partial-*') | ForEach-Object { $_.Name })
}
catch {
    # The folder is missing, or may not be listed.
    $Error.Clear()
}
Send-PreflightResult $state
