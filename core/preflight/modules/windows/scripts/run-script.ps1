# Run a user's script. The script and its options arrive as JSON on stdin.
$request = & {
    # PowerShell 7 would convert a string that looks like a date. 5.1 ignores this default.
    $PSDefaultParameterValues = @{ 'ConvertFrom-Json:DateKind' = 'String' }
    ConvertFrom-Json -InputObject ([Console]::In.ReadToEnd())
}
if ($request.folder) {
    try {
        Set-Location -LiteralPath $request.folder -ErrorAction Stop
    }
    catch {
        [Console]::Error.WriteLine('preflight: no such working_dir')
        exit 126
    }
}
# The agent deletes the files next to this script. There is no try/finally here, because it would
# end the user's script at errors after which PowerShell normally continues.
$file = [IO.Path]::ChangeExtension($PSCommandPath, '.script.ps1')
[IO.File]::WriteAllText($file, $request.script, (New-Object -TypeName System.Text.UTF8Encoding -ArgumentList $true))
$starter = [IO.Path]::ChangeExtension($PSCommandPath, '.start.ps1')
[IO.File]::WriteAllText($starter, $request.start)
$parseErrors = $null
[void][Management.Automation.Language.Parser]::ParseFile($file, [ref]$null, [ref]$parseErrors)
$global:LASTEXITCODE = 0
if ($request.line) {
    # Only the -File command line binds a string such as -Name to a parameter.
    $start = New-Object -TypeName System.Diagnostics.ProcessStartInfo
    $start.FileName = (Get-Process -Id $PID).Path
    $start.Arguments = '-NoLogo -NoProfile -NonInteractive -ExecutionPolicy Bypass -File "' + $starter + '" ' + $request.line
    $start.WorkingDirectory = (Get-Location).ProviderPath
    $start.UseShellExecute = $false
    $process = [Diagnostics.Process]::Start($start)
    $process.WaitForExit()
    $global:LASTEXITCODE = $process.ExitCode
}
elseif ($request.mark) {
    & $starter  # for a check, it only sets up the report of errors
    $ErrorActionPreference = 'Stop'
    # The last output is the result, and follows a random marker. Earlier output is passed on.
    $out = @(& $file)
    if ($out.Count -gt 1) {
        $out[0..($out.Count - 2)] | Out-String -Stream
    }
    if ($out.Count -gt 0) {
        # Otherwise 5.1 may serialise an array as {"value": [...], "Count": 2}.
        Remove-TypeData -TypeName System.Array -ErrorAction Ignore
        $request.mark + (ConvertTo-Json -InputObject $out[-1] -Compress -Depth 3)
    }
}
else {
    & $starter
}
if ($parseErrors) {
    exit 1  # PowerShell has reported the syntax error, but would exit with 0
}
exit $LASTEXITCODE
