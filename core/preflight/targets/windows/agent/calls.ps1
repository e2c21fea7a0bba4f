# Run module scripts. They share one runspace, so a call does not start a process.

function Send-PreflightResult {
    param([object]$Result)
    $global:PreflightResult = ConvertTo-Json -InputObject $Result -Depth 20 -Compress
}

# Compile console.ps1. No read of the agent's input may be pending meanwhile, because the compiler
# inherits that handle and would block on it.
function Add-ConsoleType([object]$Request) {
    try {
        & ([ScriptBlock]::Create($Request.text))
        $Agent.Console = ([Management.Automation.PSTypeName]'Preflight.ProgramConsole').Type
    }
    catch {
        Send-Text '0' 'note' "cannot send Ctrl-C, so cancelled programs are killed immediately: $($_.Exception.Message)"
    }
}

function New-CallRunspace {
    $runspace = [Management.Automation.Runspaces.RunspaceFactory]::CreateRunspace()
    $runspace.Open()
    $shell = [PowerShell]::Create()
    $shell.Runspace = $runspace
    [void]$shell.AddScript('function global:Send-PreflightResult {' + ${function:Send-PreflightResult} + '}')
    [void]$shell.AddStatement().AddScript('Remove-TypeData -TypeName System.Array -ErrorAction Ignore')
    [void]$shell.Invoke()
    $shell.Dispose()
    $runspace
}

function Start-Call([string]$Op, [object]$Request) {
    if ($Agent.Call) {
        throw 'another script is running'
    }
    if (-not $Agent.Runspace) {
        $Agent.Runspace = New-CallRunspace
    }
    Update-Environment
    $state = $Agent.Runspace.SessionStateProxy
    $state.SetVariable('PreflightResult', '{}')
    # A call that follows a change may be stopped at any moment: see batch.ps1.
    $state.SetVariable('PreflightMayBeStopped', [bool]$Request.after)
    $state.SetVariable('PreflightScripts', $Scripts)
    $state.SetVariable('PreflightLogons', $Logons)
    $state.SetVariable('PreflightLocks', $Locks)
    $state.SetVariable('ErrorActionPreference', 'Stop')
    $state.SetVariable('ProgressPreference', 'SilentlyContinue')
    $shell = [PowerShell]::Create()
    $shell.Runspace = $Agent.Runspace
    [void]$shell.AddScript($Scripts[$Request.name], $true).AddParameter('Params', $Request.params)
    $noInput = New-Object 'Management.Automation.PSDataCollection[PSObject]'
    $noInput.Complete()
    $output = New-Object 'Management.Automation.PSDataCollection[PSObject]'
    $Agent.Call = @{ Op = $Op; Shell = $shell; Output = $output; Deadline = $null; Children = @{}; Signal = '' }
    $Agent.Call.Async = $shell.BeginInvoke($noInput, $output)
}

function Send-CallOutput([hashtable]$Call) {
    $streams = $Call.Shell.Streams
    foreach ($record in $Call.Output.ReadAll()) {
        if ($record -is [string]) {
            Send-Text $Call.Op 'out' ($record + "`n")
        }
        elseif ($null -ne $record) {
            Send-Text $Call.Op 'out' (($record | Out-String -Width 4096).Trim("`r", "`n") + "`n")
        }
    }
    foreach ($record in $streams.Information.ReadAll()) {
        Send-Text $Call.Op 'out' ("$record`n")
    }
    foreach ($record in @($streams.Warning.ReadAll()) + @($streams.Error.ReadAll())) {
        Send-Text $Call.Op 'err' ("$record`n")
    }
}

# Return the agent's descendants, except running programs and console hosts. The agent's own
# conhost.exe is its child, and killing that would take the agent's console away.
function Get-CallProcesses {
    $tree = Get-ProcessTree $PID
    $tree.Remove($PID)
    foreach ($program in $Programs.Values) {
        foreach ($id in @((Get-ProcessTree $program.Process.Id).Keys)) {
            $tree.Remove($id)
        }
    }
    foreach ($consoleHost in [Diagnostics.Process]::GetProcessesByName('conhost')) {
        $tree.Remove($consoleHost.Id)
    }
    $tree
}

function Watch-Call {
    $call = $Agent.Call
    $ended = $call.Async.IsCompleted
    Send-CallOutput $call
    if (-not $ended) {
        if ($call.Deadline -and [DateTime]::UtcNow -ge $call.Deadline) {
            # The script waits for a program that it started.
            $call.Deadline = [DateTime]::UtcNow.AddSeconds($GraceSeconds)
            $call.Signal = 'SIGKILL'
            $call.Children = Get-CallProcesses
            Stop-ProcessTree $call.Children
        }
        return
    }
    $reason = $null
    try {
        [void]$call.Shell.EndInvoke($call.Async)
    }
    catch {
        $reason = $_.Exception
        if ($reason.InnerException) {
            $reason = $reason.InnerException
        }
    }
    Send-CallOutput $call
    $call.Shell.Dispose()
    $Agent.Call = $null
    if ($call.Signal) {
        Send-Data $call.Op 'stopped' @{ how = $call.Signal; pid = $PID; survivors = @(Get-Survivor $call.Children) }
    }
    elseif ($reason) {
        Send-Failure $call.Op $reason -WithLine
    }
    else {
        Send-Text $call.Op 'answer' $Agent.Runspace.SessionStateProxy.GetVariable('PreflightResult')
    }
}
