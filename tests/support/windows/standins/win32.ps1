# The class of scripts/lib/win32.ps1. State "lsa": {secret name: text}. Sources, in ansible.windows:
# win_user.ps1, win_auto_logon.ps1, win_user_profile.ps1 and SCManager.cs.
# Assumed: a disabled account's password is tested first. win_user does not rely on that.

class StandInWin32 {
    [int] TestLogon([string]$Name, [string]$Password) {
        $user = (Get-StandInState users)[$Name]
        if ($user.logon_error) { return $user.logon_error }
        if ($user.locked) { return 1909 }
        if ($user.password -cne $Password) { return 1326 }
        return $user.disabled ? 1331 : 0
    }

    [void] NewProfile([string]$Sid, [string]$Name) { New-StandInProfile $Sid $Name }

    [void] FlushKey([string]$Handle) { Edit-StandInState flushed_keys { $state[$Handle] = $true } }

    [string] GetSecret([string]$Name) { return "$((Get-StandInState lsa)[$Name])" }

    [void] SetSecret([string]$Name, [string]$Text) {
        if ((Get-StandInState faults).lsa) { throw 'Access is denied' }
        Edit-StandInState lsa { if ($Text) { $state[$Name] = $Text } else { $state.Remove($Name) } }
    }

    [void] ConfigureService([string]$Name, [string]$Command, [string]$Title, [string]$Account) {
        $key = (Get-Item 'Registry::HKEY_LOCAL_MACHINE').CreateSubKey("SYSTEM\CurrentControlSet\Services\$Name")
        if ($Command) { $key.SetValue('ImagePath', $Command, 'ExpandString') }
        if ($Account) { $key.SetValue('ObjectName', $Account, 'String') }
        if ($Title) { Edit-StandInState services { $state[$Name].title = $Title } }
    }

    [void] NewService([string]$Name, [string]$Command, [string]$Title, [string]$Account) {
        Edit-StandInState services { $state[$Name] = @{ status = 'Stopped'; startup = 'Automatic' } }
        $this.ConfigureService($Name, $Command, $Title, $Account)
    }

    # A service that is running or held open is only marked for deletion.
    [void] RemoveService([string]$Name) {
        $service = (Get-StandInState services)[$Name]
        if ($service.held_open -or $service.status -ne 'Stopped') { return }
        Edit-StandInState services { $state.Remove($Name) }
        (Get-Item 'Registry::HKEY_LOCAL_MACHINE').DeleteSubKeyTree("SYSTEM\CurrentControlSet\Services\$Name", $false)
    }
}

$StandInObjects['Preflight.Win32'] = { [StandInWin32]::new() }
[psobject].Assembly.GetType('System.Management.Automation.TypeAccelerators')::Add('Preflight.Win32', [StandInWin32])
