# Register a scheduled task from its XML and stop or start its program, or remove it.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# include: flush
# include: native
# include: tasks

function Stop-Task([object]$Folder) {
    $task = $Folder.GetTask($Params.name)
    if ($task.State -ne 4) {
        return
    }
    # The Task Scheduler ends only the process that it started, and leaves the children running.
    foreach ($instance in $task.GetInstances(0)) {
        $process = Get-Process -Id $instance.EnginePID -ErrorAction Ignore
        # These host other tasks, too.
        if (-not $process -or $process.Name -in 'Idle', 'svchost', 'taskeng', 'taskhostw') {
            continue
        }
        # A child that exits by itself meanwhile causes an exit code other than 0.
        $result = Invoke-Native 'taskkill.exe' @('/T', '/F', '/PID', $process.Id) @(0, 1, 128, 255)
        if (-not $process.WaitForExit(15000)) {
            throw "cannot stop $($process.Name): $($result.Lines -join ' ')"
        }
    }
    foreach ($attempt in 1..75) {
        $task = $Folder.GetTask($Params.name)
        if ($task.State -ne 4) {
            return
        }
        try {
            $task.Stop(0)
        }
        catch {
            # The task may have ended just now.
            $cause = $_.Exception.GetBaseException().Message
        }
        Start-Sleep -Milliseconds 200
    }
    throw "the task is still running after it was stopped. $cause"
}

function Start-Task([object]$Folder) {
    $task = $Folder.GetTask($Params.name)
    if ($task.State -eq 4) {
        return
    }
    $previousRun = $task.LastRunTime
    $null = $task.Run($null)
    foreach ($attempt in 1..30) {
        # A task counts as running for a moment before its launch fails.
        Start-Sleep -Milliseconds 500
        $task = $Folder.GetTask($Params.name)
        if ($task.State -eq 4 -or $task.LastRunTime -ne $previousRun) {
            if (Test-TaskStarted $task) {
                return
            }
            break
        }
    }
    $result = '0x{0:X8}' -f $task.LastTaskResult
    throw "the task did not start (last result $result): check that its program exists and its account is signed in"
}

function Test-AlreadyExists([object]$Failure) {
    $Failure.Exception.GetBaseException().HResult -eq 0x800700B7
}

function Register-Task([object]$Folder) {
    # 6: create or update
    $register = { $null = $Folder.RegisterTask($Params.name, $Params.xml, 6, $null, $null, [int]$Params.logon_type) }
    try {
        & $register
        return
    }
    catch {
        if (-not (Test-AlreadyExists $_)) {
            throw
        }
    }
    # Some builds of Windows refuse to update a task whose file exists. Deleting is the last resort,
    # because the task is lost if the registration then fails.
    $outcome = 'it cannot be deleted either'
    try {
        # The new task will not know the old program, so it could not stop it, and would start a second.
        if ($Params.stop -or $Params.start) {
            Stop-Task $Folder
        }
        $Folder.DeleteTask($Params.name, 0)
        $outcome = 'it was deleted, but cannot be created again'
        & $register
    }
    catch {
        throw "Windows refuses to update the task (0x800700B7), and ${outcome}: $($_.Exception.GetBaseException().Message)"
    }
}

$service = New-Object -ComObject Schedule.Service
$service.Connect()
if ($Params.absent) {
    $service.GetFolder($Params.folder).DeleteTask($Params.name, 0)
    Save-MachineHive 'SOFTWARE'
    return
}
$folder = Get-TaskFolder $service $Params.folder
if (-not $folder) {
    try {
        $folder = $service.GetFolder('\').CreateFolder($Params.folder)
    }
    catch {
        if (-not (Test-AlreadyExists $_)) {
            throw
        }
        $folder = $service.GetFolder($Params.folder)
    }
}
if ($Params.xml) {
    Register-Task $folder
    Save-MachineHive 'SOFTWARE'
}
if ($null -ne $Params.enabled) {
    $folder.GetTask($Params.name).Enabled = [bool]$Params.enabled
    Save-MachineHive 'SOFTWARE'
}
if ($Params.stop) {
    Stop-Task $folder
}
if ($Params.start) {
    Start-Task $folder
}
