# Copy a file into a new folder in the account's profile, whose private access rules the copy inherits.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# include: path-note

$folder = [IO.Directory]::CreateDirectory((Get-StatePath 'replaced' $Params.folder)).FullName
$copy = [IO.Path]::Combine($folder, [IO.Path]::GetFileName($Params.path))
[IO.File]::Copy($Params.path, $copy)
Send-PreflightResult @{ path = $copy }
