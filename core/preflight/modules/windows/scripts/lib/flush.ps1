# Write a hive of HKEY_LOCAL_MACHINE to disk. Windows would delay that for several seconds.
function Save-MachineHive([string]$Name) {
    try {
        $hive = (Get-Item -LiteralPath 'Registry::HKEY_LOCAL_MACHINE').OpenSubKey($Name)
    }
    catch [Security.SecurityException] {
        # An account that may only control one service, for example, cannot open every hive.
        return
    }
    if ($null -ne $hive) {
        $hive.Flush()
        $hive.Close()
    }
}
