# Send the start of each file: one byte more than its listed size, which shows whether it has grown.
# A file that cannot be read gets $null. Its own download then reports the cause.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'

$contents = New-Object 'Collections.Generic.List[object]'
foreach ($file in $Params.files) {
    $stream = $null
    try {
        $stream = [IO.File]::Open($file.path, 'Open', 'Read', 'ReadWrite, Delete')
        $bytes = [IO.BinaryReader]::new($stream).ReadBytes($file.size + 1)
        $contents.Add([Convert]::ToBase64String($bytes))
    }
    catch {
        $contents.Add($null)
    }
    finally {
        if ($stream) {
            $stream.Dispose()
        }
    }
}
Send-PreflightResult @{ contents = $contents.ToArray() }
