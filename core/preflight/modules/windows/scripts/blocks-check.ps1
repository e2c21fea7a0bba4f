# Divide each file into equal blocks, and report their first bytes and, if asked, their SHA-256.
# A file that cannot be read has no blocks.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'

$buffer = [byte[]]::new(1048576)

function Get-Digest([IO.Stream]$Stream, [long]$Left) {
    $hash = [Security.Cryptography.SHA256CryptoServiceProvider]::new()
    do {
        $count = $Stream.Read($buffer, 0, [int][Math]::Min([long]$Left, $buffer.LongLength))
        $Left -= $hash.TransformBlock($buffer, 0, $count, $buffer, 0)
    } while ($count -and $Left)
    $null = $hash.TransformFinalBlock($buffer, 0, 0)
    [BitConverter]::ToString($hash.Hash).Replace('-', '').ToLowerInvariant()
    $hash.Dispose()
}

function Read-Blocks([string]$Path) {
    $heads = New-Object 'Collections.Generic.List[string]'
    $digests = New-Object 'Collections.Generic.List[string]'
    $stream = [IO.File]::Open($Path, 'Open', 'Read', [IO.FileShare]'ReadWrite, Delete')
    try {
        $size = [long][Math]::Floor([double]$stream.Length / $Params.blocks)
        for ($number = 0; $size -ge $Params.head_bytes -and $number -lt $Params.blocks; $number++) {
            $stream.Position = $size * $number
            $count = $stream.Read($buffer, 0, [int]$Params.head_bytes)
            $heads.Add([Convert]::ToBase64String($buffer, 0, $count))
            if ($Params.with_digests) {
                $stream.Position = $size * $number
                $digests.Add((Get-Digest $stream $size))
            }
        }
        @{ size = $size; heads = $heads.ToArray(); digests = $digests.ToArray() }
    }
    finally {
        $stream.Close()
    }
}

$files = foreach ($path in $Params.paths) {
    try {
        Read-Blocks $path
    }
    catch [IO.IOException], [UnauthorizedAccessException] {
        @{ size = 0 }
    }
}
Send-PreflightResult @{ files = @($files) }
