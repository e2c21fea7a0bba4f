# Bring the checkout SYNC_DEST to SYNC_REF of SYNC_REPO. The SYNC_ variables are the inputs.
# $1 is check or apply. A check exits with 1 if something would change; 2 is an error.
# shellcheck shell=sh
# shellcheck disable=SC1007 # "name=" sets an empty value
# shellcheck disable=SC2010 # ls lists names that the system chose
# shellcheck disable=SC2153 # the action sets the SYNC_ variables
# shellcheck disable=SC2030,SC2031 # a submodule is visited in a subshell, with its own values
# shellcheck disable=SC2015 # what follows || handles either failure
# shellcheck disable=SC2115,SC2143,SC2016 # the lines are meant as written

cd -- / || exit 2

fail() { echo "$1" >&2; exit 2; }
warn() { printf 'preflight-warning: %s: %s\n' "$1" "$2" >&2; }
# Object to a change. This fails, unless the user allows the warning $1.
refuse() {
  case " $PREFLIGHT_GUARDS " in *" $1 "*) ;; *) return 0 ;; esac
  printf 'preflight-refusal: %s: %s\n' "$1" "$2" >&2
  return 2
}
flush() { sync -f -- "$SYNC_DEST" 2>/dev/null || sync; }
# The ceiling stops Git from using an enclosing repository when this one is damaged.
repo() (
  cd -P -- "$SYNC_DEST" &&
    GIT_CEILING_DIRECTORIES=${PWD%/*}/ exec git -c core.fsync=all -c fetch.recurseSubmodules=no "$@" 9<&-
)
# Git LFS needs a remote. It is not stored, because the URL may hold a token.
with_origin() {
  case $SYNC_REPO in /*) origin=file://$SYNC_REPO ;; *) origin=$SYNC_REPO ;; esac
  repo -c "remote.origin.url=$origin" "$@"
}
head_commit() { repo rev-parse --verify --quiet 'HEAD^{commit}' 2>/dev/null; }

# Set $wanted to the commit that the branch, tag or commit ID refers to.
resolve_ref() {
  ref=$SYNC_REF
  if printf '%s\n' "$ref" | grep -qxE '[0-9a-f]{40}'; then wanted=$ref; return; fi
  if [ -n "$ref" ]; then set -- "refs/heads/$ref" "refs/tags/$ref^{}" "refs/tags/$ref"; else set -- HEAD; fi
  refs=$(git ls-remote -- "$SYNC_REPO" "$@" 2>&1) || {
    printf '%s\n' "$refs" >&2
    fail "cannot read the repository: $(printf %s "$refs" | grep -v '^Warning' | head -n 2 | tr -s '\r\n' '  ')"
  }
  for name in "$@"; do
    wanted=$(printf '%s\n' "$refs" | awk -F '\t' -v name="$name" '$2 == name { print $1 }')
    [ -z "$wanted" ] || return 0
  done
  fail "$SYNC_REPO has no branch or tag named ${ref:-HEAD}"
}

# Lists of files have one name on each line, with \001 for a newline in a name.
as_lines() { tr '\n\0' '\001\n'; }
edited_files() {
  [ "$SYNC_RESET" != false ] || return 0
  edited=..
  [ -n "$(head_commit)" ] || edited=.M # after a repair, every file counts as added
  repo status --porcelain -z --no-renames --untracked-files=no --ignore-submodules | as_lines | LC_ALL=C sed -n "s/^$edited //p"
}
# Without reset, Git protects untracked files unless they are ignored.
unprotected_files() {
  [ "$SYNC_RESET" != false ] || set -- --ignored --exclude-standard
  repo ls-files -z --others "$@" | as_lines
}
# A check leaves the repository as it is, so it fetches a new commit into a temporary one.
wanted_tree() (
  repo ls-tree -r -z "$wanted" 2>/dev/null && exit
  objects=$(cd -- "$SYNC_DEST" && cd -- "$(repo rev-parse --git-path objects)" && pwd)
  SYNC_DEST=$(mktemp -d) || exit
  trap 'rm -rf -- "$SYNC_DEST"' EXIT
  repo init --quiet && echo "$objects" >"$SYNC_DEST/.git/objects/info/alternates" || exit
  {
    cp -- "$objects/../shallow" "$SYNC_DEST/.git/"
    repo update-ref HEAD "$head"
    with_origin fetch --depth=1 --filter=blob:none --no-tags origin "$wanted" || fetch "$wanted"
  } >/dev/null 2>&1
  repo ls-tree -r -z "$wanted"
)
# Print the untracked files that are in the way of a file or folder of the wanted commit.
overwritten_files() {
  [ "$head" != "$wanted" ] && others=$(unprotected_files) && [ -n "$others" ] || return 0
  {
    { wanted_tree || warn local_changes_discarded "cannot tell whether untracked files in $SYNC_DEST would be overwritten"; } | as_lines
    printf '\n%s\n' "$others"
  } | LC_ALL=C awk '
    $0 == "" { is_local = 1; next }
    !is_local {
      is_blob = $2 == "blob"; sub(/^[^\t]*\t/, "")
      if (is_blob) files[$0]
      do taken[$0]; while (sub("/[^/]*$", ""))
      next
    }
    { name = $0; lost = name in taken; while (sub("/[^/]*$", "")) if ($0 in files) lost = 1 }
    lost { print name }'
}
cleaned_files() (
  export LC_ALL=C
  [ "$SYNC_CLEAN" = false ] || repo -c core.quotePath=false clean -nd | sed -n 's/^Would remove //p'
)
announce() { while IFS= read -r name; do printf 'preflight-discards: %s\n' "${SYNC_DEST%/}/$name"; done >&2; }
# A check ends at the first difference, so this covers the submodules too.
announce_local_changes() {
  { edited_files; cleaned_files; } 2>/dev/null | announce
  submodules_of HEAD | while read -r _ path; do
    [ -e "$SYNC_DEST/$path/.git" ] && is_real_folder || continue
    (wanted=HEAD; find_url && SYNC_DEST=$SYNC_DEST/$path && announce_local_changes)
  done
}

# Save the listed files in a new numbered folder, and remove the folders that are 30 days old.
# Git replaces a file instead of rewriting it, so a hard link is as good as a move. Unlike a move,
# it leaves the checkout whole if the sync fails.
set_aside() (
  umask 077
  store=$git_dir/preflight-discarded count=0 names= missed=
  last=$(ls -- "$store" 2>/dev/null | grep -xE '[1-9][0-9]*' | sort -n | tail -n 1)
  copy=$store/$((last + 1))
  find "$store" -mindepth 1 -maxdepth 1 -mtime +29 -exec rm -rf -- {} + 2>/dev/null
  while IFS= read -r name; do
    file=$(printf %s "$name" | tr '\001' '\n')
    [ -e "$SYNC_DEST/$file" ] || [ -L "$SYNC_DEST/$file" ] || continue
    count=$((count + 1))
    [ "$count" -gt 5 ] || names=${names:+$names, }$name
    mkdir -p -- "$(dirname -- "$copy/$file")" && {
      cp -lRPT -- "$SYNC_DEST/$file" "$copy/$file" 2>/dev/null ||
        { rm -rf -- "$copy/$file" && cp -RPT -- "$SYNC_DEST/$file" "$copy/$file"; }
    } || missed=${missed:+$missed, }$name
  done
  [ "$count" -gt 0 ] || exit 0
  [ "$count" -le 5 ] || names="$names and $((count - 5)) more"
  [ -z "$missed" ] ||
    refuse local_changes_discarded "cannot save the local changes to $(printf %.300s "$missed") in $store: check the free space and permissions" ||
    { rm -rf -- "$copy" 2>/dev/null; exit 2; }
  [ -d "$copy" ] || copy=
  warn local_changes_discarded "discarding local changes in $SYNC_DEST: $names${copy:+; copies are in $copy}${missed:+; failed to copy: $(printf %.300s "$missed")}"
)

differs() { echo "$SYNC_DEST: $1"; exit 1; }
# Set $untracked to the count and the first names of what "clean" deletes, or to nothing.
find_untracked() {
  untracked=
  [ "$SYNC_CLEAN" != false ] || return 0
  untracked=$(export LC_ALL=C; repo -c core.quotePath=false clean -nd) || exit 2
  untracked=$(printf '%s\n' "$untracked" | awk '
    sub(/^Would remove /, "") && ++n <= 5 { names = names (n > 1 ? ", " : "") $0 }
    END { if (n) print n " untracked: " names (n > 5 ? " and others" : "") }')
}
check() {
  [ -e "$git_dir" ] || differs "would be cloned"
  announce_local_changes
  [ ! -e "$journal" ] || differs "an interrupted sync would be completed"
  changed=$(repo status --porcelain --untracked-files=no --ignore-submodules) || differs "the repository is damaged"
  head=$(head_commit)
  [ "$SYNC_RESET" != false ] || changed=
  overwritten_files | announce
  find_untracked
  [ -z "$changed$untracked" ] ||
    differs "has local changes, which would be discarded for commit $(printf %.12s "$wanted")${untracked:+; deletes $untracked}"
  [ "$head" = "$wanted" ] || differs "${head:-nothing} → $wanted"
}

# The journal exists from the first write until everything is on disk. Its first line is the
# commit that the files should match. The NUL-separated paths after it may be half-written.
write_journal() {
  { echo "$1" && cat; } >"$journal.new" && flush && mv -- "$journal.new" "$journal" && flush
}
journal_paths() { tail -n +2 -- "$journal"; }

fetch() {
  depth=
  [ -n "$(head_commit)" ] && [ "$(repo rev-parse --is-shallow-repository)" = false ] || depth=--depth=1
  # Some servers only send a commit as part of a branch.
  repo fetch $depth --no-tags -- "$SYNC_REPO" "$1" ||
    repo fetch --unshallow -- "$SYNC_REPO" '+refs/heads/*:refs/remotes/origin/*' ||
    repo fetch -- "$SYNC_REPO" '+refs/heads/*:refs/remotes/origin/*'
}

is_damaged() {
  [ -n "$(find "$git_dir"/objects/??/ -type f -size 0 ! -name 'tmp_*' 2>/dev/null)" ] ||
    ! repo fsck --connectivity-only --no-reflogs >/dev/null 2>&1
}

# Start over with an empty object store. The old one is kept: it may hold local commits.
rebuild() {
  [ -d "$SYNC_DEST/.git" ] || fail "$SYNC_DEST belongs to a damaged repository: repair that first"
  backup=$(mktemp -d -- "$git_dir/damaged.XXXXXX") || exit 2
  for name in HEAD index refs packed-refs shallow logs objects; do
    [ ! -e "$git_dir/$name" ] || mv -- "$git_dir/$name" "$backup" || exit 2
  done
  git config --file "$git_dir/config" --list >/dev/null 2>&1 || mv -- "$git_dir/config" "$backup" 2>/dev/null
  repo init --quiet || exit 2
  note=" (repaired; the damaged Git data is in $backup)"
}

# Rewrite only the journal's paths, so that local changes to other files survive.
replay_journal() {
  read -r commit <"$journal"
  [ -n "$commit" ] || return 0
  repo cat-file -e "$commit" 2>/dev/null || fetch "$commit" || exit 2
  if ! repo read-tree "$commit"; then # the server no longer has that commit
    [ "$SYNC_RESET" != false ] || fail "$needs_reset"
    return
  fi
  journal_paths | (cd -- "$SYNC_DEST" && xargs -0 rm -f -- 2>/dev/null)
  journal_paths | with_origin checkout-index --quiet --force -z --stdin
  [ -z "$(journal_paths | tr '\0' '\n' | grep -xF -e "$(repo ls-files -z --modified | tr '\0' '\n')")" ] ||
    fail "cannot restore the files in $SYNC_DEST: check the free space and permissions"
  repo update-ref --no-deref HEAD "$commit" || exit 2
}

prepare() {
  needs_reset="$SYNC_DEST is damaged and local changes cannot be identified: apply once with reset: true"
  if [ ! -e "$git_dir" ]; then
    [ -z "$(ls -A -- "$SYNC_DEST")" ] || fail "$SYNC_DEST is neither empty nor a Git repository"
    repo init --quiet || exit 2
  elif [ -e "$journal" ]; then
    note=" (completed an interrupted sync)"
    find "$git_dir/" -name '*.lock' -type f -exec rm -f -- {} +
    ! is_damaged || rebuild
    replay_journal
  elif is_damaged; then
    [ "$SYNC_RESET" != false ] || [ "$(ls -A -- "$SYNC_DEST")" = .git ] || fail "$needs_reset"
    rm -f -- "$git_dir"/*.lock
    rebuild
  fi
}

# In a home, new parents go to its account. The checkout cannot, or Git would refuse it to root.
create_dest() (
  dir=$SYNC_DEST
  while [ ! -d "$dir" ]; do dir=$(dirname -- "$dir"); done
  mkdir -p -- "$SYNC_DEST" && cd -P -- "$dir" || exit
  [ ! -O . ] && [ "$(id -u)" = 0 ] || exit 0
  heir=$(stat -c %u:%g .) top=$PWD
  home=$(getent passwd "${heir%:*}" | cut -d: -f6)
  case $top/ in */home/?* | "${home:-/home}"/*) ;; *) exit 0 ;; esac
  cd / && cd -P -- "$SYNC_DEST" || exit
  while cd -P ..; do
    case $PWD in "$top"/*) chown "$heir" . ;; *) break ;; esac
  done
)

# Fail before any file was touched: there is nothing to replay.
abort() { rm -f -- "$journal"; exit 2; }
apply() {
  [ -d "$SYNC_DEST" ] || create_dest || exit 2
  if command -v flock >/dev/null; then exec 9<"$SYNC_DEST" && flock 9; fi
  prepare
  head=$(head_commit)
  write_journal "$head" </dev/null || exit 2
  fetch "$wanted" && repo cat-file -e "$wanted^{commit}" || abort
  base=${head:-$(repo hash-object -t tree /dev/null)}
  fetch_lfs_files || abort
  force=--force
  if [ "$SYNC_RESET" = false ]; then
    force=
    repo update-index -q --refresh >/dev/null
    repo read-tree --dry-run -m -u "$base" "$wanted" || abort
  fi
  [ -n "$head" ] || [ -z "$backup" ] || [ -z "$force" ] || repo read-tree "$wanted" || abort
  { edited_files; overwritten_files; } | awk '!seen[$0]++' | set_aside || abort
  drop_submodules "$wanted" || abort
  repo diff-tree -r --ignore-submodules -z --name-only "$base" "$wanted" | write_journal "$wanted" || exit 2
  with_origin checkout --quiet $force --detach "$wanted" || exit 2
  find_untracked
  note=$note${untracked:+; deleted $untracked}
  [ "$SYNC_CLEAN" = false ] || repo clean --quiet -fd || exit 2
  flush && rm -- "$journal" && flush || exit 2
}

# Print the commit and the path of each submodule in commit $1.
submodules_of() {
  [ "$SYNC_SUBMODULES" != false ] && repo cat-file -e "$1:.gitmodules" 2>/dev/null || return 0
  repo ls-tree -r -z "$1" | tr '\n\0' '?\n' | sed -n 's/^160000 commit //p'
}
setting() { repo config --blob "$wanted:.gitmodules" "$@"; }
# Set $url for the submodule at $path. Fails if the repository does not want it fetched.
find_url() {
  key=$(setting --name-only --get-regexp '^submodule\..*\.path$' | while read -r key; do
    [ "$(setting "$key")" != "$path" ] || { printf %s "${key%.path}"; break; }
  done)
  [ -n "$key" ] && [ "$(setting "$key.update")" != none ] && url=$(setting "$key.url") || return
  case $url in ./* | ../*) ;; *) return 0 ;; esac
  base=${SYNC_REPO%/}/
  while :; do
    case $url in
      ../*) base=${base%/}; base=${base%"${base##*[/:]}"} ;;
      ./*) ;;
      *) url=$base$url; return ;;
    esac
    url=${url#*/}
  done
}
is_real_folder() { [ "$(cd -P -- "$SYNC_DEST/$path" 2>/dev/null && pwd)" = "$(cd -P -- "$SYNC_DEST" && pwd)/$path" ]; }

# Each submodule is a checkout of its own, so it gets the same journal and repairs.
visit_submodules() {
  submodules_of "$wanted" | while read -r commit path; do
    find_url || continue
    folder=$SYNC_DEST/$path
    if [ -e "$folder" ] && { ! is_real_folder || { [ ! -e "$folder/.git" ] && [ -n "$(ls -A -- "$folder")" ]; }; }; then
      warn submodule_missing "the submodule $folder is not fetched, because other files are there: remove them, or set submodules: false"
      continue
    fi
    # As in "git submodule", a URL that a repository names may not use every protocol.
    export GIT_PROTOCOL_FROM_USER=0
    if [ ! -e "$folder/.git" ] && ! git ls-remote -- "$url" HEAD >/dev/null 2>&1 </dev/null; then
      warn submodule_missing "the submodule $folder is empty, because its repository cannot be read: check its URL and access, or set submodules: false"
      continue
    fi
    (SYNC_REPO=$url SYNC_DEST=$folder wanted=$commit; visit "$1") </dev/null
    case $? in
      0) ;;
      1) exit 1 ;;
      *) fail "cannot sync the submodule $folder: check its URL, access and local changes, or set submodules: false" ;;
    esac
  done
}

# Remove the tracked files of the submodules that commit $1 lacks, which Git would leave behind.
# Their Git data is kept: it may hold local commits.
drop_submodules() {
  submodules_of HEAD | while read -r _ path; do
    ! submodules_of "$1" | cut -f2- | grep -qxF -- "$path" || continue
    is_real_folder && [ -e "$SYNC_DEST/$path/.git" ] || continue
    (
      SYNC_DEST=$SYNC_DEST/$path
      empty=$(repo hash-object -t tree /dev/null)
      drop_submodules "$empty" || exit
      edited_files | set_aside || exit
      if [ -n "$force" ]; then repo read-tree --reset -u "$empty"
      else repo update-index -q --refresh >/dev/null; repo read-tree -m -u HEAD "$empty"
      fi && mv -- "$SYNC_DEST/.git" "$(mktemp -d -- "$git_dir/removed.XXXXXX")"
    ) || exit 2
  done
}

has_lfs_pointers() {
  repo ls-files -z -- ':(attr:filter=lfs)' | (cd -- "$SYNC_DEST" && xargs -0 sh -c '
    for file; do head -c 40 "./$file" 2>/dev/null; echo; done' sh) | grep -a '^version https://git-lfs' >/dev/null
}
has_git_lfs() { git lfs version >/dev/null 2>&1; }
wants_all_lfs_files() { [ -z "$GIT_LFS_SKIP_SMUDGE" ] && ! repo lfs env | grep -E '^Fetch(In|Ex)clude=' >/dev/null; }
# Get the Git LFS files of the wanted commit before the switch, so that no pointer replaces a file.
fetch_lfs_files() {
  repo grep -q filter=lfs "$wanted" -- '*.gitattributes' &&
    repo grep -qI --all-match -e '^version https://git-lfs' -e '^oid sha256:' "$wanted" || return 0
  if ! has_git_lfs; then
    refuse lfs_pointer "$SYNC_DEST would get placeholders instead of its Git LFS files: install the package git-lfs first"
  # Git LFS reads the server's address from the checkout, so a new address works only after the switch.
  elif wants_all_lfs_files && repo diff-tree --quiet "$base" "$wanted" -- .lfsconfig; then
    with_origin lfs fetch origin "$wanted" >&2 || { echo "$lfs_failed" >&2; return 2; }
  fi
}
visit_lfs() {
  has_lfs_pointers || return 0
  if ! has_git_lfs; then
    warn lfs_pointer "$SYNC_DEST has placeholders instead of its Git LFS files: install the package git-lfs first"
  elif wants_all_lfs_files; then
    [ "$1" = apply ] || differs "its Git LFS files would be fetched"
    repo lfs install --local --skip-repo >&2 && with_origin lfs pull >&2 && flush && ! has_lfs_pointers ||
      fail "$lfs_failed"
  fi
}

# Check or apply, as $1 says, one checkout and all below it.
visit() {
  git_dir=$SYNC_DEST/.git
  if [ -e "$git_dir" ]; then
    case $(repo rev-parse 2>&1) in
      *safe.directory*) fail "$SYNC_DEST belongs to another account: run the task as its owner" ;;
    esac
    [ -d "$git_dir" ] || git_dir=$(repo rev-parse --absolute-git-dir) || exit 2
  fi
  journal=$git_dir/preflight-journal note= backup=
  lfs_failed="cannot fetch the Git LFS files of $SYNC_DEST: check that the server has them"
  "$1"
  visit_lfs "$1"
  visit_submodules "$1" || exit
}

resolve_ref
visit "$1"
echo "$SYNC_DEST: is at commit $wanted$note"
