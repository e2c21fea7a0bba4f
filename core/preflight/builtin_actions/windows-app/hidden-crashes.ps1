# Warn if the COMMAND of the app APP, in FOLDER, is a script behind which a crash would go unnoticed.
$ServerSeconds = 5  # for an app that has just been started to show its window, and for its server to listen

function Write-Hint([string]$Text) {
    [Console]::Error.WriteLine("preflight-warning: $Text")
}

# A batch file that ends by jumping back, or a PowerShell script whose loop has no condition and no way out.
function Test-EndlessLoop([string]$Text) {
    if ($Text -match '(?im)^\s*@?goto\s+:?([\w-]+)\s*\z') {
        return $Text -match "(?im)^\s*:$($Matches[1])\s*$"
    }
    $Text -match '(?im)^\s*(while\s*\(\s*(\$true|1)\s*\)|for\s*\(\s*;\s*;\s*\))' -and $Text -notmatch '\b(break|exit|return)\b'
}

# Return the launcher's status, unless the app is not running.
function Read-Status {
    $text = Get-Content -LiteralPath "$env:ProgramFiles/Preflight Apps/$env:APP/log/status" -Raw -ErrorAction Ignore
    if ("$text" -match '^\S* (\{.*\})$') {
        ConvertFrom-Json -InputObject $Matches[1]
    }
}

# Return a port on which a program listens that the script runs beside the app's window.
function Find-BackgroundPort([int]$Seconds) {
    $waited = [Diagnostics.Stopwatch]::StartNew()
    while (($status = Read-Status).format) {
        if ($status.background) {
            $ids = $status.background.Split(' ')
            foreach ($listener in Get-NetTCPConnection -State Listen -ErrorAction Ignore) {
                if ("$($listener.OwningProcess)" -in $ids) {
                    return $listener.LocalPort
                }
            }
        }
        if ($status.background -eq '' -or $waited.Elapsed.TotalSeconds -ge $Seconds) {
            return
        }
        Start-Sleep -Milliseconds 500
    }
}

$path = [IO.Path]::Combine($env:FOLDER, [Environment]::ExpandEnvironmentVariables($env:COMMAND))
$script = $path, "$path.cmd", "$path.bat" | Where-Object { $_ -match '\.(cmd|bat|ps1)$' -and [IO.File]::Exists($_) } | Select-Object -First 1
if (-not $script) {
    exit 0
}
$text = [IO.File]::ReadAllText($script) -replace '(?im)^\s*(@?rem\b|::|#).*'
if (Test-EndlessLoop $text) {
    Write-Hint ("app_restarts_itself: $env:COMMAND has an endless loop, so crashes of its program can go unnoticed: " +
        'drop the loop and make the program the last line, as the launcher restarts it; a playlist may ignore this')
}
# Only a script that starts a program in the background, and then goes on, is worth waiting for.
$seconds = if ($text -match '(?im)^\s*@?start(-process)?\s.*\n\s*\S') { $ServerSeconds } else { 0 }
if ($port = Find-BackgroundPort $seconds) {
    Write-Hint ("app_background_server: $env:COMMAND leaves a server in the background, whose crash would go unnoticed: " +
        "set 'probe: $port', or make the server an app of its own")
}
$Error.Clear()
