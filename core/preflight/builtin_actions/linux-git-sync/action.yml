name: preflight/linux-git-sync
description: Clones a Git repository, and keeps it at a branch, a tag or a commit.

inputs:
  repo: {type: string, required: true, description: the URL of the repository}
  dest: {type: path, required: true, description: the directory of the checkout}
  ref: {type: string, default: "", description: "a branch, tag or commit; defaults to the repository's default branch"}
  reset: {type: bool, default: true, description: discard local changes to tracked files}
  clean: {type: bool, default: false, description: "remove untracked files, except those in .gitignore"}
  submodules: {type: bool, default: true, description: also fetch submodules}

tasks:
  # The script repairs what a cancel or a power cut has left:
  # - With reset: false, the next apply rewrites only the files that the interrupted run was
  #   changing.
  # - Damaged Git data is moved to .git/damaged.* and fetched again. If the damage did not come from
  #   an interrupted run, the repair needs reset: true, because local changes can no longer be told
  #   from the damage.
  - name: Sync {{ dest }}
    shell:
      cmd: sh
      env:
        GIT_OPTIONAL_LOCKS: "0"
        GIT_TERMINAL_PROMPT: "0"
        PREFLIGHT_GUARDS: lfs_pointer local_changes_discarded
        SYNC_REPO: "{{ repo }}"
        SYNC_DEST: "{{ dest }}"
        SYNC_REF: "{{ ref }}"
        SYNC_RESET: "{{ reset }}"
        SYNC_CLEAN: "{{ clean }}"
        SYNC_SUBMODULES: "{{ submodules }}"
      unless: [sh, -c, &script {_inline: steps/checkout.sh}, sh, check]
      args: [-c, *script, sh, apply]
