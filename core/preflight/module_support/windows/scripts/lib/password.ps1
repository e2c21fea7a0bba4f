# Test a local account's password with one logon. The script must include win32.
function Compare-Password([string]$Name, [string]$Password) {
    $code = (Get-NativeApi).TestLogon($Name, $Password)
    # Windows reports a restriction (hours, workstation, disabled, logon type, account expired) only
    # after it has accepted the password.
    if ($code -in 0, 1327, 1328, 1329, 1331, 1385, 1793) {
        return 'same'
    }
    # The password is wrong, has expired, or must be changed.
    if ($code -in 1326, 1330, 1907) {
        return 'other'
    }
    throw "cannot test the password of ${Name}: LogonUser failed with error $code"
}
