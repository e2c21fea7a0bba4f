# Run a user's script file with UTF-8 input and output, whatever the code page.
# The exit code is that of its exit statement, or else of its last program.
param([string]$Path)
$ProgressPreference = 'SilentlyContinue'
$OutputEncoding = New-Object Text.UTF8Encoding $false
[Console]::InputEncoding = $OutputEncoding
[Console]::OutputEncoding = $OutputEncoding
if ($PSStyle) {
    $PSStyle.OutputRendering = 'PlainText'
}
$parseErrors = $null
[void][Management.Automation.Language.Parser]::ParseFile($Path, [ref]$null, [ref]$parseErrors)
try {
    [IO.File]::Create("$Path.started").Close()
}
catch {
    throw  # Stop here: without that file, the agent reports that the script did not run.
}
$global:LASTEXITCODE = 0
& $Path
if ($parseErrors) {
    exit 1  # PowerShell reports a syntax error but sets no exit code
}
exit $LASTEXITCODE
