# Written by preflight/windows-browser. Starts the browser, as the command of the app "Browser".
$ErrorActionPreference = 'Stop'
$programs = @{
    edge = 'C:\Program Files (x86)\Microsoft\Edge\Application\msedge.exe'
    chrome = 'C:\Program Files\Google\Chrome\Application\chrome.exe'
}

function Format-Argument([string]$Text) {
    '"' + ($Text -replace '(\\*)"', '$1$1\"' -replace '(\\+)\z', '$1$1') + '"'
}

$settings = Get-Content -LiteralPath "$PSScriptRoot\browser.json" -Raw -Encoding UTF8 | ConvertFrom-Json
$program = $settings.browser
if ($programs.ContainsKey($program)) {
    $program = $programs[$program]
}
$name = [IO.Path]::GetFileNameWithoutExtension($program)
$data = "$env:LOCALAPPDATA\Preflight Browser\$name"
# The cache would hide a new page. The launcher asks for a fresh one after "preflight-app restart", and
# a server on this machine may have a new build at any start.
if ($env:PREFLIGHT_FRESH_PAGE -or $settings.url -match '^(https?://)?(localhost|127[.\d]+|\[::1\])([:/?]|$)') {
    Remove-Item -LiteralPath "$data\Default\Cache" -Recurse -Force -ErrorAction SilentlyContinue
}
$arguments = @(
    '--kiosk', $settings.url, '--edge-kiosk-type=fullscreen'
    # With the default profile, a browser in the background would open the page in a normal window.
    "--user-data-dir=$data", '--disable-background-mode'
    # Suppress the prompts that would cover the page.
    '--no-first-run', '--no-default-browser-check', '--noerrdialogs', '--hide-crash-restore-bubble'
    '--disable-search-engine-choice-screen', '--disable-features=Translate'
    # Otherwise a film with sound waits for a touch.
    '--autoplay-policy=no-user-gesture-required'
)
if ($settings.private) {
    $arguments += '--incognito'
}
# Of two flags with the same name, the browser takes the last.
if ($settings.PSObject.Properties['args']) {
    $arguments += $settings.args
}
$line = ($arguments | ForEach-Object { Format-Argument $_ }) -join ' '
Start-Process -FilePath $program -ArgumentList $line
