# Writing the registry to disk, which Windows would delay for several seconds.
# include: win32

# Flush the hive that contains a key. An empty path means the root itself.
function Save-RegistryKey([string]$Root, [string]$Path) {
    $key = Get-Item -LiteralPath "Registry::$Root"
    if ($Path) {
        try {
            $key = $key.OpenSubKey($Path)
        }
        catch [Security.SecurityException] {
            # An account that may only control one service, for example, cannot open every hive.
            return
        }
    }
    if ($null -ne $key) {
        try {
            (Get-NativeApi).FlushKey($key.Handle)
        }
        finally {
            $key.Close()
        }
    }
}

function Save-MachineHive([string]$Name) {
    Save-RegistryKey 'HKEY_LOCAL_MACHINE' $Name
}
