# Report the SHA-256 of files in a folder. With flush, force them to disk first.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'

$access = 'Read'
if ($Params.flush) {
    $access = 'ReadWrite'
}
$buffer = [byte[]]::new(1048576)
$digests = New-Object 'Collections.Generic.List[string]'
foreach ($name in $Params.names) {
    $stream = [IO.File]::Open([IO.Path]::Combine($Params.root, $name), 'Open', $access, 'ReadWrite, Delete')
    $hash = [Security.Cryptography.SHA256CryptoServiceProvider]::new()
    try {
        if ($Params.flush) {
            $stream.Flush($true)
        }
        # Unlike ComputeHash, a loop can be cancelled.
        do {
            $count = $stream.Read($buffer, 0, $buffer.Length)
            [void]$hash.TransformBlock($buffer, 0, $count, $null, 0)
        } while ($count)
        [void]$hash.TransformFinalBlock($buffer, 0, 0)
        $digests.Add([BitConverter]::ToString($hash.Hash).Replace('-', '').ToLowerInvariant())
    }
    finally {
        $stream.Close()
        $hash.Dispose()
    }
}
Send-PreflightResult @{ digests = $digests.ToArray() }
