# Run several check scripts, and send their results in order. One that fails has null as its result.
param([psobject]$Params)

$batchResults = New-Object 'Collections.Generic.List[string]'
foreach ($batchCall in $Params.calls) {
    $global:PreflightResult = '{}'
    try {
        $null = & ([ScriptBlock]::Create($PreflightScripts[$batchCall.name])) $batchCall.params
        $batchResults.Add($global:PreflightResult)
    }
    catch {
        $batchResults.Add('null')
    }
}
$global:PreflightResult = '{"results":[' + ($batchResults -join ',') + ']}'
