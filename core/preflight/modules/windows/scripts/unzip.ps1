# Write entries of a zip file to a staging folder, under names that the controller chose.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'

Add-Type -AssemblyName System.IO.Compression.FileSystem
$failure = ''
$zip = $null
try {
    $zip = [IO.Compression.ZipFile]::OpenRead($Params.path)
    $entries = $zip.Entries
    foreach ($file in $Params.files) {
        $path = [IO.Path]::Combine($Params.staging, $file.part)
        [IO.Compression.ZipFileExtensions]::ExtractToFile($entries[[int]$file.position], $path, $true)
        # Reproducible archives give every version the same timestamp, which would hide a change.
        [IO.File]::SetLastWriteTimeUtc($path, [DateTime]::UtcNow)
    }
}
catch {
    $failure = $_.Exception.GetBaseException().Message
}
finally {
    if ($zip) {
        $zip.Dispose()
    }
}
Send-PreflightResult @{ error = $failure }
