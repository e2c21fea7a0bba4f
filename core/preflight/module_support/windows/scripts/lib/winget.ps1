# Return the path of winget.exe for SYSTEM, which has no apps of its own, or an empty string.
function Find-SystemWinget {
    function Get-AppFolder([string]$Pattern) {
        $root = [IO.Path]::Combine($env:ProgramFiles, 'WindowsApps')
        if ([IO.Directory]::Exists($root)) {
            [IO.Directory]::GetDirectories($root, "${Pattern}__8wekyb3d8bbwe") |
                Sort-Object -Descending -Property { [version][IO.Path]::GetFileName($_).Split('_')[1] }
        }
    }
    foreach ($folder in (Get-AppFolder 'Microsoft.DesktopAppInstaller_*')) {
        $path = [IO.Path]::Combine($folder, 'winget.exe')
        if ([IO.File]::Exists($path)) {
            # Outside its package, winget finds the C++ runtime only through PATH.
            $arch = [IO.Path]::GetFileName($folder).Split('_')[2]
            $runtime = @(Get-AppFolder "Microsoft.VCLibs.140.00.UWPDesktop_*_$arch" | Select-Object -First 1)
            $env:PATH = (@($env:PATH) + $runtime) -join [IO.Path]::PathSeparator
            return $path
        }
    }
    ''
}
