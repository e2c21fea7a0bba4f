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
        SYNC_SUBMODULES: "{{ submodules }}"
      unless: [sh, -c, &script {_inline: steps/checkout.sh}, sh, check]
      args: [-c, *script, sh, apply]
