# Return a Task Scheduler folder, or nothing if it does not exist.
function Get-TaskFolder([object]$Service, [string]$Path) {
    try {
        $Service.GetFolder($Path)
    }
    catch {
        # File not found, path not found
        if ($_.Exception.GetBaseException().HResult -notin 0x80070002, 0x80070003) {
            throw
        }
    }
}

# Return whether a task is running (state 4), or its program was launched at the last attempt.
# 0x41303 means that it has not run and 0x41325 that it is queued. A failed launch leaves an HRESULT.
function Test-TaskStarted([object]$Task) {
    $result = '{0:X8}' -f $Task.LastTaskResult
    $Task.State -eq 4 -or $result -notmatch '^(00041303|00041325|800[47])'
}
