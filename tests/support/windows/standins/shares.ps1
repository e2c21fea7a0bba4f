# WScript.Network. State "shares": {share: {user, password}}; "share_logins": {attempts: [agent PID]}.
# A login links C:\Share to C:\Server, since Linux has no UNC paths. The errors are Win32 codes in an
# HRESULT. Assumed: a connection serves the whole logon session, as one made by net use does.

class StandInNetwork {
    [void] MapNetworkDrive([string]$Drive, [string]$Share, [bool]$Persist, [string]$User, [string]$Password) {
        Edit-StandInState share_logins { $state.attempts += @([Environment]::ProcessId) }
        $account = (Get-StandInState shares)[$Share]
        if (-not $account) { throw [Runtime.InteropServices.COMException]::new('Netzwerkname', 0x80070043) }
        if ($account.user -ne $User -or $account.password -cne $Password) {
            throw [Runtime.InteropServices.COMException]::new('Kennwort', 0x8007052E)
        }
        & ln -sfn Server "$env:STANDIN_MACHINE/C/Share"
    }

    [void] RemoveNetworkDrive([string]$Share, [bool]$Force, [bool]$Persist) {
        if ((Get-StandInState shares)[$Share]) { & rm "$env:STANDIN_MACHINE/C/Share" }
    }
}

$StandInObjects['WScript.Network'] = { [StandInNetwork]::new() }
