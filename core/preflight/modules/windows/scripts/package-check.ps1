# Find installed products by uninstall key or ProductID, locate the installers, and read their records.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# include: registry
# include: installers

# Windows Installer's key for a product is its code in bytes, with the digits of each byte swapped.
function Get-MsiName([string]$Code) {
    if ($Code -match '^\{[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\}$') {
        $packed = [BitConverter]::ToString(([Guid]$Code).ToByteArray()) -replace '(\w)(\w)-?', '$2$1'
        Get-MachineValue "SOFTWARE\Classes\Installer\Products\$packed\SourceList" 'PackageName'
    }
}

$locations = @(
    @('HKEY_LOCAL_MACHINE', 'SOFTWARE\Microsoft\Windows\CurrentVersion\Uninstall'),
    @('HKEY_LOCAL_MACHINE', 'SOFTWARE\WOW6432Node\Microsoft\Windows\CurrentVersion\Uninstall'),
    @('HKEY_CURRENT_USER', 'Software\Microsoft\Windows\CurrentVersion\Uninstall')
)
$products = @(foreach ($location in $locations) {
    $list = (Get-Item -LiteralPath "Registry::$($location[0])").OpenSubKey($location[1])
    if ($null -eq $list) {
        continue
    }
    foreach ($name in $list.GetSubKeyNames()) {
        $key = $list.OpenSubKey($name)
        if ($null -eq $key) {
            # An uninstaller has just removed it.
            continue
        }
        $id = [string]$key.GetValue('ProductID')
        foreach ($productId in $Params.products) {
            if ($name -eq $productId -or $id -eq $productId) {
                @{
                    product_id = $productId
                    key = $name
                    name = [string]$key.GetValue('DisplayName')
                    version = [string]$key.GetValue('DisplayVersion')
                    quiet_uninstall = [string]$key.GetValue('QuietUninstallString')
                    uninstall = [string]$key.GetValue('UninstallString')
                    is_msi = $key.GetValue('WindowsInstaller') -eq 1
                    msi_name = "$(Get-MsiName $name)"
                    is_burn_bundle = [bool]$key.GetValue('BundleCachePath')
                }
            }
        }
        $key.Close()
    }
    $list.Close()
})
$installers = @(foreach ($source in $Params.sources) {
    foreach ($path in $source, [Environment]::ExpandEnvironmentVariables($source)) {
        if (Test-Path -LiteralPath $path -PathType Leaf) {
            $sha256 = ''
            if ($source -in $Params.hashed) {
                $sha256 = (Get-FileHash -LiteralPath $path -Algorithm SHA256).Hash.ToLowerInvariant()
            }
            @{ source = $source; path = $path; sha256 = $sha256 }
            break
        }
    }
})
$missing = @($Params.sources | Where-Object { $_ -notin $installers.source })
$recorded = @{}
foreach ($name in $Params.records) {
    $sha256 = Get-MachineValue 'SOFTWARE\Preflight\Installers' $name
    if ($sha256) {
        $recorded[$name] = [string]$sha256
    }
}
# An installed product without a record is taken to have come from the task's installer.
foreach ($entry in $Params.adopt) {
    $sha256 = $entry.sha256
    foreach ($installer in $installers) {
        if ($installer.source -eq $entry.source) { $sha256 = $installer.sha256 }
    }
    if ($sha256 -and -not $recorded[$entry.name] -and $entry.product_id -in $products.product_id) {
        Set-InstallerRecord $entry.name $sha256
    }
}
Send-PreflightResult @{ recorded = $recorded; products = $products; installers = $installers; missing = $missing; temp = [IO.Path]::GetTempPath() }
