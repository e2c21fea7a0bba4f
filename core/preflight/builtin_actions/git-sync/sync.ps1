# Report whether the repository needs to be synced. With an argument, sync it.
$dest = $env:SYNC_DEST
$ref = $env:SYNC_REF
$remote = $env:SYNC_REMOTE
$temporary = @()

# Run git in the repository, and throw if it fails.
function Invoke-Git {
    & $env:SYNC_GIT -C $dest @args
    if ($LASTEXITCODE -ne 0) {
        throw "git $($args[0]) ended with exit code $LASTEXITCODE"
    }
}

# Object to a change. This throws, unless the user allows the warning.
function Deny-Change([string]$Name, [string]$Text) {
    if (-split $env:PREFLIGHT_GUARDS -notcontains $Name) {
        return
    }
    [Console]::Error.WriteLine("preflight-refusal: ${Name}: $Text")
    throw $Text
}

# Return the commit of the first argument that resolves locally.
function Find-Commit {
    foreach ($name in $args) {
        $commit = & $env:SYNC_GIT -C $dest rev-parse --verify --quiet "$name^{commit}"
        if ($commit) {
            return $commit
        }
    }
}

function Save-Secret([string]$Text) {
    $path = [IO.Path]::GetTempFileName()
    [IO.File]::WriteAllText($path, $Text.Replace("`r", '').TrimEnd() + "`n")
    $path.Replace('\', '/')
}

# Return the commit that the ref points to on the remote.
function Get-RemoteCommit {
    if ($ref -match '^[0-9a-f]{40}$') {
        return $ref
    }
    $names = "refs/heads/$ref", "refs/tags/$ref^{}", "refs/tags/$ref"
    if (-not $ref) {
        $names = @('HEAD')
    }
    $commits = @{}
    foreach ($line in (Invoke-Git ls-remote $remote @names)) {
        $commit, $name = $line -split "`t"
        $commits[$name] = $commit
    }
    $names | Where-Object { $commits[$_] } | Select-Object -First 1 | ForEach-Object { $commits[$_] }
}

# Return the ref, or else the remote's default branch if the clone records one.
function Get-RefName {
    if ($ref) {
        return $ref
    }
    "$(& $env:SYNC_GIT -C $dest symbolic-ref --quiet --short "refs/remotes/$remote/HEAD")" -replace '^[^/]*/', ''
}

# Return the branch to check out for a ref, or '' for a detached HEAD.
function Get-LocalBranch([string]$Name) {
    if ($env:SYNC_DETACH -eq 'true') {
        return ''
    }
    if ($env:SYNC_BRANCH) {
        return $env:SYNC_BRANCH
    }
    if (Find-Commit "refs/remotes/$remote/$Name") {
        return $Name
    }
    ''
}

# Return whether a submodule is empty or at another commit, except those that Git is told to skip.
function Test-StaleSubmodule([string]$Folder) {
    $file = "$Folder/.gitmodules"
    if (-not (Test-Path -LiteralPath $file)) {
        return $false
    }
    foreach ($key in (& $env:SYNC_GIT config --file $file --name-only --get-regexp '^submodule\..*\.path$')) {
        $path = & $env:SYNC_GIT config --file $file $key
        $update = & $env:SYNC_GIT config --file $file ($key -replace 'path$', 'update')
        if (-not $path -or $update -eq 'none' -or "$(& $env:SYNC_GIT -C $Folder ls-files --stage $path)" -notmatch '^160000') {
            continue
        }
        if ((& $env:SYNC_GIT -C $Folder submodule status $path) -match '^[-+]' -or (Test-StaleSubmodule "$Folder/$path")) {
            return $true
        }
    }
    $false
}

# Return whether a Git LFS file is only a placeholder.
function Test-LfsPointer {
    foreach ($name in ("$(Invoke-Git ls-files -z ':(attr:filter=lfs)')" -split "`0")) {
        if (-not [IO.File]::Exists("$dest/$name") -or ([IO.FileInfo]"$dest/$name").Length -gt 1024) {
            continue
        }
        if ([IO.File]::ReadAllText("$dest/$name").StartsWith('version https://git-lfs')) {
            return $true
        }
    }
    $false
}

# Get the Git LFS files of a commit before the switch, so that no pointer replaces a file.
function Request-LfsFile([string]$Commit) {
    if ($env:SYNC_LFS -eq 'false' -or
        -not (& $env:SYNC_GIT -C $dest grep -l 'filter=lfs' $Commit '--' '*.gitattributes') -or
        -not (& $env:SYNC_GIT -C $dest grep -lI --all-match -e '^version https://git-lfs' -e '^oid sha256:' $Commit)) {
        return
    }
    # Git for Windows usually has the filter, which fetches the files during the checkout.
    $filter = "$(& $env:SYNC_GIT -C $dest config --get filter.lfs.smudge)"
    if (-not $env:SYNC_LFS -and (-not $filter -or $filter -match '--skip' -or $env:GIT_LFS_SKIP_SMUDGE)) {
        Deny-Change lfs_pointer "$dest would get placeholders instead of its Git LFS files: set lfs: true, or false if that is intended"
    }
    # Git LFS reads the server's address from the checkout, so a new address works only after the switch.
    elseif ($env:SYNC_FETCH -eq 'true' -and (Find-Commit HEAD) -and -not (Invoke-Git diff-tree --name-only HEAD $Commit '--' .lfsconfig)) {
        Invoke-Git lfs fetch $remote $Commit
    }
}

# Warn about what the checkout lacks, unless the task says whether it wants that.
function Write-Omission {
    if (-not $env:SYNC_SUBMODULES -and (Test-StaleSubmodule $dest)) {
        [Console]::Error.WriteLine("preflight-warning: submodule_missing: $dest has empty or outdated submodules: set submodules: true, or false if that is intended")
    }
    if (-not $env:SYNC_LFS -and (Test-LfsPointer)) {
        [Console]::Error.WriteLine("preflight-warning: lfs_pointer: $dest has placeholders instead of its Git LFS files: set lfs: true, or false if that is intended")
    }
}

# Return the names that a git command lists. Git writes UTF-8, whatever the console's code page.
function Get-GitName {
    $latin = [Text.Encoding]::GetEncoding(28591)
    foreach ($line in (Invoke-Git -c 'core.quotePath=true' @args)) {
        [Text.Encoding]::UTF8.GetString($latin.GetBytes([regex]::Unescape($line.Trim('"'))))
    }
}

function Get-EditedFile {
    if ($env:SYNC_RESET -eq 'true' -and (Test-Path -LiteralPath "$dest/.git") -and (Find-Commit HEAD)) {
        Get-GitName -c 'core.safecrlf=false' diff --name-only --no-renames --ignore-submodules HEAD
    }
}

# Copy what a forced checkout overwrites into a new numbered folder, which stays for 30 days.
function Save-LocalChange([string]$Commit) {
    if (-not (Find-Commit HEAD)) {
        return
    }
    $added = @(Get-GitName diff-tree -r --name-only '--diff-filter=A' HEAD $Commit)
    $names = @(@(Get-EditedFile) + $added | Where-Object { [IO.File]::Exists("$dest/$_") } | Sort-Object -Unique)
    if (-not $names) {
        return
    }
    $store = "$dest/.git/preflight-discarded"
    $last = 0
    if ([IO.Directory]::Exists($store)) {
        $last = [int](@(Get-ChildItem -LiteralPath $store -Name) -match '^\d+$' | Measure-Object -Maximum).Maximum
        Get-ChildItem -LiteralPath $store | Where-Object { $_.LastWriteTime -lt (Get-Date).AddDays(-30) } |
            ForEach-Object { Remove-Item -LiteralPath $_.FullName -Recurse -Force }
    }
    $copy = "$store/$($last + 1)"
    $missed = @()
    foreach ($name in $names) {
        try {
            $null = [IO.Directory]::CreateDirectory([IO.Path]::GetDirectoryName("$copy/$name"))
            [IO.File]::Copy("$dest/$name", "$copy/$name")
        }
        catch {
            $missed += $name
        }
    }
    if ($missed) {
        try {
            Deny-Change local_changes_discarded "cannot save the local changes to $($missed -join ', ') in ${store}: check the free space and permissions"
        }
        catch {
            if ([IO.Directory]::Exists($copy)) {
                Remove-Item -LiteralPath $copy -Recurse -Force
            }
            throw
        }
    }
    $text = "discarding local changes in ${dest}: $($names[0..4] -join ', ')"
    if ($names.Count -gt 5) {
        $text += " and $($names.Count - 5) more"
    }
    if ([IO.Directory]::Exists($copy)) {
        $text += "; copies are in $copy"
    }
    if ($missed) {
        $text += "; failed to copy: $($missed -join ', ')"
    }
    [Console]::Error.WriteLine("preflight-warning: local_changes_discarded: $text")
}

function Test-Change {
    if (-not (Test-Path -LiteralPath "$dest/.git")) {
        return $true
    }
    $url = & $env:SYNC_GIT -C $dest config --get "remote.$remote.url"
    if ($env:SYNC_URL -eq 'true' -and $url -cne $env:SYNC_REPO) {
        return $true
    }
    $head = Find-Commit HEAD
    $desired = $head
    if ($env:SYNC_FETCH -eq 'true') {
        $desired = Get-RemoteCommit
        if (-not $desired -and $ref -match '^[0-9a-f]{4,}$' -and $head -like "$ref*") {
            $desired = $head # an abbreviated commit hash
        }
    }
    elseif ($ref) {
        $desired = Find-Commit "refs/remotes/$remote/$ref" "refs/tags/$ref" "$ref"
    }
    if (-not $head -or $head -ne $desired) {
        return $true
    }
    if ($env:SYNC_SUBMODULES -eq 'true' -and (Test-StaleSubmodule $dest)) {
        return $true
    }
    if ($env:SYNC_LFS -eq 'true' -and (Test-LfsPointer) -and -not ((Invoke-Git lfs env) -match '^Fetch(In|Ex)clude=')) {
        return $true
    }
    # Without a ref, any branch is accepted unless local_branch or detach asks for more.
    if ($ref -or $env:SYNC_BRANCH -or $env:SYNC_DETACH -eq 'true') {
        $branch = "$(& $env:SYNC_GIT -C $dest symbolic-ref --quiet HEAD)" -replace '^refs/heads/', ''
        if ($branch -cne (Get-LocalBranch $ref)) {
            return $true
        }
    }
    if ($env:SYNC_CLEAN -eq 'true') {
        $options = @()
        if ($env:SYNC_IGNORED -eq 'true') {
            $options = @('--ignored')
        }
        return [bool](Invoke-Git status --porcelain @options)
    }
    $env:SYNC_RESET -eq 'true' -and [bool](Invoke-Git status --porcelain '--untracked-files=no')
}

function Sync-Repository {
    $depth = @()
    if ([int]$env:SYNC_DEPTH -gt 0) {
        $depth = @('--depth', $env:SYNC_DEPTH)
    }
    $tags = '--no-tags'
    if ($env:SYNC_TAGS -eq 'true') {
        $tags = '--tags'
    }
    $isNew = -not (Test-Path -LiteralPath "$dest/.git")
    if ($isNew) {
        $parent = [IO.Path]::GetDirectoryName($dest)
        if ($env:SYNC_PARENT -ne 'true' -and -not (Test-Path -LiteralPath $parent)) {
            throw "$parent does not exist, and create_parent is false"
        }
        $null = [IO.Directory]::CreateDirectory($dest)
        Invoke-Git clone --no-checkout --no-single-branch --origin $remote @depth $env:SYNC_REPO .
    }
    if ($env:SYNC_URL -eq 'true') {
        Invoke-Git config "remote.$remote.url" $env:SYNC_REPO
    }
    if ($env:SYNC_FETCH -eq 'true') {
        $prune = @()
        if ($env:SYNC_PRUNE -eq 'true') {
            $prune = @('--prune')
        }
        Invoke-Git fetch $tags --force @prune @depth $remote
    }
    $name = Get-RefName
    if (-not $name) {
        throw "the default branch of $remote is unknown: set ref"
    }
    $commit = Find-Commit "refs/remotes/$remote/$name" "refs/tags/$name" $name
    if (-not $commit) {
        throw "branch, tag or commit $name not found: check ref"
    }
    try {
        Request-LfsFile $commit
    }
    catch {
        if ($isNew) { # or the next check could take the clone without files for a finished one
            Remove-Item -LiteralPath "$dest/.git" -Recurse -Force
        }
        throw
    }
    $force = @()
    if ($env:SYNC_RESET -eq 'true') {
        $force = @('--force')
        Save-LocalChange $commit
    }
    $branch = Get-LocalBranch $name
    if ($branch) {
        Invoke-Git checkout @force -B $branch $commit
    }
    else {
        Invoke-Git checkout @force --detach $commit
    }
    if ($env:SYNC_SUBMODULES -eq 'true') {
        Invoke-Git submodule sync --recursive
        Invoke-Git submodule update --init --recursive @force
    }
    if ($env:SYNC_LFS -eq 'true') {
        Invoke-Git lfs install --local
        Invoke-Git lfs pull
    }
    if ($env:SYNC_CLEAN -eq 'true') {
        $flags = '-ffd'
        if ($env:SYNC_IGNORED -eq 'true') {
            $flags = '-ffdx'
        }
        Invoke-Git clean $flags
    }
}

# Disable prompts, and pass secrets in the environment instead of on a command line.
$env:GIT_TERMINAL_PROMPT = '0'
$env:GCM_INTERACTIVE = 'Never'
$config = @{}
$safe = [IO.Path]::GetFullPath($dest).Replace('\', '/')
if ($env:SYNC_SAFE -eq 'true') {
    $config['safe.directory'] = $safe
}
if ($env:SYNC_PASSWORD -and $env:SYNC_REPO -match '^https://[^/]+/') {
    $bytes = [Text.Encoding]::UTF8.GetBytes("$($env:SYNC_USER):$($env:SYNC_PASSWORD)")
    $config["http.$($Matches[0]).extraHeader"] = "Authorization: Basic $([Convert]::ToBase64String($bytes))"
}
$count = 0
foreach ($key in $config.Keys) {
    [Environment]::SetEnvironmentVariable("GIT_CONFIG_KEY_$count", $key)
    [Environment]::SetEnvironmentVariable("GIT_CONFIG_VALUE_$count", $config[$key])
    $count += 1
}
$env:GIT_CONFIG_COUNT = "$count"
try {
    if ($env:SYNC_KEY) {
        $temporary += Save-Secret $env:SYNC_KEY
        $strict = 'no'
        if ($env:SYNC_STRICT -eq 'true') {
            $strict = 'yes'
        }
        $env:GIT_SSH_COMMAND = "ssh -i '$($temporary[0])' -o IdentitiesOnly=yes -o StrictHostKeyChecking=$strict"
        if ($env:SYNC_HOSTS) {
            $temporary += Save-Secret $env:SYNC_HOSTS
            $env:GIT_SSH_COMMAND += " -o UserKnownHostsFile='$($temporary[1])'"
        }
    }
    if ($args) {
        # Also store the setting, for people who later run git in this directory.
        $known = @(& $env:SYNC_GIT config --global --get-all safe.directory)
        if ($env:SYNC_SAFE -eq 'true' -and $known -notcontains $safe) {
            & $env:SYNC_GIT config --global --add safe.directory $safe
        }
        Sync-Repository
        Write-Omission
    }
    else {
        $needsChange = Test-Change
        if ($needsChange) {
            Get-EditedFile | ForEach-Object { [Console]::Error.WriteLine("preflight-discards: $dest/$_") }
        }
        else {
            Write-Omission
        }
        $needsChange
    }
    $global:LASTEXITCODE = 0
}
finally {
    $temporary | Where-Object { $_ } | ForEach-Object { [IO.File]::Delete($_) }
}
