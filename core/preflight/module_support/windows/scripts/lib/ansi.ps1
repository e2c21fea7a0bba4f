# WScript.Shell replaces characters outside the ANSI code page with "?".
function Test-AnsiText([string]$Text) {
    $ansi = [Text.Encoding]::Default
    $ansi.GetString($ansi.GetBytes($Text)) -ceq $Text
}
