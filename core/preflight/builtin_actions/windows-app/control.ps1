# Without arguments, tell whether the app APP needs the launcher's VERB. With one, carry it out.
$launcher = Get-Command -Name 'preflight-app' -CommandType Application -ErrorAction Ignore | Select-Object -First 1
$folder = "$env:ProgramFiles/Preflight Apps/$env:APP"
if ($args) {
    if (-not $launcher) {
        throw "there is no app '$env:APP': set command and username"
    }
    & $launcher $env:VERB $env:APP
    if ($env:VERB -eq 'stop' -and $LASTEXITCODE -eq 0) {
        [IO.File]::WriteAllText("$folder/stopped", 'declared')  # unlike a manual stop, this one is healthy
    }
    exit $LASTEXITCODE
}

if ($env:VERB -eq 'remove') {
    return [IO.Directory]::Exists($folder)
}
if ($env:VERB -eq 'stop') {
    return "$(Get-Content -LiteralPath "$folder/stopped" -ErrorAction Ignore)" -ne 'declared'
}
# A launcher of an earlier release is replaced. In a dry run, the installed script does not know that yet.
$isOld = "$(Get-Content -LiteralPath "$folder/log/status" -ErrorAction Ignore)" -match '^\S* (\w+ \d+ \d+|\{(?!.*"format":).*\})$'
if ($launcher -and $env:VERB -eq 'start' -and $env:CHANGED -eq 'false' -and -not $isOld) {
    $description = & $launcher 'is-started' $env:APP
    if ($LASTEXITCODE -eq 0) {
        return @{ needs_change = $false; message = "$description" }
    }
}
$global:LASTEXITCODE = 0
@{ needs_change = $true; message = "$env:APP is to be started" }
