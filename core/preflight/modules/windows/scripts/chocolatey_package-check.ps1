# Locate Chocolatey and list the installed versions by lower-case ID.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# include: native

# A local run inherits the PATH of its terminal, which may be older than Chocolatey.
$candidates = @(Get-Command -Name choco.exe -CommandType Application -ErrorAction SilentlyContinue | ForEach-Object { $_.Path })
foreach ($root in [Environment]::GetEnvironmentVariable('ChocolateyInstall', 'Machine'), "$env:ProgramData\chocolatey") {
    if ($root) {
        $candidates += "$root\bin\choco.exe"
    }
}
$choco = $candidates | Where-Object { Test-Path -LiteralPath $_ } | Select-Object -First 1
$versions = @{}
if ($choco) {
    $arguments = 'list', '--limit-output'
    # Before 2.0, "list" searches the remote sources by default.
    if ((Invoke-Native $choco '--version').Lines -match '^[01]\.') {
        $arguments += '--local-only'
    }
    # 2: the list is empty, with enhanced exit codes.
    foreach ($line in (Invoke-Native $choco $arguments @(0, 2)).Lines) {
        if ($line -match '^([\w.-]+)\|([^|]+)') {
            $versions[$Matches[1].ToLowerInvariant()] = $Matches[2]
        }
    }
}
Send-PreflightResult @{ choco = "$choco"; versions = $versions }
