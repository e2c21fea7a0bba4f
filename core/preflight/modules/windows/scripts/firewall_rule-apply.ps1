# Remove, create or edit the rules with the given name.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# include: flush
# include: firewall

function Set-RuleProperty([object]$Rule, [string]$Name, [object]$Value) {
    if ($Value -is [string]) {
        $Rule.$Name = [string]$Value
    }
    elseif ($Value -is [bool]) {
        $Rule.$Name = [bool]$Value
    }
    else {
        $Rule.$Name = [int]$Value
    }
}

# Rules have no ID in this API, so they are recognised by the state that the check reported.
function Find-Rule([object[]]$Rules, [psobject]$Expected) {
    foreach ($rule in $Rules) {
        $actual = Get-RuleState $rule
        if (-not ($actual.Keys | Where-Object { $actual[$_] -ne $Expected.$_ })) {
            return $rule
        }
    }
    throw "the rule $($Params.name) was changed by something else: run the task again"
}

# Each assignment takes effect at once, and a half-edited rule may allow more than either version.
function Edit-Rule([object]$Rule, [psobject]$Change) {
    $undo = @()
    try {
        foreach ($setting in $Change.settings) {
            Set-RuleProperty $Rule $setting.name $setting.value
            $undo = @($setting.name) + $undo
        }
        $undo = @()
    }
    finally {
        foreach ($name in $undo) {
            $previous = $Change.before.$name
            if ($name -like '*Ports' -and -not $previous) {
                $previous = '*'
            }
            # PowerShell cannot pass the null that would clear a program.
            if ("$previous") {
                Set-RuleProperty $Rule $name $previous
            }
        }
    }
}

$firewall = New-Object -ComObject HNetCfg.FwPolicy2
for ($remaining = [int]$Params.remove; $remaining -gt 0; $remaining--) {
    $firewall.Rules.Remove($Params.name)
}
if ($Params.create) {
    $rule = New-Object -ComObject HNetCfg.FWRule
    $rule.Name = $Params.name
    foreach ($setting in $Params.create) {
        Set-RuleProperty $rule $setting.name $setting.value
    }
    $firewall.Rules.Add($rule)
}
if ($Params.edits) {
    $named = @($firewall.Rules | Where-Object { $_.Name -eq $Params.name })
    foreach ($change in $Params.edits) {
        Edit-Rule (Find-Rule $named $change.before) $change
    }
}
Save-MachineHive 'SYSTEM'
