# Warn if the app APP is new, and a program already runs from its FOLDER, which no other app uses.
function Format-Folder([string]$Path) {
    $Path.Replace('\', '/').TrimEnd('/') + '/'
}

$folder = Format-Folder $env:FOLDER
foreach ($app in Get-ChildItem -LiteralPath "$env:ProgramFiles/Preflight Apps" -Directory -ErrorAction Ignore) {
    $text = Get-Content -LiteralPath "$($app.FullName)/settings.json" -Raw -Encoding UTF8 -ErrorAction Ignore
    if ($text -and ($app.Name -eq $env:APP -or (Format-Folder (ConvertFrom-Json -InputObject $text).folder) -eq $folder)) {
        exit 0
    }
}
foreach ($process in Get-Process) {
    if ((Format-Folder $process.Path).StartsWith($folder, [StringComparison]::OrdinalIgnoreCase)) {
        [Console]::Error.WriteLine("preflight-warning: app_other_copy: $($process.Path) already runs: close it and remove its autostart, or $env:APP runs twice")
        break
    }
}
$Error.Clear()  # the paths of protected processes cannot be read
