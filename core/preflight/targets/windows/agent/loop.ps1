# The agent's event loop.

function Wait-Activity([Threading.Tasks.Task]$Reading) {
    if ($Agent.Call) {
        [void]$Agent.Call.Async.AsyncWaitHandle.WaitOne(15)
        return
    }
    $timeoutMs = -1
    if ($Silence.Seconds) {
        $timeoutMs = 1000
    }
    if ($Parts.Count) {
        Close-IdleParts
        $timeoutMs = 1000
    }
    $tasks = New-Object 'Collections.Generic.List[Threading.Tasks.Task]'
    $tasks.Add($Reading)
    foreach ($program in @($Programs.Values) + @($Pipes.Values)) {
        $timeoutMs = 250
        foreach ($task in @($program.Writing) + @($program.Sources | ForEach-Object { $_.Task })) {
            if ($task) {
                $tasks.Add($task)
            }
        }
    }
    if ($Retries.Count) {
        $timeoutMs = 100
    }
    foreach ($program in $Programs.Values) {
        if ($program.Signal -or $program.DrainTicks -or -not @($program.Sources | Where-Object { $_.Task }).Count) {
            $timeoutMs = 10
        }
    }
    foreach ($download in $Downloads.Values) {
        if ($download.Credit -gt 0) {
            $timeoutMs = 0
        }
    }
    [void][Threading.Tasks.Task]::WaitAny($tasks.ToArray(), $timeoutMs)
}

# An error fails only its own operation.
function Invoke-ForEachOperation([hashtable]$Operations, [string]$Handler) {
    foreach ($operation in @($Operations.Values)) {
        try {
            & $Handler $operation
        }
        catch {
            $Programs.Remove($operation.Op)
            Clear-Operation $operation.Op
            Send-Failure $operation.Op $_.Exception
        }
    }
}

# Start the checks that follow a change, once that has ended. WinRM fetches output only once in a
# round trip, so the result of the change is held for a moment, to be sent with theirs.
function Start-Follower {
    $follower = $Agent.Follower
    if (-not ($Agent.Call -or $Programs.ContainsKey($follower.After))) {
        $Agent.Follower = $null
        Invoke-RequestWithRetry $follower
        if ($Agent.Call -and $Agent.Call.Async.AsyncWaitHandle.WaitOne($FollowerMilliseconds)) {
            Watch-Call
        }
    }
    $lines = $Agent.HeldLines
    $Agent.HeldLines = $null
    if ($lines.Count) {
        Write-Line ($lines -join "`n")
    }
}

# The SSH server may keep a stalled connection open for hours, and the agent with it.
function Remove-Locks {
    $Silence.Seconds = 0
    foreach ($path in $Locks.ToArray()) {
        try { [IO.File]::Delete($path) } catch { $Error.Clear() }
    }
}

Remove-AbandonedFiles
$Reading = $PreflightIn.ReadLineAsync()
while ($true) {
    Wait-Activity $Reading
    while ($Reading.IsCompleted) {
        if ($Reading.IsFaulted -or $null -eq $Reading.Result) {
            Stop-Agent
        }
        Read-Request $Reading.Result
        $Silence.Watch.Restart()
        $Reading = $PreflightIn.ReadLineAsync()
    }
    if ($Silence.Seconds -and $Silence.Watch.Elapsed.TotalSeconds -gt $Silence.Seconds) {
        Remove-Locks
    }
    if ($Agent.Follower) {
        $Agent.HeldLines = New-Object 'Collections.Generic.List[string]'
    }
    if ($Agent.Call) {
        Watch-Call
    }
    foreach ($request in @($Retries.Values)) {
        $Retries.Remove($request.Op)
        Invoke-RequestWithRetry $request
    }
    Invoke-ForEachOperation $Programs 'Watch-Program'
    Invoke-ForEachOperation $Pipes 'Watch-Pipe'
    Invoke-ForEachOperation $Downloads 'Send-Download'
    if ($Agent.Follower) {
        Start-Follower
    }
}
