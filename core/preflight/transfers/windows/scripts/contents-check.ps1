# Report the first bytes of files, up to each file's limit. A file that cannot be read has no content.
# Neither has a link, unless follows_links is set. The names are paths if root is empty.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'

$contents = New-Object 'Collections.Generic.List[object]'
foreach ($file in $Params.files) {
    $content = $null
    try {
        $path = [IO.Path]::Combine($Params.root, $file.name)
        if ($Params.follows_links -or -not ([IO.File]::GetAttributes($path) -band [IO.FileAttributes]::ReparsePoint)) {
            # Another program may be writing to it.
            $stream = [IO.File]::Open($path, 'Open', 'Read', 'ReadWrite, Delete')
            try {
                $content = [Convert]::ToBase64String([IO.BinaryReader]::new($stream).ReadBytes([int]$file.limit))
            }
            finally {
                $stream.Close()
            }
        }
    }
    catch {
        $Error.Clear()
    }
    $contents.Add($content)
}
Send-PreflightResult @{ contents = $contents.ToArray() }
