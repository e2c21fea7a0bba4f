# Return the SID of a user or group. A local account is tried first, because the bare name "kiosk"
# on the computer KIOSK would resolve to the computer. An account that $MayBeNew and does not exist
# has an empty SID.
function Get-AccountSid([string]$Name, [bool]$MayBeNew) {
    $candidates = @($Name)
    if ($Name.StartsWith('.\')) {
        $candidates = @($env:COMPUTERNAME + $Name.Substring(1))
    }
    elseif (-not $Name.Contains('\')) {
        $candidates = @("$env:COMPUTERNAME\$Name", $Name)
    }
    foreach ($candidate in $candidates) {
        $account = New-Object -TypeName System.Security.Principal.NTAccount -ArgumentList $candidate
        try {
            return $account.Translate([System.Security.Principal.SecurityIdentifier]).Value
        }
        catch {
            $cause = $_.Exception.GetBaseException().Message
        }
    }
    if ($MayBeNew) {
        return ''
    }
    throw "account $Name not found ($cause)"
}
