# Unpack a piece of an upload. A session receives this script only once it needs it.
param([byte[]]$Bytes)

$plain = [IO.MemoryStream]::new()
$reader = [IO.Compression.GZipStream]::new([IO.MemoryStream]::new($Bytes), [IO.Compression.CompressionMode]::Decompress)
try {
    $reader.CopyTo($plain)
}
finally {
    $reader.Close()
}
$plain
