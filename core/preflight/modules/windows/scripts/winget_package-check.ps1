# List installed packages from the JSON export and exit codes of winget, which are not localised.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# include: native
# include: winget

# An InvalidDataException means that winget does not work for this account, but might for another.
function Invoke-Winget([string[]]$Arguments, [int[]]$ExitCodes = 0) {
    try {
        $result = Invoke-Native $winget $Arguments ($ExitCodes + 0x8A15000F)
    }
    catch {
        # Invalid arguments: --disable-interactivity came with 1.4. Leaving it out would not help,
        # because the 1.2 of a fresh Windows 11 cannot reach its source either.
        if ($Arguments[0] -eq 'export' -and $global:LASTEXITCODE -eq 0x8A150002) {
            throw 'winget is too old: update "App Installer" in the Microsoft Store, or install it from https://aka.ms/getwinget'
        }
        # The loader ends a program with these codes: access denied, and a missing DLL.
        if ($null -ne $global:LASTEXITCODE -and $global:LASTEXITCODE -notin 0xC0000022, 0xC0000135) {
            throw
        }
        throw [IO.InvalidDataException]::new("winget cannot start ($($_.Exception.Message))")
    }
    if ($result.ExitCode -eq 0x8A15000F) {
        throw [IO.InvalidDataException]::new('winget cannot set up its source (0x8A15000F)')
    }
    $result
}

# Look in the app's own folder, then on PATH, and then in the folder of app aliases, which the PATH
# of a remote session may lack.
function Find-Winget {
    $winget = ''
    try {
        $app = Get-AppxPackage -Name Microsoft.DesktopAppInstaller | Select-Object -First 1
    }
    catch {
        # PowerShell 7 cannot load the Appx module on every version of Windows.
        $app = $null
    }
    if ($app) {
        $winget = Join-Path -Path $app.InstallLocation -ChildPath 'winget.exe'
    }
    if (-not $winget -or -not (Test-Path -LiteralPath $winget -ErrorAction SilentlyContinue)) {
        $command = Get-Command -Name winget.exe -ErrorAction SilentlyContinue | Select-Object -First 1
        $winget = ''
        if ($command) {
            $winget = $command.Name
            if ($command.Path) {
                $winget = $command.Path
            }
        }
    }
    if (-not $winget -and $env:LOCALAPPDATA) {
        $alias = [IO.Path]::Combine($env:LOCALAPPDATA, 'Microsoft', 'WindowsApps', 'winget.exe')
        if (Test-Path -LiteralPath $alias -ErrorAction SilentlyContinue) {
            $winget = $alias
        }
    }
    $winget
}

if ($Params.as_system) {
    $winget = Find-SystemWinget
}
else {
    $winget = Find-Winget
}
$versions = @{}
$offered = @()
$failure = ''
try {
    if ($winget) {
        $common = '--accept-source-agreements', '--disable-interactivity'
        $file = Join-Path -Path ([IO.Path]::GetTempPath()) -ChildPath "preflight-$([Guid]::NewGuid()).json"
        try {
            $null = Invoke-Winget (@('export', '--output', $file, '--include-versions') + $common)
            $export = ConvertFrom-Json -InputObject ([IO.File]::ReadAllText($file))
        }
        finally {
            [IO.File]::Delete($file)
        }
        foreach ($source in $export.Sources) {
            foreach ($package in $source.Packages) {
                $versions[$package.PackageIdentifier.ToLowerInvariant()] += @([string]$package.Version)
                if ($source.SourceDetails.Name -eq 'winget' -and $package.PackageIdentifier -in $Params.packages.id) {
                    $offered += $package.PackageIdentifier
                }
            }
        }
        # Success, and "no packages found".
        $expectedCodes = 0, 0x8A150014
        foreach ($requested in $Params.packages) {
            $id = $requested.id
            $query = @('--id', $id, '--exact') + $common
            if ($versions.ContainsKey($id)) {
                continue
            }
            if ((Invoke-Winget (@('list') + $query) $expectedCodes).ExitCode -eq 0) {
                $versions[$id.ToLowerInvariant()] = @('')
            }
            elseif ($requested.locate -or $requested.source -notin $export.Sources.SourceDetails.Name) {
                # winget only warns about a broken source, unless the command names that source.
                # 0x8A150012: the machine has no such source.
                $search = Invoke-Winget (@('search') + $query + @('--source', $requested.source)) ($expectedCodes + 0x8A150012)
                if ($search.ExitCode -eq 0) {
                    $offered += $id
                }
            }
        }
    }
}
catch [IO.InvalidDataException] {
    $failure = $_.Exception.Message
}
Send-PreflightResult @{ winget = $winget; versions = $versions; offered = $offered; failure = $failure; temp = [IO.Path]::GetTempPath() }
