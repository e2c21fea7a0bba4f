# Run a program on this process's standard streams. The request arrives as JSON on stdin.
$ErrorActionPreference = 'Stop'
$request = & {
    # PowerShell 7 would convert a string that looks like a date. 5.1 ignores this default.
    $PSDefaultParameterValues = @{ 'ConvertFrom-Json:DateKind' = 'String' }
    ConvertFrom-Json -InputObject ([Console]::In.ReadToEnd())
}

function Exit-WithError([string]$Message, [int]$Code) {
    [Console]::Error.WriteLine($Message)
    exit $Code
}

# An uncaught error would exit with 1, which "unless" takes for the program's answer.
function Exit-NotStarted([string]$Cause) {
    Exit-WithError "preflight: cannot start: $($Cause -replace '\s+', ' ')" 126
}

if ($request.folder) {
    try {
        Set-Location -LiteralPath $request.folder
    }
    catch {
        Exit-WithError 'preflight: no such working_dir' 126
    }
}
$file = $request.file
try {
    $isFile = Test-Path -LiteralPath $file -PathType Leaf
}
catch {
    Exit-NotStarted ($_.Exception.GetBaseException().Message)
}
if ($isFile) {
    # Windows would resolve a relative path against this process's initial directory.
    $file = $ExecutionContext.SessionState.Path.GetUnresolvedProviderPathFromPSPath($file)
}
else {
    $file = [Management.Automation.WildcardPattern]::Escape($file)
    $command = Get-Command -Name $file -CommandType Application -ErrorAction SilentlyContinue | Select-Object -First 1
    if (-not $command) {
        $command = Get-Command -Name $file -ErrorAction SilentlyContinue | Select-Object -First 1
    }
    if (-not $command) {
        Exit-WithError 'preflight: no such executable' 127
    }
    if ($command.CommandType -ne 'Application') {
        # A cmdlet, function or script.
        $arguments = @($request.arguments)
        & $command @arguments
        if (-not $? -and $LASTEXITCODE) {
            exit $LASTEXITCODE
        }
        exit 0
    }
    $file = $command.Path
}
$line = $request.line
if (@($request.arguments).Count -and $file -match '\.(cmd|bat)$') {
    # cmd.exe parses the arguments again, and cannot quote these two characters.
    if (@($request.arguments) -match '[%"]') {
        Exit-NotStarted 'arguments of a batch file cannot contain % or ": use the powershell module'
    }
    $line = (@($request.arguments) | ForEach-Object { '"' + $_ + '"' }) -join ' '
}
$start = New-Object -TypeName System.Diagnostics.ProcessStartInfo
$start.FileName = $file
$start.Arguments = $line
$start.WorkingDirectory = (Get-Location).ProviderPath
$start.UseShellExecute = $false
try {
    $process = [Diagnostics.Process]::Start($start)
}
catch {
    Exit-NotStarted ($_.Exception.GetBaseException().Message)
}
$process.WaitForExit()
exit $process.ExitCode
