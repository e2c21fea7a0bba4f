# Print the last error record as PowerShell exits, for modules/powershell_errors.py.
# A try or trap around the user's script would end it at errors after which it normally continues.
# -SupportEvent hides the handler from the script's Get-Job.
$null = Register-EngineEvent -SourceIdentifier PowerShell.Exiting -SupportEvent -Action {
    if (-not $global:Error.Count) { return }
    $record = $global:Error[0]
    $exception = if ($record -is [Exception]) { $record } else { $record.Exception }
    if ($exception -is [Management.Automation.ParseException]) {
        $first = $exception.Errors[0]
        $file, $line, $command, $message = $first.Extent.File, $first.Extent.StartLineNumber, '', $first.Message
    }
    else {
        if ($record -is [Exception]) { $record = $record.ErrorRecord }
        $call = $record.InvocationInfo
        $file, $line, $command, $message = $call.ScriptName, $call.ScriptLineNumber, "$($call.MyCommand)", "$record"
    }
    if ($file -notmatch '[./]script\.ps1$') { $line = '' }
    $text = [Uri]::EscapeDataString($command) + ':' + [Uri]::EscapeDataString($message)
    # A longer line might arrive in pieces, and could then not be removed from the output.
    if ($text.Length -lt 4000) { [Console]::Error.WriteLine("preflight-error-record:${line}:$text") }
}
