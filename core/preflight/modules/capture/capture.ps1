# Print the signed-in desktop as a base64 PNG. A remote login cannot see that desktop, so a
# temporary scheduled task captures it in the user's session and returns it through a named pipe.
# Unless PREFLIGHT_JPEG_ABOVE is 0, a PNG of more bytes gives way to a smaller JPEG.
# Unless PREFLIGHT_ANSWER_S is 0, exit with 5 if the desktop does not answer in so many seconds.
# Exit with 6 if there is no desktop. Both count as downtime.
$ErrorActionPreference = 'Stop'
$noDesktop = '!nobody is signed in at the screen, and the sign-in screen cannot be captured'
$startLimitMs = 60000
$jpegAbove = [int]$env:PREFLIGHT_JPEG_ABOVE
$answerSeconds = [int]$env:PREFLIGHT_ANSWER_S

# Return the base64 image, or "!" and an error message. A hung call into Windows cannot be
# interrupted, so a timer then writes "?" to $Writer and ends the whole process.
$capture = {
    param([int]$JpegAbove, [int]$AnswerSeconds, [IO.TextWriter]$Writer)
    $timer = $null
    $ErrorActionPreference = 'Stop'
    try {
        Add-Type -AssemblyName System.Drawing
        Add-Type -Namespace Preflight -Name Desktop -MemberDefinition '
            [DllImport("user32.dll")] public static extern IntPtr SetThreadDpiAwarenessContext(IntPtr context);
            [DllImport("user32.dll")] public static extern int GetSystemMetrics(int index);
            public static IDisposable ExitAfter(int seconds, System.IO.TextWriter writer) {
                return new System.Threading.Timer(delegate {
                    try { writer.WriteLine("?"); writer.Flush(); } catch (System.IO.IOException) { }
                    Environment.Exit(5);
                }, null, seconds > 0 ? seconds * 1000 : -1, -1);
            }'
        $timer = [Preflight.Desktop]::ExitAfter($AnswerSeconds, $Writer)
        # Without per-monitor awareness (-3), a scaled display is cropped.
        [void][Preflight.Desktop]::SetThreadDpiAwarenessContext(-3)
        # Metrics 76 to 79 are the rectangle around all monitors.
        $left, $top, $width, $height = 76..79 | ForEach-Object { [Preflight.Desktop]::GetSystemMetrics($_) }
        $bitmap = [Drawing.Bitmap]::new($width, $height, [Drawing.Imaging.PixelFormat]::Format24bppRgb)
        $graphics = [Drawing.Graphics]::FromImage($bitmap)
        $graphics.CopyFromScreen($left, $top, 0, 0, $bitmap.Size)
        $graphics.Dispose()
        $timer.Dispose()
        $image = [IO.MemoryStream]::new()
        $bitmap.Save($image, [Drawing.Imaging.ImageFormat]::Png)
        if ($JpegAbove -and $image.Length -gt $JpegAbove) {
            # The default quality, 75, makes up for the third that base64 adds.
            $jpeg = [IO.MemoryStream]::new()
            $bitmap.Save($jpeg, [Drawing.Imaging.ImageFormat]::Jpeg)
            if ($jpeg.Length -lt $image.Length) { $image = $jpeg }
        }
        [Convert]::ToBase64String($image.ToArray())
    }
    catch {
        if ($timer) { $timer.Dispose() }
        "!cannot read the desktop, which may be locked: $($_.Exception.Message)"
    }
}

# The task's program. Anyone may read a pipe, but only administrators and its owner may write to
# it, so nothing is captured until the client has written a byte.
$serve = {
    param([string]$Name, [scriptblock]$Capture, [int]$JpegAbove, [int]$AnswerSeconds)
    $pipe = [IO.Pipes.NamedPipeServerStream]::new($Name, 'InOut', 1, 'Byte', 'Asynchronous')
    if ($pipe.WaitForConnectionAsync().Wait(60000) -and $pipe.ReadByte() -eq 1) {
        $writer = [IO.StreamWriter]::new($pipe)
        $writer.WriteLine((& $Capture $JpegAbove $AnswerSeconds $writer))
        $writer.Flush()
        [void]$pipe.ReadByte()
    }
}

# A task's name ends with the ID of the process that registered it.
function Remove-AbandonedTasks {
    foreach ($task in @(Get-ScheduledTask -TaskPath '\' -TaskName 'preflight-screen-*' -ErrorAction SilentlyContinue)) {
        if ($task.TaskName -match '^preflight-screen-[0-9a-f]{32}-(\d+)$' -and -not (Get-Process -Id $Matches[1] -ErrorAction Ignore)) {
            Unregister-ScheduledTask -TaskName $task.TaskName -Confirm:$false -ErrorAction SilentlyContinue
        }
    }
}

function Get-ConsoleCapture {
    $user = (Get-CimInstance -ClassName Win32_ComputerSystem).UserName
    if (-not $user) {
        return $noDesktop
    }
    Remove-AbandonedTasks
    $name = 'preflight-screen-' + [Guid]::NewGuid().ToString('N') + "-$PID"
    $command = "& {$serve} '$name' {$capture} $jpegAbove $answerSeconds" -replace '(?m)^\s+(#.*)?'
    $program = (Get-Process -Id $PID).Path
    $arguments = '-NoProfile -NonInteractive -EncodedCommand ' + [Convert]::ToBase64String([Text.Encoding]::Unicode.GetBytes($command))
    if ([Environment]::OSVersion.Version.Build -ge 17763) {
        # Unlike -WindowStyle Hidden, this does not flash a window on the kiosk.
        $action = New-ScheduledTaskAction -Execute ([Environment]::SystemDirectory + '\conhost.exe') -Argument "--headless `"$program`" $arguments"
    }
    else {
        $action = New-ScheduledTaskAction -Execute $program -Argument "-WindowStyle Hidden $arguments"
    }
    $principal = New-ScheduledTaskPrincipal -UserId $user -LogonType Interactive
    $settings = New-ScheduledTaskSettingsSet -AllowStartIfOnBatteries -DontStopIfGoingOnBatteries -Priority 4
    # At the Identification level, the user's end of the pipe cannot act as this administrator.
    $pipe = [IO.Pipes.NamedPipeClientStream]::new('.', $name, [IO.Pipes.PipeDirection]::InOut, 'None', 'Identification')
    try {
        [void](Register-ScheduledTask -TaskName $name -Action $action -Principal $principal -Settings $settings)
        Start-ScheduledTask -TaskName $name
        $pipe.Connect($startLimitMs)
    }
    catch {
        return "!cannot start PowerShell in the session of ${user}, which needs an administrator and no policy against it: $($_.Exception.Message)"
    }
    finally {
        # Deleting a task does not end its process.
        Unregister-ScheduledTask -TaskName $name -Confirm:$false -ErrorAction SilentlyContinue
    }
    $pipe.WriteByte(1)
    [IO.StreamReader]::new($pipe).ReadLine()
    $pipe.Dispose()
}

# Services, including WinRM and sshd, run in session 0.
if ((Get-Process -Id $PID).SessionId -eq 0) {
    $result = "$(Get-ConsoleCapture)"
}
else {
    $result = & $capture $jpegAbove $answerSeconds ([IO.TextWriter]::Null)
}
if ($result -eq '?') { exit 5 }
if ($result.StartsWith('!')) {
    [Console]::Error.WriteLine($result.Substring(1))
    if ($result -eq $noDesktop) { exit 6 }
    exit 1
}
[Console]::Out.WriteLine($result)
