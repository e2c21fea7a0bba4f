# Run users' scripts, each in its own PowerShell process.

function Save-Script([string]$Name, [string]$Text) {
    $path = [IO.Path]::Combine((Get-SessionFolder), $Name)
    # exec.ps1 is written only once: a running program may have it open.
    if (-not [IO.File]::Exists($path)) {
        [IO.File]::WriteAllText($path, $Text, (New-Object Text.UTF8Encoding $true))
    }
    $path
}

function New-Source([IO.Stream]$From, [string]$Kind) {
    $buffer = New-Object byte[] $ChunkBytes
    @{ From = $From; Kind = $Kind; Buffer = $buffer; Task = $From.ReadAsync($buffer, 0, $buffer.Length) }
}

function Start-Program([string]$Op, [object]$Request) {
    Update-Environment
    $file = Save-Script "$Op.ps1" $Request.script
    $runner = Save-Script 'exec.ps1' $Scripts['exec']
    $info = New-Object Diagnostics.ProcessStartInfo
    $info.FileName = (Get-Process -Id $PID).Path
    $info.Arguments = '-NoLogo -NoProfile -NonInteractive -ExecutionPolicy Bypass -File "' + $runner + '" "' + $file + '"'
    $info.UseShellExecute = $false
    $info.CreateNoWindow = $true
    $info.RedirectStandardInput = $true
    $info.RedirectStandardOutput = $true
    $info.RedirectStandardError = $true
    foreach ($variable in $Request.env.PSObject.Properties) {
        $info.EnvironmentVariables[$variable.Name] = [string]$variable.Value
    }
    $process = [Diagnostics.Process]::Start($info)
    $Programs[$Op] = @{
        Op = $Op
        File = $file
        Process = $process
        Sources = @((New-Source $process.StandardOutput.BaseStream 'out'), (New-Source $process.StandardError.BaseStream 'err'))
        Sink = $process.StandardInput.BaseStream
        Input = New-Object 'Collections.Generic.Queue[byte[]]'
        InputClosed = $false
        Writing = $null
        Flushed = $true
        DrainTicks = 0
        NextTick = $null
        Deadline = $null
        Interrupted = $false
        Signal = ''
        Tree = @{}
    }
}

function Stop-Program([hashtable]$Program, [bool]$Force) {
    if (-not $Program.Signal) {
        $Program.Signal = 'SIGINT'
        $Program.Deadline = [DateTime]::UtcNow.AddSeconds($GraceSeconds)
        $Program.Tree = Get-ProcessTree $Program.Process.Id
        $Program.Interrupted = $Agent.Console -and ($Agent.Console)::Interrupt($Program.Process.Id)
        if (-not $Program.Interrupted) {
            $Force = $true
        }
    }
    if ($Force) {
        $Program.Deadline = [DateTime]::UtcNow
    }
}

function Write-Input([hashtable]$Program) {
    if (-not $Program.Sink -or ($Program.Writing -and -not $Program.Writing.IsCompleted)) {
        return
    }
    if ($Program.Writing -and $Program.Writing.IsFaulted) {
        $Program.Sink = $null
        return
    }
    $Program.Writing = $null
    if (-not $Program.Flushed) {
        $Program.Flushed = $true
        $Program.Writing = $Program.Sink.FlushAsync()
    }
    elseif ($Program.Input.Count) {
        $bytes = $Program.Input.Dequeue()
        $Program.Flushed = $false
        $Program.Writing = $Program.Sink.WriteAsync($bytes, 0, $bytes.Length)
    }
    elseif ($Program.InputClosed) {
        try {
            $Program.Sink.Close()
        }
        catch {
            # The program has closed its end of the pipe.
            $Error.Clear()
        }
        $Program.Sink = $null
    }
}

# Forward the output that has arrived, and return the number of streams still open.
function Read-Sources([hashtable]$Program) {
    $open = 0
    foreach ($source in $Program.Sources) {
        if ($source.Task -and $source.Task.IsCompleted) {
            $count = 0
            if (-not $source.Task.IsFaulted) {
                $count = $source.Task.Result
            }
            $source.Task = $null
            if ($count -gt 0) {
                Send-Frame $Program.Op $source.Kind ([Convert]::ToBase64String($source.Buffer, 0, $count))
                $source.Task = $source.From.ReadAsync($source.Buffer, 0, $source.Buffer.Length)
            }
        }
        if ($source.Task) {
            $open += 1
        }
    }
    $open
}

function Watch-Program([hashtable]$Program) {
    Write-Input $Program
    $open = Read-Sources $Program
    if ($Program.Signal) {
        Watch-CancelledProgram $Program
    }
    elseif ($Program.Process.HasExited) {
        # A background process may hold the streams open, so they are read for only half a second.
        # That is counted in ticks, so that one slow write cannot use it up and truncate the output.
        if (-not $Program.NextTick -or [DateTime]::UtcNow -ge $Program.NextTick) {
            $Program.DrainTicks += 1
            $Program.NextTick = [DateTime]::UtcNow.AddMilliseconds(50)
        }
        if (-not $open -or $Program.DrainTicks -gt 10) {
            Complete-Program $Program @()
        }
    }
}

# Kill the process tree when the grace period ends, and report the processes that survive that.
function Watch-CancelledProgram([hashtable]$Program) {
    $isOverdue = [DateTime]::UtcNow -ge $Program.Deadline
    $mustKill = $isOverdue -and $Program.Signal -ne 'SIGKILL'
    $survivors = @(Get-Survivor $Program.Tree)
    if (-not $survivors.Count -and $Program.Tree.Count) {
        # The program may have started another child since the tree was listed.
        Add-Descendant $Program.Tree $Program.Process.Id
        $survivors = @(Get-Survivor $Program.Tree)
        $mustKill = $true
    }
    if ($survivors.Count -and $mustKill) {
        $Program.Signal = 'SIGKILL'
        Add-Descendant $Program.Tree $survivors
        Stop-ProcessTree $Program.Tree
        $Program.Deadline = [DateTime]::UtcNow.AddSeconds($KillSeconds)
    }
    elseif ($isOverdue -or -not $survivors.Count) {
        Complete-Program $Program $survivors
    }
}

function Complete-Program([hashtable]$Program, [array]$Survivors) {
    $Programs.Remove($Program.Op)
    # A script that empties %TEMP% removes its own file together with the marker.
    $neverStarted = [IO.File]::Exists($Program.File) -and -not [IO.File]::Exists("$($Program.File).started")
    # Remove the script, and the files that it created under the same operation number.
    foreach ($file in [IO.Directory]::GetFiles($Agent.Folder, "$($Program.Op).*")) {
        Remove-TemporaryFile $file
    }
    if ($Program.Signal) {
        if ($Program.Interrupted) {
            ($Agent.Console)::Listen()
        }
        Send-Data $Program.Op 'stopped' @{ how = $Program.Signal; pid = $Program.Process.Id; survivors = $Survivors }
    }
    elseif ($neverStarted -and $Program.Process.ExitCode -eq 0) {
        # PowerShell exits with 0 if its console host fails to start.
        Send-Data $Program.Op 'failed' @{ message = 'PowerShell exited without running the script: run the task again'; kind = 'NotStarted' }
    }
    else {
        Send-Data $Program.Op 'exit' @{ code = $Program.Process.ExitCode }
    }
    $Program.Process.Dispose()
}
