# Keep the firewall's prompt off the screen. Without arguments, only tell whether that needs a change.
#
# Without the prompt, a port stays closed until a rule allows it. A prompt that nobody could accept has
# left block rules, which beat every allow rule, so remove those of the app in FOLDER with COMMAND.
$ErrorActionPreference = 'Stop'

function Test-AppProgram([string]$Path) {
    $folder = $env:FOLDER.Replace('/', '\').TrimEnd('\') + '\'
    $command = [Environment]::ExpandEnvironmentVariables($env:COMMAND).Replace('/', '\')
    $program = [regex]::Escape($command)
    if ($command -like '*.toe') { $program = 'Touch(Designer|Player)\d*' }
    if ($command -like '*.jar') { $program = 'javaw?' }
    $Path -match ('^' + [regex]::Escape($folder) + '|(^|\\)' + $program + '(\.exe)?$')
}

$profiles = @()
if (Get-Command -Name 'Get-NetFirewallProfile' -ErrorAction Ignore) {
    $profiles = @(Get-NetFirewallProfile -ErrorAction SilentlyContinue)
}
if (-not $profiles) {
    return @{ needs_change = $false; message = 'Windows Firewall is not running' }
}
$prompting = @($profiles | Where-Object { "$($_.NotifyOnListen)" -ne 'False' })
# The ID of a prompt's rule is "TCP Query User{GUID}PATH".
$blocks = @(Get-NetFirewallRule -Name '* Query User*' -ErrorAction SilentlyContinue | Where-Object {
    "$($_.Action)" -eq 'Block' -and (Test-AppProgram ($_.Name -replace '^[^}]*\}'))
})
if ($args) {
    $prompting | ForEach-Object { Set-NetFirewallProfile -Name $_.Name -NotifyOnListen 'False' }
    $blocks | ForEach-Object { Remove-NetFirewallRule -InputObject $_ }
    return
}
$changes = @(
    if ($prompting) { "turn the firewall's prompts off" }
    $blocks | ForEach-Object { "remove the block rule that a prompt made for $($_.DisplayName)" } | Select-Object -Unique
)
@{ needs_change = [bool]$changes; message = $changes -join '; ' }
