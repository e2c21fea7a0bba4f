# Register a scheduled task from its XML and optionally start it, or remove it.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# include: flush
# include: tasks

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

$service = New-Object -ComObject Schedule.Service
$service.Connect()
if ($Params.absent) {
    $service.GetFolder($Params.folder).DeleteTask($Params.name, 0)
    Save-MachineHive 'SOFTWARE'
    return
}
$folder = Get-TaskFolder $service $Params.folder
if (-not $folder) {
    $folder = $service.GetFolder('\').CreateFolder($Params.folder)
}
if ($Params.xml) {
    # 6: create or update
    $null = $folder.RegisterTask($Params.name, $Params.xml, 6, $null, $null, [int]$Params.logon_type)
    Save-MachineHive 'SOFTWARE'
}
if ($Params.start) {
    Start-Task $folder
}
