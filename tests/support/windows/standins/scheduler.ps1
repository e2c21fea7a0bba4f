# Schedule.Service. State "tasks": {"folder|name": XML}; "task_folders": {folder: true}.
# machine["faults"]["scheduler"] denies access to folders.
# machine["faults"]["task_exists"] is "update" or "always": when RegisterTask answers 0x800700B7.
# With "denied", it denies access. With "folder", CreateFolder answers 0x800700B7.
# With machine["scheduler"]["detach"], a task's program runs in the background. State "task_pids".
# Source of the folder calls: win_scheduled_task.ps1 of community.windows. No XML schema is applied.

$global:StandInTaskResults = @{}
$global:StandInTaskRunTimes = @{}

class StandInTask {
    [string]$Key
    [string]$Name
    [string]$Xml
    [int]$State = 3
    [int]$LastTaskResult
    [object]$LastRunTime

    # Runs the action to its end in this runspace, so that it sees the other stand-ins.
    [void] Run([object]$Parameters) {
        $task = ([xml]$this.Xml).Task
        if ($task.Settings.Enabled -eq 'false') { throw 'The task is disabled. (0x80041326)' }
        if ((Get-StandInState scheduler).detach) {
            $start = [Diagnostics.ProcessStartInfo]::new($task.Actions.Exec.Command, [string]$task.Actions.Exec.Arguments)
            $start.CreateNoWindow = $start.RedirectStandardInput = $start.RedirectStandardOutput = $start.RedirectStandardError = $true
            $null = $start.Environment.Remove('WSMAN_COMMAND')  # outlives the connection
            $id = [Diagnostics.Process]::Start($start).Id
            Edit-StandInState task_pids { $state[$this.Key] = $id }
            return
        }
        $StandInIsSystem = $task.Principals.Principal.UserId -eq 'S-1-5-18'
        $command = $task.Actions.Exec.Command.Split('\')[-1]
        [string[]]$arguments = -split $task.Actions.Exec.Arguments
        if ($command -eq 'powershell.exe') {
            $command, $arguments = $arguments | Select-Object -Skip ($arguments.IndexOf('-File') + 1)
        }
        $global:StandInTaskRunTimes[$this.Name] = [datetime]::Now
        if (Get-Command $command -ErrorAction Ignore) { & $command @arguments } else { $global:LASTEXITCODE = 0x80070002 }
        $global:StandInTaskResults[$this.Name] = $global:LASTEXITCODE
    }

    [object[]] GetInstances([int]$Flags) {
        $id = (Get-StandInState task_pids)[$this.Key]
        return @(if ($id -and (Get-Process -Id $id -ErrorAction Ignore)) { @{ EnginePID = $id } })
    }

    # As on Windows, child processes survive.
    [void] Stop([int]$Flags) { foreach ($instance in $this.GetInstances(0)) { Stop-Process -Id $instance.EnginePID } }
}

class StandInTaskFolder {
    [string]$Path

    [object] GetTask([string]$Name) {
        $task = [StandInTask]@{
            Key = "$($this.Path)|$Name"
            Name = $Name
            Xml = (Get-StandInState tasks)["$($this.Path)|$Name"]
            LastTaskResult = $global:StandInTaskResults[$Name] ?? 0x41303
            LastRunTime = $global:StandInTaskRunTimes[$Name]
        }
        if ($task.GetInstances(0)) { $task.State = 4 }
        $task | Add-Member ScriptProperty Enabled { $this.Xml -notmatch '<Enabled>false' } {
            $xml = $this.Xml -replace '<Enabled>\w+', "<Enabled>$($args[0])".Replace('>T', '>t').Replace('>F', '>f')
            Edit-StandInState tasks { $state[$this.Key] = $xml }
        }
        return $task
    }

    [object[]] GetTasks([int]$Flags) {
        $keys = @((Get-StandInState tasks).Keys) -like "$($this.Path)|*"
        return @(foreach ($key in $keys) { $this.GetTask($key.Split('|')[1]) })
    }

    [object] RegisterTask([string]$Name, [string]$Xml, [int]$Flags, $User, $Password, [int]$LogonType) {
        $null = [xml]$Xml
        $fault = (Get-StandInState faults).task_exists
        if ($fault -eq 'denied') { throw [UnauthorizedAccessException]::new('Access is denied') }
        if ($fault -eq 'always' -or ($fault -eq 'update' -and $this.GetTask($Name).Xml)) {
            throw [Runtime.InteropServices.COMException]::new('The file already exists', 0x800700B7)
        }
        Edit-StandInState tasks { $state["$($this.Path)|$Name"] = "<?xml version=`"1.0`" encoding=`"UTF-16`"?>`r`n$Xml" }
        return $this.GetTask($Name)
    }

    [void] DeleteTask([string]$Name, [int]$Flags) {
        Edit-StandInState tasks { $state.Remove("$($this.Path)|$Name") }
    }

    [object] CreateFolder([string]$Path) {
        Edit-StandInState task_folders { $state[$Path] = $true }
        if ((Get-StandInState faults).task_exists -eq 'folder') {
            throw [Runtime.InteropServices.COMException]::new('The file already exists', 0x800700B7)
        }
        return [StandInTaskFolder]@{ Path = $Path }
    }
}

class StandInScheduler {
    [void] Connect() {}

    [object] GetFolder([string]$Path) {
        if ((Get-StandInState faults).scheduler) { throw [UnauthorizedAccessException]::new('Access is denied') }
        if ($Path -ne '\' -and -not (Get-StandInState task_folders)[$Path]) {
            throw [IO.FileNotFoundException]::new()
        }
        return [StandInTaskFolder]@{ Path = $Path }
    }
}

$StandInObjects['Schedule.Service'] = { [StandInScheduler]::new() }
