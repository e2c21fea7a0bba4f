# Pass changes of the stored environment on to this process, and so to the programs that it starts.
# Windows reads that environment from the registry only at a login. So before each script or
# program, the agent reads it again, and sets the variables that differ from the previous reading.
# The login itself may have an old environment, inherited from a terminal or from sshd. So the first
# reading adds what the login lacks.

# The user's entries follow the machine's, and a session may have further ones of its own.
$ListVariables = 'Path', 'PSModulePath'
# The engine removes these from its own environment, so a local agent lacks them on purpose.
$WithheldVariables = @('PREFLIGHT_AGE_IDENTITY')
# Unstored has the variables that only the login defines, such as SystemRoot.
$StoredEnvironment = @{ Variables = @(); Text = ''; Unstored = $null; Failure = '' }

# Return the stored variables, unexpanded.
function Read-StoredVariables {
    $keys = @{
        Machine = [Microsoft.Win32.Registry]::LocalMachine.OpenSubKey('SYSTEM\CurrentControlSet\Control\Session Manager\Environment')
        User = [Microsoft.Win32.Registry]::CurrentUser.OpenSubKey('Environment')
    }
    foreach ($scope in 'Machine', 'User') {
        $key = $keys[$scope]
        if ($null -eq $key) {
            continue
        }
        foreach ($name in $key.GetValueNames()) {
            $value = $key.GetValue($name, $null, 'DoNotExpandEnvironmentNames')
            # The machine stores USERNAME=SYSTEM, which each login replaces.
            if ($value -is [string] -and $name -match '^[^=]+$' -and $name -ne 'USERNAME') {
                @{ Scope = $scope; Name = $name; Value = $value; Kind = [string]$key.GetValueKind($name) }
            }
        }
        $key.Close()
    }
}

function Expand-StoredVariable([hashtable]$Variable, [hashtable]$Known) {
    $value = $Variable.Value
    if ($Variable.Kind -eq 'ExpandString') {
        foreach ($reference in [regex]::Matches($value, '%([^%;]+)%')) {
            $replacement = $Known[$reference.Groups[1].Value]
            if ($null -ne $replacement) {
                $value = $value.Replace($reference.Value, $replacement)
            }
        }
    }
    $value
}

# Return, by name, the values that these stored variables give a login.
function Resolve-StoredVariables([array]$Variables) {
    $known = $StoredEnvironment.Unstored.Clone()
    foreach ($scope in 'Machine', 'User') {
        $inherited = $known.Clone()
        $ofScope = @($Variables | Where-Object { $_.Scope -eq $scope })
        # Several passes, because a value may name a variable that comes after it.
        foreach ($variable in $ofScope * 3) {
            $name = $variable.Name
            $known[$name] = $inherited[$name]  # for a value that names its own variable
            $known[$name] = Expand-StoredVariable $variable $known
            if ($scope -eq 'User' -and $name -in $ListVariables) {
                $known[$name] = "$($inherited[$name]);$($known[$name])"
            }
        }
    }
    $known
}

# Replace the stored entries of a list. The session's own entries stay before or after them.
function Merge-ListVariable([string]$Current, [string]$Before, [string]$After) {
    $wereStored = $Before.Split(';')
    $entries = @(foreach ($entry in $Current.Split(';') -ne '') {
        if ($entry -in $wereStored) {
            $After.Split(';')
        }
        else {
            $entry
        }
    }) + $After.Split(';')
    $seen = [Collections.Generic.HashSet[string]]::new([StringComparer]::OrdinalIgnoreCase)
    @($entries | Where-Object { $_ -and $seen.Add($_) }) -join ';'
}

function Set-ChangedVariables([array]$Previous, [array]$Variables) {
    $before = Resolve-StoredVariables $Previous
    $after = Resolve-StoredVariables $Variables
    foreach ($variable in $Previous + $Variables) {
        $name = $variable.Name
        $value = $after[$name]
        if ($value -ceq $before[$name]) {
            continue
        }
        if ($name -in $ListVariables) {
            $value = Merge-ListVariable ([Environment]::GetEnvironmentVariable($name)) $before[$name] $value
        }
        if ($value) {
            [Environment]::SetEnvironmentVariable($name, $value)
        }
        else {
            [Environment]::SetEnvironmentVariable($name, [NullString]::Value)
        }
        $before[$name] = $after[$name]
    }
}

# What the login has stays, and comes first: an outdated value looks just like a deliberate one.
function Add-MissingVariables([array]$Variables) {
    $stored = Resolve-StoredVariables $Variables
    foreach ($variable in $Variables) {
        $name = $variable.Name
        if ($name -in $WithheldVariables -or -not $stored[$name]) {
            continue
        }
        $current = [Environment]::GetEnvironmentVariable($name)
        if ($name -in $ListVariables) {
            $entries = "$current".Split(';')
            $missing = @($stored[$name].Split(';') | Where-Object { $_ -and $_ -notin $entries })
            if ($missing) {
                [Environment]::SetEnvironmentVariable($name, (@($entries -ne '') + $missing) -join ';')
            }
        }
        elseif ($null -eq $current) {
            [Environment]::SetEnvironmentVariable($name, $stored[$name])
        }
    }
}

function Get-UnstoredVariables([array]$Variables) {
    $stored = @(foreach ($variable in $Variables) { $variable.Name }) + $ListVariables
    $unstored = @{}
    foreach ($entry in [Environment]::GetEnvironmentVariables().GetEnumerator()) {
        if ($entry.Key -notin $stored) {
            $unstored[$entry.Key] = $entry.Value
        }
    }
    $unstored
}

# A failure does not fail the request.
function Update-Environment {
    try {
        $variables = @(Read-StoredVariables)
        $text = @(foreach ($each in $variables) { $each.Scope, $each.Name, $each.Kind, $each.Value }) -join "`n"
        $isFirstReading = $null -eq $StoredEnvironment.Unstored
        if ($isFirstReading) {
            $StoredEnvironment.Unstored = Get-UnstoredVariables $variables
        }
        elseif ($text -cne $StoredEnvironment.Text) {
            Set-ChangedVariables $StoredEnvironment.Variables $variables
        }
        $StoredEnvironment.Variables = $variables
        $StoredEnvironment.Text = $text
        # Last, because after a failure here the next call must not take every variable for changed.
        if ($isFirstReading) {
            Add-MissingVariables $variables
        }
    }
    catch {
        if (-not $StoredEnvironment.Failure) {
            $StoredEnvironment.Failure = $_.Exception.Message
            Send-Text '0' 'note' "tasks may not see changed environment variables until the next run: $($StoredEnvironment.Failure)"
        }
    }
}
