# Runs before the agent. Replaces its kernel32 and registry calls, and loads the other files here
# into the runspace of module scripts. The Wine tests run the real code.

class StandInConsole {
    static [hashtable] GetParents() {
        $parents = @{}
        foreach ($line in (& ps -e -o pid= -o ppid=)) {
            $id, $parent = -split $line
            $parents[[int]$id] = [int]$parent
        }
        return $parents
    }

    # Ctrl-C reaches every process on the program's console.
    static [bool] Interrupt([int]$Id) {
        $script = 'tree() { echo $1; for c in $(pgrep -P $1); do tree $c; done; }; kill -INT $(tree $0)'
        & sh -c $script $Id 2>$null
        return $true
    }

    static [void] HideInput() {}
    static [void] Listen() {}
}

function Add-Type {
    $accelerators = [psobject].Assembly.GetType('System.Management.Automation.TypeAccelerators')
    $accelerators::Add('Preflight.ProgramConsole', [StandInConsole])
}

function New-StandInRunspace {
    $runspace = & ${function:New-CallRunspace}
    $shell = [PowerShell]::Create($runspace)
    $null = $shell.AddScript({
        param($Folder)
        $ErrorActionPreference = 'Stop'
        . "$Folder/common.ps1"
        foreach ($standIn in [IO.Directory]::GetFiles($Folder) -notmatch '/(startup|common)\.ps1$') { . $standIn }
    }).AddArgument($PSScriptRoot).Invoke()
    $runspace
}

# Apply machine["grace_seconds"], and allow for killed processes that exit slowly under load.
function Stop-StandInOperation {
    $global:StandInDefaultGrace ??= $GraceSeconds
    $file = "$env:STANDIN_MACHINE/state/grace_seconds.json"
    $global:GraceSeconds = [IO.File]::Exists($file) ? [int][IO.File]::ReadAllText($file) : $StandInDefaultGrace
    $global:KillSeconds = 30
    & ${function:Stop-Operation} @args
}

function Read-StandInVariables {
    $file = "$env:STANDIN_MACHINE/state/registry.json"
    $text = [IO.File]::Exists($file) ? [IO.File]::ReadAllText($file) : ''
    if (-not $text.Contains('\Environment"')) { return }
    $registry = ConvertFrom-Json $text -AsHashtable
    $keys = @{
        Machine = $registry['HKEY_LOCAL_MACHINE\SYSTEM\CurrentControlSet\Control\Session Manager\Environment']
        User = $registry['HKEY_CURRENT_USER\Environment']
    }
    foreach ($scope in 'Machine', 'User') {
        foreach ($entry in ($keys[$scope] ?? @{}).GetEnumerator()) {
            @{ Scope = $scope; Name = $entry.Key; Kind = $entry.Value[0]; Value = $entry.Value[1] }
        }
    }
}

# An alias takes precedence over the function that the agent defines later.
${alias:New-CallRunspace} = 'New-StandInRunspace'
${alias:Read-StoredVariables} = 'Read-StandInVariables'
${alias:Stop-Operation} = 'Stop-StandInOperation'

# Windows has no zombie processes.
function Get-Process {
    [CmdletBinding()]
    param([int]$Id)
    try { $stat = [IO.File]::ReadAllText("/proc/$Id/stat") } catch { return }
    if ($stat -notmatch '\) [ZX] ') { Microsoft.PowerShell.Management\Get-Process @PSBoundParameters }
}
