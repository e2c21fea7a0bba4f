# Report the names in a folder that ordinary users cannot read. An empty name is the folder itself.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# include: private

$names = @(foreach ($name in $Params.names) {
    if (Test-Private ([IO.Path]::Combine($Params.root, $name))) {
        $name
    }
})
Send-PreflightResult @{ names = $names }
