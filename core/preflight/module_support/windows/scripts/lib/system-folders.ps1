# Return whether a full path must never be removed or emptied: a drive, a profile, a direct child of
# the Windows folder, or a folder that is or contains a system folder.
function Test-SystemFolder([string]$Path) {
    $separator = [IO.Path]::DirectorySeparatorChar
    $prefix = $Path.TrimEnd($separator) + $separator
    foreach ($folder in $env:SystemRoot, $env:ProgramFiles, ${env:ProgramFiles(x86)}, $env:ProgramData, $env:USERPROFILE, $env:PUBLIC) {
        if ("$folder$separator".StartsWith($prefix, [StringComparison]::OrdinalIgnoreCase)) {
            return $true
        }
    }
    $parents = @($env:SystemRoot)
    if ($env:PUBLIC) {
        $parents += [IO.Path]::GetDirectoryName($env:PUBLIC)
    }
    $Path -eq [IO.Path]::GetPathRoot($Path) -or $parents -contains [IO.Path]::GetDirectoryName($Path.TrimEnd($separator))
}
