# Return the managed properties of an INetFwRule.
function Get-RuleState([object]$Rule) {
    @{
        Direction = [int]$Rule.Direction
        Action = [int]$Rule.Action
        Protocol = [int]$Rule.Protocol
        LocalPorts = [string]$Rule.LocalPorts
        Enabled = [bool]$Rule.Enabled
        ApplicationName = [Environment]::ExpandEnvironmentVariables([string]$Rule.ApplicationName)
        Profiles = [int]$Rule.Profiles
        RemoteAddresses = [string]$Rule.RemoteAddresses
        RemotePorts = [string]$Rule.RemotePorts
        IcmpTypesAndCodes = [string]$Rule.IcmpTypesAndCodes
    }
}
