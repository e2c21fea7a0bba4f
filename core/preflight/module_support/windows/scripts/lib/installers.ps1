# Record the SHA-256 of the installer that a product came from. An empty one removes the record.
function Set-InstallerRecord([string]$Name, [string]$Sha256) {
    $records = (Get-Item -LiteralPath 'Registry::HKEY_LOCAL_MACHINE').CreateSubKey('SOFTWARE\Preflight\Installers')
    if ($Sha256) {
        $records.SetValue($Name, $Sha256, 'String')
    }
    else {
        $records.DeleteValue($Name, $false)
    }
    $records.Close()
}
