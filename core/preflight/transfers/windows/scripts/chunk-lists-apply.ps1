# Store chunk lists, and drop the oldest beyond max_bytes. A list gets its name with its last piece.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# include: access
# include: chunk-store

$folder = [IO.Directory]::CreateDirectory($store)
# A profile may be open to others. Full control goes to the owner, SYSTEM and Administrators.
Set-OnlyAccess $store @('S-1-3-4', 'S-1-5-18', 'S-1-5-32-544' | ForEach-Object { @{ account = $_; mask = '0x1f01ff' } })

foreach ($piece in $Params.pieces) {
    $path = [IO.Path]::Combine($store, $piece.name)
    $bytes = [Convert]::FromBase64String($piece.data)
    $stream = [IO.File]::OpenWrite("$path.partial")
    try {
        $stream.SetLength($piece.offset)
        $stream.Position = $piece.offset
        $stream.Write($bytes, 0, $bytes.Length)
    }
    finally {
        $stream.Close()
    }
    if ($piece.is_last) {
        [IO.File]::Delete($path)
        [IO.File]::Move("$path.partial", $path)
    }
}

$used = 0
$lists = $folder.GetFiles() | Where-Object { $_.Name -match '^[0-9a-f]{64}(\.partial)?$' }
foreach ($list in $lists | Sort-Object -Property LastWriteTimeUtc -Descending) {
    # Even a short list takes a block of the disk.
    $used += [Math]::Ceiling([double]$list.Length / 4096) * 4096
    if ($used -gt $Params.max_bytes) {
        $list.Delete()
    }
}
