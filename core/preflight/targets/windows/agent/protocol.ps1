# The agent's state and its output. It reads numbered requests and answers with numbered frames, in
# the format that frames.py describes. It has one thread, which must not block: streams are read by
# .NET tasks, and module scripts run in a separate runspace.

$ErrorActionPreference = 'Stop'
$ProgressPreference = 'SilentlyContinue'
[void][Threading.ThreadPool]::SetMinThreads(64, 64)
# With this type data, 5.1 may serialise an array as {"value": [...], "Count": 2}.
Remove-TypeData -TypeName System.Array -ErrorAction Ignore
# PowerShell 7 would turn text that looks like a timestamp into a DateTime. 5.1 ignores this.
$PSDefaultParameterValues['ConvertFrom-Json:DateKind'] = 'String'

$Utf8 = New-Object Text.UTF8Encoding $false
try {
    # On a console with code page 65001, each program's stdin would otherwise begin with a BOM.
    [Console]::InputEncoding = $Utf8
}
catch {
    # There is no console, and so no code page.
    $Error.Clear()
}
$MaxBufferedCharacters = 4MB
$ChunkBytes = 48KB
$GraceSeconds = 2
$KillSeconds = 1
$FollowerMilliseconds = 200
$FileInUseSeconds = 5
$Agent = @{ Token = ''; Received = 1; Sent = 0; Buffered = 0; Folder = ''; Journal = $null; Runspace = $null; Call = $null; Console = $null; Follower = $null; HeldLines = $null }
$ResendBuffer = New-Object 'Collections.Generic.Queue[string]'
$Scripts = @{}
$Programs = @{}
$Pipes = @{}
$Uploads = @{}
$Parts = @{}
$Downloads = @{}
$Retries = @{}
# The entries that lock.ps1 has written. They are removed if the engine falls silent for too long.
$Locks = [Collections.ArrayList]::Synchronized((New-Object Collections.ArrayList))
$Silence = @{ Watch = [Diagnostics.Stopwatch]::StartNew(); Seconds = 0 }
# Start-Pipe shares these with become.ps1, by pipe name.
$Logons = [hashtable]::Synchronized(@{})

function Write-Line([string]$Line) {
    if ($null -ne $Agent.HeldLines) {
        $Agent.HeldLines.Add($Line)
        return
    }
    $bytes = [Text.Encoding]::ASCII.GetBytes($Line + "`n")
    try {
        $PreflightOut.Write($bytes, 0, $bytes.Length)
        $PreflightOut.Flush()
    }
    catch [IO.IOException] {
        # The engine is gone. The event loop sees the end of its input next, and cleans up.
        $Error.Clear()
    }
}

function Send-Frame([string]$Op, [string]$Kind, [string]$Payload) {
    $Agent.Sent += 1
    $line = '~' + $Agent.Token + ' ' + $Agent.Sent + ' ' + $Op + ' ' + $Kind + ' ' + $Payload + ';'
    $ResendBuffer.Enqueue($line)
    $Agent.Buffered += $line.Length
    while ($Agent.Buffered -gt $MaxBufferedCharacters -and $ResendBuffer.Count -gt 1) {
        $Agent.Buffered -= $ResendBuffer.Dequeue().Length
    }
    Write-Line $line
}

function Send-Text([string]$Op, [string]$Kind, [string]$Text) {
    Send-Frame $Op $Kind ([Convert]::ToBase64String($Utf8.GetBytes($Text)))
}

function Send-Data([string]$Op, [string]$Kind, [hashtable]$Data) {
    Send-Text $Op $Kind (ConvertTo-Json -InputObject $Data -Depth 20 -Compress)
}

# Resend the frames from number $From on. The empty line terminates a truncated one, and the final
# frame tells the engine that it has caught up.
function Send-BufferedFrames([int]$From) {
    Write-Line ''
    $number = $Agent.Sent - $ResendBuffer.Count
    foreach ($line in $ResendBuffer) {
        $number += 1
        if ($number -ge $From) {
            Write-Line $line
        }
    }
    Send-Frame '0' 'again' ''
}

function Send-Failure([string]$Op, [Exception]$Reason, [switch]$WithLine) {
    $line = 0
    $id = ''
    if ($Reason -is [Management.Automation.IContainsErrorRecord]) {
        $record = $Reason.ErrorRecord
        $id = $record.FullyQualifiedErrorId
        if ($WithLine -and $record.InvocationInfo) {
            $line = $record.InvocationInfo.ScriptLineNumber
        }
        if ($record.Exception) {
            $Reason = $record.Exception
        }
    }
    while ($Reason -is [Management.Automation.MethodInvocationException] -and $Reason.InnerException) {
        $Reason = $Reason.InnerException
    }
    Send-Data $Op 'failed' @{ message = $Reason.Message; code = "$id 0x$($Reason.HResult.ToString('X8'))"; kind = $Reason.GetType().Name; line = $line }
}
