# Parse and dispatch the engine's requests.

function Test-Elevated {
    try {
        $principal = [Security.Principal.WindowsPrincipal][Security.Principal.WindowsIdentity]::GetCurrent()
        return $principal.IsInRole([Security.Principal.WindowsBuiltInRole]::Administrator)
    }
    catch {
        return $null
    }
}

# Return the MAC address of a connected adapter, preferring one with a gateway.
function Get-MainMacAddress {
    $fallback = ''
    try {
        foreach ($adapter in [Net.NetworkInformation.NetworkInterface]::GetAllNetworkInterfaces()) {
            $bytes = $adapter.GetPhysicalAddress().GetAddressBytes()
            if ($bytes.Length -ne 6 -or $adapter.OperationalStatus -ne 'Up' -or $adapter.NetworkInterfaceType -eq 'Loopback') {
                continue
            }
            $mac = [BitConverter]::ToString($bytes).Replace('-', ':').ToLowerInvariant()
            if ($adapter.GetIPProperties().GatewayAddresses.Count) {
                return $mac
            }
            if (-not $fallback) {
                $fallback = $mac
            }
        }
    }
    catch {
        $Error.Clear()
    }
    $fallback
}

function Read-Notes([string]$Prefix) {
    $lines = ''
    try {
        $folder = "$env:LOCALAPPDATA/preflight-tui/notes"
        if ($Prefix -and $env:LOCALAPPDATA -and [IO.Directory]::Exists($folder)) {
            foreach ($path in [IO.Directory]::GetFiles($folder, "$Prefix*.json")) {
                $lines += [IO.File]::ReadAllText($path) + "`n"
            }
        }
    }
    catch {
        $Error.Clear()
    }
    $lines
}

function Get-MachineId {
    try {
        [Microsoft.Win32.Registry]::GetValue('HKEY_LOCAL_MACHINE\SOFTWARE\Microsoft\Cryptography', 'MachineGuid', '')
    }
    catch {
        $Error.Clear()
    }
}

function Send-Hello([object]$Request) {
    $Agent.Token = $Request.token
    Update-Environment
    $architecture = $env:PROCESSOR_ARCHITEW6432
    if (-not $architecture) {
        $architecture = $env:PROCESSOR_ARCHITECTURE
    }
    Send-Data '0' 'hello' @{
        powershell = $PSVersionTable.PSVersion.ToString()
        pid = $PID
        user = [Environment]::UserName
        elevated = Test-Elevated
        has_write_filter = [IO.File]::Exists("$env:SystemRoot/System32/uwfmgr.exe") -or [IO.File]::Exists("$env:SystemRoot/Sysnative/uwfmgr.exe")
        has_launcher = [IO.File]::Exists("$env:ProgramFiles/Preflight Apps/changed")
        change_notes = [string](Read-Notes $Request.notes)
        locks = [string](Read-Notes ($Request.notes -replace '^change-', 'lock-'))
        note = [string](Read-Notes $Request.note)
        identity_note = [string](Read-Notes 'identity')
        shared = [string](Read-SharedNotes $Request (Test-Elevated))
        machine_id = [string](Get-MachineId)
        profile = "$env:USERPROFILE"
        hostname = [Environment]::MachineName
        mac = [string](Get-MainMacAddress)
        version = [Environment]::OSVersion.Version.ToString(3)
        architecture = "$architecture"
    }
    if ($env:PROCESSOR_ARCHITEW6432) {
        $warning = 'this is a 32-bit PowerShell, which sees a redirected registry and redirected system folders'
        Send-Text '0' 'note' "${warning}: install the 64-bit OpenSSH"
    }
}

# Forget a transfer or pipe, close its stream, and remove its temporary file.
function Clear-Operation([string]$Op) {
    foreach ($table in $Retries, $Uploads, $Parts, $Downloads, $Pipes) {
        $state = $table[$Op]
        $table.Remove($Op)
        if ($state.Stream) {
            try {
                $state.Stream.Close()
            }
            catch {
                # The buffer cannot be flushed to a full disk. The file is closed nevertheless.
                $Error.Clear()
            }
        }
        if ($state.Temporary) {
            Remove-TemporaryFile $state.Temporary
        }
    }
}

function Stop-Operation([string]$Op, [bool]$Force) {
    $follower = $Agent.Follower
    if ($follower -and $Op -in $follower.Op, $follower.After) {
        $Agent.Follower = $null
        Send-Data $follower.Op 'stopped' @{ how = 'none'; pid = $PID; survivors = @() }
    }
    if ($Programs.ContainsKey($Op)) {
        Stop-Program $Programs[$Op] $Force
    }
    elseif ($Agent.Call -and $Agent.Call.Op -eq $Op) {
        if (-not $Agent.Call.Signal) {
            $Agent.Call.Signal = 'SIGINT'
            $Agent.Call.Deadline = [DateTime]::UtcNow.AddSeconds($GraceSeconds)
            [void]$Agent.Call.Shell.BeginStop($null, $null)
        }
        if ($Force) {
            $Agent.Call.Deadline = [DateTime]::UtcNow
        }
    }
    elseif (-not $Force) {
        Clear-Operation $Op
        Send-Data $Op 'stopped' @{ how = 'none'; pid = $PID; survivors = @() }
    }
}

function Invoke-Request([string]$Op, [string]$Verb, [byte[]]$Payload) {
    if ($Verb -eq 'gzip') {
        $Payload = (& ([ScriptBlock]::Create($Scripts['gunzip'])) $Payload).ToArray()
        $Verb = 'data'
    }
    if ($Verb -eq 'data') {
        if ($Uploads.ContainsKey($Op)) {
            Add-Upload $Op $Payload
        }
        elseif ($Parts.ContainsKey($Op)) {
            Add-Part $Parts[$Op] $Payload
        }
        return
    }
    if ($Verb -eq 'pack') {
        Add-Pack $Parts[$Op] $Payload
        return
    }
    if ($Verb -eq 'input') {
        foreach ($receiver in @($Programs[$Op], $Pipes[$Op])) {
            if ($receiver -and $Payload.Length) {
                $receiver.Input.Enqueue($Payload)
            }
            elseif ($receiver) {
                $receiver.InputClosed = $true
            }
        }
        return
    }
    $request = $null
    if ($Payload.Length) {
        $request = ConvertFrom-Json -InputObject $Utf8.GetString($Payload)
    }
    switch ($Verb) {
        'hello' { Send-Hello $request }
        'beat' { $Silence.Seconds = $request.seconds }
        'again' { Send-BufferedFrames $request.from }
        'compile' { Add-ConsoleType $request }
        'script' { $Scripts[$request.name] = $request.text }
        'call' { Start-Call $Op $request }
        'follow' { $Agent.Follower = @{ Op = $Op; Verb = 'call'; Payload = [Convert]::ToBase64String($Payload); After = $request.after } }
        'exec' { Start-Program $Op $request }
        'pipe' { Start-Pipe $Op $request }
        'put' { Start-Upload $Op $request }
        'done' {
            if ($Uploads.ContainsKey($Op)) {
                Complete-Upload $Op $request
            }
        }
        'parts' { $Parts[$Op] = @{ Folder = $request.folder; Stream = $null; Pack = $null } }
        'part' { Switch-Part $Op $request }
        'get' { Start-Download $Op $request }
        'more' {
            if ($Downloads.ContainsKey($Op)) {
                $Downloads[$Op].Credit += $request.credit
            }
        }
        'stop' { Stop-Operation $Op $false }
        'kill' { Stop-Operation $Op $true }
        'bye' { Stop-Agent }
    }
}

# Handle a request. If it fails because another program has the file open, queue it again.
function Invoke-RequestWithRetry([hashtable]$Request) {
    try {
        Invoke-Request $Request.Op $Request.Verb ([Convert]::FromBase64String($Request.Payload))
    }
    catch {
        $reason = $_.Exception
        if ($Request.Verb -in 'done', 'get' -and (Test-FileInUse $reason)) {
            if (-not $Request.Deadline) {
                $Request.Deadline = [DateTime]::UtcNow.AddSeconds($FileInUseSeconds)
            }
            if ([DateTime]::UtcNow -lt $Request.Deadline) {
                $Retries[$Request.Op] = $Request
                return
            }
            $reason = [IO.IOException]::new('another program has the file open: stop that program first')
        }
        Clear-Operation $Request.Op
        Send-Failure $Request.Op $reason
    }
}

# Drop truncated and repeated lines: the engine resends whatever may have been lost.
function Read-Request([string]$Line) {
    if (-not $Line.EndsWith(';')) {
        return
    }
    $fields = $Line.Substring(0, $Line.Length - 1).Split(' ')
    if ([int]$fields[0] -ne $Agent.Received + 1) {
        return
    }
    $Agent.Received += 1
    Invoke-RequestWithRetry @{ Op = $fields[1]; Verb = $fields[2]; Payload = $fields[3] }
}

function Stop-Agent {
    foreach ($program in @($Programs.Values)) {
        Stop-ProcessTree (Get-ProcessTree $program.Process.Id)
    }
    if ($Agent.Call) {
        # Give the script's finally blocks time to run.
        $stopping = $Agent.Call.Shell.BeginStop($null, $null)
        Stop-ProcessTree (Get-CallProcesses)
        [void]$stopping.AsyncWaitHandle.WaitOne(1000)
    }
    foreach ($op in @($Uploads.Keys) + @($Pipes.Keys)) {
        Clear-Operation $op
    }
    if ($Agent.Folder) {
        $Agent.Journal.Close()
        # A process that was just killed may hold its script open a moment longer.
        for ($attempt = 0; $attempt -lt 10 -and -not (Remove-SessionFolder $Agent.Folder); $attempt += 1) {
            Start-Sleep -Milliseconds 50
        }
    }
    [Environment]::Exit(0)
}
