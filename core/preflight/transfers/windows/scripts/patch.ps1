# Write ranges of old files and of a payload into staged files, and then remove the payload.
# A range is "OFFSET SIZE SOURCE START". SOURCE is an index into sources, where an empty path means
# the payload. That is read from front to back, so it is never unpacked to the disk.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# include: in-use

# The exhibit may have an old file open, and the agent of a lost connection a staged one.
$sharing = [IO.FileShare]'ReadWrite, Delete'
$buffer = [byte[]]::new(1048576)
$payloadPath = [IO.Path]::Combine($Params.staging, $Params.payload)
$readers = @{}

function Open-Source([string]$Path) {
    if ($Path) {
        return [IO.File]::Open($Path, 'Open', 'Read', $sharing)
    }
    $stream = [IO.File]::Open($payloadPath, 'Open', 'Read', $sharing)
    if ($payloadPath.EndsWith('.gz')) {
        return [IO.Compression.GZipStream]::new($stream, [IO.Compression.CompressionMode]::Decompress)
    }
    $stream
}

function Copy-Ranges([string[]]$Ranges, [IO.Stream]$Writer) {
    foreach ($range in $Ranges) {
        $offset, $left, $source, $start = [long[]]$range.Split(' ')
        $path = $Params.sources[$source]
        if (-not $readers.ContainsKey($source)) {
            $readers[$source] = Open-Source $path
        }
        $reader = $readers[$source]
        if ($path) {
            $reader.Position = $start
        }
        $Writer.Position = $offset
        while ($left -gt 0) {
            $count = $reader.Read($buffer, 0, [int][Math]::Min([long]$left, $buffer.LongLength))
            if (-not $count) {
                throw 'an old file or the payload is shorter than expected'
            }
            $Writer.Write($buffer, 0, $count)
            $left -= $count
        }
    }
}

# A virus scanner may still be reading it.
function Remove-Payload {
    $deadline = [DateTime]::UtcNow.AddSeconds(10)
    while ($true) {
        try {
            [IO.File]::Delete($payloadPath)
            return
        }
        catch {
            if ($_.Exception.GetBaseException().HResult -notin $inUse -or [DateTime]::UtcNow -ge $deadline) {
                throw
            }
            Start-Sleep -Milliseconds 100
        }
    }
}

try {
    foreach ($file in $Params.files) {
        $writer = [IO.File]::Open([IO.Path]::Combine($Params.staging, $file.name), 'OpenOrCreate', 'Write', $sharing)
        try {
            Copy-Ranges $file.ranges $writer
        }
        finally {
            $writer.Close()
        }
    }
}
finally {
    foreach ($reader in $readers.Values) {
        $reader.Close()
    }
}
if ($Params.payload) {
    Remove-Payload
}
