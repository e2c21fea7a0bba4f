# Throw if a path only seems to be missing, because access is denied or its share does not answer.
function Assert-Missing([string]$Path) {
    $null = ([IO.FileInfo]$Path).get_Attributes()
}

# Like Test-Path, which fails if access is denied, but also fail if a share does not answer.
function Test-Exists([string]$Path) {
    $exists = Test-Path -LiteralPath $Path
    if (-not $exists -and $Path -match '^[\\/]{2}') {
        Assert-Missing $Path
    }
    $exists
}
