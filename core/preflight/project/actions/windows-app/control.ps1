# Without arguments, tell whether the app APP needs the launcher's VERB. With one, carry it out.
$launcher = Get-Command -Name 'preflight-app' -CommandType Application -ErrorAction Ignore | Select-Object -First 1
if ($args) {
    if (-not $launcher) {
        throw "there is no app '$env:APP': set command and username"
    }
    & $launcher $env:VERB $env:APP
    exit $LASTEXITCODE
}

$folder = "$env:ProgramFiles/Preflight Apps/$env:APP"
if ($env:VERB -eq 'remove') {
    return [IO.Directory]::Exists($folder)
}
if ($env:VERB -eq 'stop') {
    return -not [IO.File]::Exists("$folder/stopped")
}
# A launcher of release 0.5.0 is replaced. In a dry run, the installed script does not know that yet.
$isOld = "$(Get-Content -LiteralPath "$folder/log/status" -ErrorAction Ignore)" -match '^\S* \w+ \d+ \d+$'
if ($launcher -and $env:VERB -eq 'start' -and $env:CHANGED -eq 'false' -and -not $isOld) {
    $description = & $launcher 'is-started' $env:APP
    if ($LASTEXITCODE -eq 0) {
        return @{ needs_change = $false; message = "$description" }
    }
}
$global:LASTEXITCODE = 0
@{ needs_change = $true; message = "$env:APP is to be started" }
