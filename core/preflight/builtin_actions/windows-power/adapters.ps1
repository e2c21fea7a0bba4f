# Report whether the power saving of a network adapter differs from what STAY_AWAKE asks for. With an
# argument, set it. The keywords are standard, and unlike the display names they are not translated.
$ErrorActionPreference = 'Stop'
$keywords = '*SelectiveSuspend', '*EEE'

$pending = @()
foreach ($option in Get-NetAdapterAdvancedProperty) {
    if ($option.RegistryKeyword -notin $keywords) {
        continue
    }
    $actual = "$($option.RegistryValue)"
    $wanted = $actual
    if ($env:STAY_AWAKE -eq 'yes') {
        $wanted = '0'
    }
    elseif ($actual -eq '0' -and $option.DefaultRegistryValue) {
        $wanted = "$($option.DefaultRegistryValue)"
    }
    if ($wanted -ne $actual) {
        $pending += "$($option.RegistryKeyword) of $($option.Name) to $wanted"
        if ($args) {
            # Restarting the adapter would cut the connection of this run.
            Set-NetAdapterAdvancedProperty -InputObject $option -RegistryValue $wanted -NoRestart
        }
    }
}

if ($args) {
    'set ' + ($pending -join ', ') + ', from the next restart'
}
elseif ($pending) {
    @{ needs_change = $true; message = 'would set ' + ($pending -join ', ') }
}
else {
    $false
}
