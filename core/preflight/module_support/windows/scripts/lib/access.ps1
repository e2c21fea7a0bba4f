# Read and grant access to a file or directory.
# include: accounts
# include: native

function Get-GranteeSid([string]$Account) {
    if ($Account -match '^S-1-[\d-]+$') {
        return $Account
    }
    Get-AccountSid $Account
}

# Return the rights that each grant's account is allowed and denied by entries in its own name.
# With $Only, add the remaining entries under "*SID", and the key "*" if the path inherits.
function Get-Access([string]$Path, [object[]]$Grants, [bool]$Only) {
    $access = @{}
    if (-not $Grants) {
        return $access
    }
    $isDirectory = [IO.Directory]::Exists($Path)
    $acl = Get-Acl -LiteralPath $Path
    $rules = $acl.GetAccessRules($true, $true, [Security.Principal.SecurityIdentifier])
    $counted = @()
    foreach ($grant in $Grants) {
        try {
            $sid = Get-GranteeSid $grant.account
        }
        catch {
            # An earlier task may create the account. If not, Grant-Access fails.
            continue
        }
        $allowed = 0
        $denied = 0
        foreach ($rule in @($rules | Where-Object { $_.IdentityReference.Value -eq $sid })) {
            # 3: inherited by both files and subdirectories.
            $coversContents = [int]$rule.InheritanceFlags -eq 3 -and [int]$rule.PropagationFlags -eq 0
            if ([string]$rule.AccessControlType -eq 'Deny') {
                $denied = $denied -bor [int]$rule.FileSystemRights
                $counted += $rule
            }
            elseif ($coversContents -or -not $isDirectory) {
                $allowed = $allowed -bor [int]$rule.FileSystemRights
                $counted += $rule
            }
        }
        $access[$grant.name] = @($allowed, $denied)
    }
    if ($Only) {
        foreach ($rule in @($rules | Where-Object { $_ -notin $counted })) {
            $key = '*' + $rule.IdentityReference.Value
            if (-not $access[$key]) {
                $access[$key] = @(0, 0)
            }
            $side = [int]([string]$rule.AccessControlType -eq 'Deny')
            $access[$key][$side] = $access[$key][$side] -bor [int]$rule.FileSystemRights
        }
        if (-not $acl.AreAccessRulesProtected) {
            $access['*'] = @(0, 0)
        }
    }
    $access
}

# Replace the ACL in one step. icacls would need several, and cannot name a deleted account.
function Set-OnlyAccess([string]$Path, [object[]]$Grants) {
    $entry = [IO.FileInfo]$Path
    $type = 'FileSecurity'
    $inheritance = ''
    if ([IO.Directory]::Exists($Path)) {
        $entry = [IO.DirectoryInfo]$Path
        $type = 'DirectorySecurity'
        $inheritance = 'OICI'
    }
    $entries = foreach ($grant in $Grants) {
        "(A;$inheritance;$($grant.mask);;;$(Get-GranteeSid $grant.account))"
    }
    $acl = New-Object -TypeName "System.Security.AccessControl.$type"
    # Only the section that is set here is written, so the owner and the audit rules stay.
    $acl.SetSecurityDescriptorSddlForm('D:PAI' + ($entries -join ''), 'Access')
    if ($entry.PSObject.Methods['SetAccessControl']) {
        $entry.SetAccessControl($acl)
    }
    else {
        [IO.FileSystemAclExtensions]::SetAccessControl($entry, $acl)
    }
}

# Unlike Set-Acl, icacls does not also try to write the owner and the audit rules.
function Grant-Access([string]$Path, [object[]]$Grants, [bool]$Only) {
    if ($Only -and $Grants) {
        return Set-OnlyAccess $Path $Grants
    }
    $inheritance = ''
    if ([IO.Directory]::Exists($Path)) {
        $inheritance = '(OI)(CI)'
    }
    # In 5.1, a final backslash would escape the closing quote.
    $Path = $Path -replace '\\$', '\.'
    foreach ($grant in $Grants) {
        $sid = Get-GranteeSid $grant.account
        $null = Invoke-Native 'icacls.exe' @($Path, '/grant', "*${sid}:$inheritance$($grant.rights)")
    }
}
