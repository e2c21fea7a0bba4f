# Return a value in HKEY_LOCAL_MACHINE, or nothing if it or its key does not exist.
function Get-MachineValue([string]$Path, [string]$Name, [string]$Options = 'None') {
    $key = (Get-Item -LiteralPath 'Registry::HKEY_LOCAL_MACHINE').OpenSubKey($Path)
    if ($null -ne $key) {
        $key.GetValue($Name, $null, $Options)
        $key.Close()
    }
}

$profileList = 'SOFTWARE\Microsoft\Windows NT\CurrentVersion\ProfileList'
