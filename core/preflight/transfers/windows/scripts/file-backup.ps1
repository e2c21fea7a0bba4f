# Copy a file to a new name. The copy gets the file's access rules, and not those of its folder.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'

[IO.File]::Copy($Params.path, $Params.backup)
if ($PSVersionTable.PSEdition -eq 'Desktop') {
    try {
        $rules = [IO.File]::GetAccessControl($Params.path, 'Access').GetSecurityDescriptorBinaryForm()
        $acl = [IO.File]::GetAccessControl($Params.backup, 'Access')
        $acl.SetSecurityDescriptorBinaryForm($rules, 'Access')
        [IO.File]::SetAccessControl($Params.backup, $acl)
    }
    catch {
        # FAT has no rules, and a share may forbid changing them.
        $Error.Clear()
    }
}
