# What the test needs on this PC besides prepare-windows.ps1. Its values come in TRIAL_* variables.
param([Parameter(Mandatory = $true)][string]$Step)
$ErrorActionPreference = 'Stop'
$share = 'preflight-share'
$resumeTask = 'preflight-ci-resume'
$exitCannotRun = 77

function Remove-Share {
    Get-SmbShare | Where-Object { $_.Name -eq $share } | Remove-SmbShare -Force
    Get-LocalUser | Where-Object { $_.Name -eq $share } | Remove-LocalUser
}

function Test-Scanning {
    (Get-MpComputerStatus).RealTimeProtectionEnabled -and -not (Get-MpPreference).DisableScriptScanning
}

switch ($Step) {
    'describe-windows' {
        $system = Get-CimInstance -ClassName Win32_OperatingSystem
        $version = Get-ItemProperty -LiteralPath 'HKLM:\SOFTWARE\Microsoft\Windows NT\CurrentVersion'
        "$($system.Caption) $($version.DisplayVersion), build $($system.BuildNumber).$($version.UBR), $env:PROCESSOR_ARCHITECTURE"
        "language $(Get-UICulture), PowerShell $($PSVersionTable.PSVersion)"
    }
    'expect-no-hive' {
        $loaded = (Get-Item -LiteralPath 'Registry::HKEY_USERS').GetSubKeyNames()
        if ($loaded -contains 'PreflightUserHive') {
            throw "the registry of $env:TRIAL_ACCOUNT is still loaded"
        }
        if ($loaded -contains (Get-LocalUser | Where-Object { $_.Name -eq $env:TRIAL_ACCOUNT }).SID.Value) {
            "$env:TRIAL_ACCOUNT is signed in, so no task had to load its registry."
            exit $exitCannotRun
        }
    }
    'describe-defender' {
        $status = Get-MpComputerStatus
        $settings = Get-MpPreference
        foreach ($name in 'AMRunningMode', 'RealTimeProtectionEnabled', 'BehaviorMonitorEnabled', 'AntivirusSignatureVersion') {
            "${name}: $($status.$name)"
        }
        "DisableScriptScanning: $($settings.DisableScriptScanning)"
        "excluded paths: $($settings.ExclusionPath.Count)"
    }
    'list-detections' {
        if (-not (Test-Scanning)) {
            'Defender does not scan scripts here, so this run says nothing about blocks.'
            exit $exitCannotRun
        }
        # A detection's resources are left out, because they can hold a whole command line.
        $since = (Get-Date).AddDays(-1)
        $detections = @(Get-MpThreatDetection | Where-Object { $_.InitialDetectionTime -ge $since })
        "$($detections.Count) in the last 24 hours"
        foreach ($detection in $detections) {
            $threat = Get-MpThreat -ThreatID $detection.ThreatID
            $detection.InitialDetectionTime.ToString('s') + ' ' + $threat.ThreatName
        }
    }
    'list-python-rules' {
        Get-NetFirewallApplicationFilter | Where-Object { $_.Program -like '*python.exe' } | ForEach-Object { $_.InstanceID } | Sort-Object
    }
    'expect-no-firewall-prompt' {
        if (Get-NetFirewallProfile -PolicyStore ActiveStore | Where-Object { "$($_.NotifyOnListen)" -eq 'True' }) {
            throw 'the firewall still prompts'
        }
    }
    'expect-standard-account' {
        $user = Get-LocalUser | Where-Object { $_.Name -eq $env:TRIAL_ACCOUNT }
        $account = Get-CimInstance -ClassName Win32_UserAccount -Filter "LocalAccount = TRUE AND SID = '$($user.SID.Value)'"
        $groups = @(Get-CimAssociatedInstance -InputObject $account -ResultClassName Win32_Group)
        if ($groups | Where-Object { $_.SID -eq 'S-1-5-32-544' }) {
            throw "$env:TRIAL_ACCOUNT is an administrator"
        }
    }
    'print-launcher-command' {
        $scheduler = New-Object -ComObject Schedule.Service
        $scheduler.Connect()
        $action = ([xml]$scheduler.GetFolder('\Preflight').GetTask($env:TRIAL_APP).Xml).Task.Actions.Exec
        [Console]::Out.Write([Environment]::ExpandEnvironmentVariables("$($action.Command) $($action.Arguments)"))  # never wrapped
    }
    'create-share' {
        Remove-Share
        $password = ConvertTo-SecureString -String $env:TRIAL_PASSWORD -AsPlainText -Force
        [void](New-LocalUser -Name $share -Password $password)
        [void](New-SmbShare -Name $share -Path $env:TRIAL_FOLDER -ReadAccess "$env:COMPUTERNAME\$share" -Temporary)
    }
    'remove-share' {
        Remove-Share
    }
    'disable-administrator' {
        Get-LocalUser | Where-Object { $_.Name -eq $env:TRIAL_ACCOUNT } | Disable-LocalUser
    }
    'add-startup-task' {
        $task = @{
            TaskName = $resumeTask
            Action = New-ScheduledTaskAction -Execute $env:TRIAL_PROGRAM -Argument $env:TRIAL_ARGUMENTS -WorkingDirectory $env:TRIAL_FOLDER
            Trigger = New-ScheduledTaskTrigger -AtStartup
            Principal = New-ScheduledTaskPrincipal -UserId 'S-1-5-18' -RunLevel Highest
            Settings = New-ScheduledTaskSettingsSet -AllowStartIfOnBatteries -DontStopIfGoingOnBatteries -Priority 4
        }
        $task.Trigger.Delay = 'PT2M'
        [void](Register-ScheduledTask @task -Force)
    }
    'remove-startup-task' {
        Unregister-ScheduledTask -TaskName $resumeTask -Confirm:$false
    }
    default {
        throw "there is no step $Step"
    }
}
