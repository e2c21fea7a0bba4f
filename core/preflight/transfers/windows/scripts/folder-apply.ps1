# Carry out steps inside a folder. No step follows a link or removes anything recursively.
# If a step has the path "saved", the file that it removes or replaces goes there.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# include: in-use

$root = $ExecutionContext.SessionState.Path.GetUnresolvedProviderPathFromPSPath($Params.root)

function Test-Link([string]$Path) {
    [IO.Directory]::Exists($Path) -and ([IO.File]::GetAttributes($Path) -band [IO.FileAttributes]::ReparsePoint)
}

function Resolve-Entry([string]$Name) {
    $path = $root
    foreach ($segment in $Name.Split('/')) {
        if ($path -ne $root -and (Test-Link $path)) {
            throw "$path has been replaced by a link"
        }
        $path = [IO.Path]::Combine($path, $segment)
    }
    $path
}

function Remove-Entry([string]$Path) {
    $entry = [IO.FileInfo]$Path
    if ([IO.Directory]::Exists($Path)) {
        $entry = [IO.DirectoryInfo]$Path
    }
    $isLink = $entry.Attributes -band [IO.FileAttributes]::ReparsePoint
    if (-not $isLink -and ($entry.Attributes -band [IO.FileAttributes]::ReadOnly)) {
        $entry.Attributes = 'Normal'
    }
    $entry.Delete()
}

# A folder stays if a program has written to it since the listing.
function Remove-UnlessFilled([string]$Path) {
    try {
        Remove-Entry $Path
    }
    catch {
        if (-not [IO.Directory]::Exists($Path) -or [IO.Directory]::GetFileSystemEntries($Path).Length -eq 0) {
            throw
        }
    }
}

function Move-Entry([string]$Source, [string]$Path, [string]$Saved) {
    if ([IO.File]::Exists($Path)) {
        $wasReadOnly = ([IO.FileInfo]$Path).IsReadOnly
        if ($wasReadOnly) {
            ([IO.FileInfo]$Path).IsReadOnly = $false
        }
        try {
            if ($Saved) {
                [IO.File]::Replace($Source, $Path, $Saved)
            }
            else {
                [IO.File]::Replace($Source, $Path, [NullString]::Value)
            }
        }
        finally {
            if ($wasReadOnly -and [IO.File]::Exists($Path)) {
                ([IO.FileInfo]$Path).IsReadOnly = $true
            }
        }
        return
    }
    [IO.File]::Move($Source, $Path)
    # A moved file keeps the rules that it inherited in the staging folder, until they are rewritten.
    if ($PSVersionTable.PSEdition -eq 'Desktop') {
        try {
            $acl = [IO.File]::GetAccessControl($Path, 'Access')
            $acl.SetAccessRuleProtection($false, $false)
            [IO.File]::SetAccessControl($Path, $acl)
        }
        catch {
            # FAT has no rules, and a share may forbid changing them.
            $Error.Clear()
        }
    }
}

function New-SavedFolder([string]$Folder) {
    for ($parent = $Folder; $parent.Length -gt $root.Length; $parent = [IO.Path]::GetDirectoryName($parent)) {
        if (Test-Link $parent) {
            throw "$parent has been replaced by a link"
        }
    }
    [void][IO.Directory]::CreateDirectory($Folder)
}

function Save-Entry([string]$Path, [string]$Saved) {
    try {
        [IO.File]::Move($Path, $Saved)
    }
    catch [IO.FileNotFoundException] {
        return  # the player has removed it since the listing, as it does in a cache
    }
}

# Unlike File.Copy, this can be cancelled, and copies no attributes.
function Copy-Content([string]$Source, [string]$Path) {
    $reader = [IO.File]::Open($Source, 'Open', 'Read', 'ReadWrite, Delete')
    $writer = $null
    try {
        $writer = [IO.File]::Create($Path)
        do {
            $count = $reader.Read($buffer, 0, $buffer.Length)
            $writer.Write($buffer, 0, $count)
        } while ($count)
    }
    finally {
        $reader.Close()
        if ($writer) {
            $writer.Close()
        }
    }
}

function Invoke-Step([object]$Step, [string]$Path) {
    $saved = ''
    if ($Step.saved) {
        $saved = [IO.Path]::GetFullPath($Step.saved)
        New-SavedFolder ([IO.Path]::GetDirectoryName($saved))
        # A replacement can save the old file itself, but not on the other disk that a link may lead to.
        if ($Step.verb -ne 'move' -or (Test-Link $root)) {
            Save-Entry $Path $saved
        }
    }
    switch ($Step.verb) {
        'stage' {
            if (Test-Link $Path) {
                Remove-Entry $Path
            }
            $folder = [IO.Directory]::CreateDirectory($Path)
            $folder.Attributes = $folder.Attributes -bor [IO.FileAttributes]::Hidden
        }
        'mkdir' { [void][IO.Directory]::CreateDirectory($Path) }
        'copy' { Copy-Content $Step.source $Path }
        'move' { Move-Entry (Resolve-Entry $Step.source) $Path $saved }
        'save-in' { New-SavedFolder ([IO.Path]::GetFullPath($Step.source)) }
        'remove' { Remove-Entry $Path }
        'remove-unless-filled' { Remove-UnlessFilled $Path }
    }
}

$buffer = [byte[]]::new(1048576)
foreach ($step in $Params.steps) {
    $path = Resolve-Entry $step.name
    $deadline = [DateTime]::UtcNow.AddSeconds(10)
    while ($true) {
        try {
            Invoke-Step $step $path
            break
        }
        catch {
            $reason = $_.Exception.GetBaseException()
            if ($reason.HResult -notin $inUse) {
                throw "${path}: $($reason.Message)"
            }
            if ([DateTime]::UtcNow -ge $deadline) {
                throw "${path}: another program has the file open: stop that program first"
            }
            Start-Sleep -Milliseconds 100
        }
    }
}
