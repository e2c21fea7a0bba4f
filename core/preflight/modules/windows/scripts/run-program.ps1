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

if ($request.folder) {
    if (-not (Test-Path -LiteralPath $request.folder -PathType Container)) {
        Exit-WithError 'preflight: no such working_dir' 126
    }
    Set-Location -LiteralPath $request.folder
}
$file = $request.file
if (Test-Path -LiteralPath $file -PathType Leaf) {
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
        Exit-WithError 'arguments of a batch file cannot contain % or ": use the powershell module' 1
    }
    $line = (@($request.arguments) | ForEach-Object { '"' + $_ + '"' }) -join ' '
}
$start = New-Object -TypeName System.Diagnostics.ProcessStartInfo
$start.FileName = $file
$start.Arguments = $line
$start.WorkingDirectory = (Get-Location).ProviderPath
$start.UseShellExecute = $false
$process = [Diagnostics.Process]::Start($start)
$process.WaitForExit()
exit $process.ExitCode
