name: preflight/git-sync
description: Clones a Git repository, and keeps it at a branch, a tag or a commit.

inputs:
  repo: {type: string, required: true, description: the URL of the repository}
  dest: {type: path, required: true, description: "the directory of the working copy"}
  ref: {type: string, default: "", description: "a branch, tag or commit; by default, the remote's default branch"}
  remote: {type: string, default: origin, description: the name of the remote}
  local_branch: {type: string, default: "", description: "the name of the local branch; by default, the same as ref"}
  detach: {type: bool, default: false, description: "check out a detached HEAD"}
  fetch: {type: bool, default: true, description: fetch new commits}
  prune: {type: bool, default: true, description: "delete remote-tracking branches that no longer exist"}
  fetch_tags: {type: bool, default: true, description: fetch tags}
  reset: {type: bool, default: true, description: "discard changes to tracked files"}
  clean: {type: bool, default: false, description: "remove untracked files"}
  clean_ignored: {type: bool, default: false, description: "with clean, also remove ignored files"}
  submodules: {type: bool, description: "also fetch submodules; if unset, missing submodules cause a warning"}
  lfs: {type: bool, description: "also fetch Git LFS files; if unset, the task fails if it would leave only their pointers"}
  depth: {type: int, default: 0, description: "the number of commits to fetch; 0 for all"}
  git_path: {type: string, default: git, description: "the Git executable"}
  create_parent: {type: bool, default: true, description: "create the parent directory of dest"}
  set_remote_url: {type: bool, default: true, description: "update the remote's URL in an existing clone if it differs from repo"}
  safe_directory: {type: bool, default: true, description: "let Git use a directory that another account owns"}
  http_username: {type: string, default: x-access-token, description: "the user name for HTTPS"}
  http_password: {type: string, default: "", description: a password or a token for HTTPS}
  ssh_private_key: {type: string, default: "", description: "the contents of the private key"}
  ssh_known_hosts: {type: string, default: "", description: lines for known_hosts}
  ssh_strict_host_key_checking: {type: bool, default: true, description: "reject unknown SSH hosts"}

tasks:
  - name: Sync {{ dest }}
    powershell:
      env:
        PREFLIGHT_GUARDS: lfs_pointer local_changes_discarded
        SYNC_REPO: "{{ repo }}"
        SYNC_DEST: "{{ dest }}"
        SYNC_REF: "{{ ref }}"
        SYNC_REMOTE: "{{ remote }}"
        SYNC_BRANCH: "{{ local_branch }}"
        SYNC_DETACH: "{{ detach }}"
        SYNC_FETCH: "{{ fetch }}"
        SYNC_PRUNE: "{{ prune }}"
        SYNC_TAGS: "{{ fetch_tags }}"
        SYNC_RESET: "{{ reset }}"
        SYNC_CLEAN: "{{ clean }}"
        SYNC_IGNORED: "{{ clean_ignored }}"
        SYNC_SUBMODULES: "{{ '' if submodules is none else submodules }}"
        SYNC_LFS: "{{ '' if lfs is none else lfs }}"
        SYNC_DEPTH: "{{ depth }}"
        SYNC_GIT: "{{ git_path }}"
        SYNC_PARENT: "{{ create_parent }}"
        SYNC_URL: "{{ set_remote_url }}"
        SYNC_SAFE: "{{ safe_directory }}"
        SYNC_USER: "{{ http_username }}"
        SYNC_PASSWORD: "{{ http_password }}"
        SYNC_KEY: "{{ ssh_private_key }}"
        SYNC_HOSTS: "{{ ssh_known_hosts }}"
        SYNC_STRICT: "{{ ssh_strict_host_key_checking }}"
      args: [sync]
      file: sync.ps1
      check_file: sync.ps1
