# Run a program and return its ExitCode and Lines. Throw if it cannot start or has another exit code.
function Invoke-Native([string]$Program, [string[]]$Arguments, [int[]]$ExitCodes = 0) {
    $ErrorActionPreference = 'Continue'
    $name = [IO.Path]::GetFileName($Program)
    # A program that does not start leaves the previous exit code in place.
    $global:LASTEXITCODE = $null
    try {
        $lines = @($null | & $Program @Arguments 2>&1 | ForEach-Object { "$_".Trim() } | Where-Object { $_ })
    }
    catch {
        $lines = @($_.Exception.Message)
    }
    $code = $global:LASTEXITCODE
    $detail = ($lines | Select-Object -Last 3) -join ' '
    if ($null -eq $code) {
        throw "$name could not be started: $detail"
    }
    if ($code -notin $ExitCodes) {
        if ($code -lt 0) {
            $code = '0x' + $code.ToString('X8')
        }
        throw "$name $Arguments ended with exit code ${code}: $detail"
    }
    @{ ExitCode = $code; Lines = $lines }
}
