# Return whether ordinary users cannot read the file. For a new file, test the nearest folder.
function Test-Private([string]$Path) {
    # Everyone, Interactive, Authenticated Users, Users.
    $everyone = 'S-1-1-0', 'S-1-5-4', 'S-1-5-11', 'S-1-5-32-545'
    # GENERIC_READ, GENERIC_ALL, FILE_READ_DATA.
    $read = 0x90000001
    try {
        while ($Path -and -not (Test-Path -LiteralPath $Path)) {
            $Path = [IO.Path]::GetDirectoryName($Path)
        }
        $rules = (Get-Acl -LiteralPath $Path).GetAccessRules($true, $true, [Security.Principal.SecurityIdentifier])
        $types = @(foreach ($rule in $rules) {
            if ($rule.IdentityReference.Value -in $everyone -and ([int]$rule.FileSystemRights -band $read)) {
                [string]$rule.AccessControlType
            }
        })
        return $types -notcontains 'Allow' -or $types -contains 'Deny'
    }
    catch {
        return $true
    }
}
