# The folder of this account's chunk lists. Each is named after the SHA-256 of its file.
if (-not $env:USERPROFILE) {
    throw 'the account has no profile'
}
$store = [IO.Path]::Combine([string[]]($env:USERPROFILE, 'AppData', 'Local', 'preflight', 'chunks'))
