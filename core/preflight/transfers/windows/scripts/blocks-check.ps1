# Divide each file into equal blocks, and report their first bytes and, if asked, their digests.
# A file that cannot be read has no blocks.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'

$buffer = [byte[]]::new(1048576)
$hash = [Security.Cryptography.SHA256CryptoServiceProvider]::new()

# The loop calls no function, since that would take longer than hashing a small block.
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
                $left = $size
                $hash.Initialize()
                do {
                    $count = $stream.Read($buffer, 0, [int][Math]::Min([long]$left, $buffer.LongLength))
                    $left -= $hash.TransformBlock($buffer, 0, $count, $buffer, 0)
                } while ($count -and $left)
                $null = $hash.TransformFinalBlock($buffer, 0, 0)
                $digest = [BitConverter]::ToString($hash.Hash, 0, [int]$Params.digest_bytes)
                $digests.Add($digest.Replace('-', '').ToLowerInvariant())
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
$hash.Dispose()
Send-PreflightResult @{ files = @($files) }
