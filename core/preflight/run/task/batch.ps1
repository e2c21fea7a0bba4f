# Run several check scripts, and send their results in order. One that fails has null as its result.
#
# A batch may be stopped at any moment, and a stop aborts even a running finally block. So a check
# that would have to clean up tests $PreflightMayBeStopped, and throws OperationCanceledException.
param([psobject]$Params)

$PreflightMayBeStopped = $true
$batchResults = New-Object 'Collections.Generic.List[string]'
foreach ($batchCall in $Params.calls) {
    $global:PreflightResult = '{}'
    try {
        $null = & ([ScriptBlock]::Create($PreflightScripts[$batchCall.name])) $batchCall.params
        $batchResults.Add($global:PreflightResult)
    }
    catch [OperationCanceledException] {
        $batchResults.Add('"postponed"')
    }
    catch {
        $batchResults.Add('null')
    }
}
$global:PreflightResult = '{"results":[' + ($batchResults -join ',') + ']}'
