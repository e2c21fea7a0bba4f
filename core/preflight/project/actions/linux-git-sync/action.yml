name: preflight/linux-git-sync
description: Clones a Git repository, and keeps it at a branch, a tag or a commit.

inputs:
  repo: {type: string, required: true, description: the URL of the repository}
  dest: {type: path, required: true, description: the directory of the checkout}
  ref: {type: string, default: "", description: "a branch, tag or commit; defaults to the repository's default branch"}
  reset: {type: bool, default: true, description: discard local changes to tracked files}
  clean: {type: bool, default: false, description: "remove untracked files, except those in .gitignore"}

tasks:
  - name: Sync {{ dest }}
    shell:
      cmd: sh
      env:
        GIT_OPTIONAL_LOCKS: "0"
        GIT_TERMINAL_PROMPT: "0"
        SYNC_REPO: "{{ repo }}"
        SYNC_DEST: "{{ dest }}"
        SYNC_REF: "{{ ref }}"
        SYNC_RESET: "{{ reset }}"
        SYNC_CLEAN: "{{ clean }}"
      # The same script checks and applies; its argument selects which.
      unless:
        - sh
        - -c
        - &script |
          cd -- / || exit 2
          git_dir=$SYNC_DEST/.git

          fail() { echo "$1" >&2; exit 2; }
          flush() { sync -f -- "$SYNC_DEST" 2>/dev/null || sync; }
          # The ceiling stops Git from using an enclosing repository when this one is damaged.
          repo() (
            cd -P -- "$SYNC_DEST" &&
              GIT_CEILING_DIRECTORIES=${PWD%/*}/ exec git -c core.fsync=all "$@" 9<&-
          )
          head_commit() { repo rev-parse --verify --quiet 'HEAD^{commit}' 2>/dev/null; }

          # Set $wanted to the commit that the branch, tag or commit ID refers to.
          resolve_ref() {
            ref=$SYNC_REF
            if printf '%s\n' "$ref" | grep -qxE '[0-9a-f]{40}'; then wanted=$ref; return; fi
            if [ -n "$ref" ]; then set -- "refs/heads/$ref" "refs/tags/$ref^{}" "refs/tags/$ref"; else set -- HEAD; fi
            refs=$(git ls-remote -- "$SYNC_REPO" "$@") || exit 2
            for name in "$@"; do
              wanted=$(printf '%s\n' "$refs" | awk -F '\t' -v name="$name" '$2 == name { print $1 }')
              [ -z "$wanted" ] || return 0
            done
            fail "$SYNC_REPO has no branch or tag named ${ref:-HEAD}"
          }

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
            [ ! -e "$journal" ] || differs "an interrupted sync would be completed"
            changed=$(repo status --porcelain --untracked-files=no) || differs "the repository is damaged"
            head=$(head_commit)
            [ "$SYNC_RESET" != false ] || changed=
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
            journal_paths | repo checkout-index --quiet --force -z --stdin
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

          # Fail before any file was touched: there is nothing to replay.
          abort() { rm -f -- "$journal"; exit 2; }
          apply() {
            mkdir -p -- "$SYNC_DEST" || exit 2
            if command -v flock >/dev/null; then exec 9<"$SYNC_DEST" && flock 9; fi
            prepare
            head=$(head_commit)
            write_journal "$head" </dev/null || exit 2
            fetch "$wanted" && repo cat-file -e "$wanted^{commit}" || abort
            base=${head:-$(repo hash-object -t tree /dev/null)}
            force=--force
            if [ "$SYNC_RESET" = false ]; then
              force=
              repo update-index -q --refresh >/dev/null
              repo read-tree --dry-run -m -u "$base" "$wanted" || abort
            fi
            repo diff-tree -r -z --name-only "$base" "$wanted" | write_journal "$wanted" || exit 2
            repo checkout --quiet $force --detach "$wanted" || exit 2
            find_untracked
            note=$note${untracked:+; deleted $untracked}
            [ "$SYNC_CLEAN" = false ] || repo clean --quiet -fd || exit 2
            flush && rm -- "$journal" && flush || exit 2
          }

          resolve_ref
          if [ -e "$git_dir" ]; then
            case $(repo rev-parse 2>&1) in
              *safe.directory*) fail "$SYNC_DEST belongs to another account: run the task as its owner" ;;
            esac
            [ -d "$git_dir" ] || git_dir=$(repo rev-parse --absolute-git-dir) || exit 2
          fi
          journal=$git_dir/preflight-journal note=
          "$1"
          echo "$SYNC_DEST: is at commit $wanted$note"
        - sh
        - check
      args: [-c, *script, sh, apply]
