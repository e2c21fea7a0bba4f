"""Every warning, with its name, its default level, its meaning and its fix."""

from __future__ import annotations

from collections.abc import Iterable

from preflight.warnings.names import Declared, Default, NamedWarning, Topic, WarningName


class Warn(WarningName):
    """All warnings, in alphabetical order within each topic.

    A member's docstring is its entry in docs/reference/warnings.md, which ``preflight help`` shows.
    It is Markdown with links relative to that page: the meaning, one paragraph that begins with
    ``**Fix:**``, and any special cases. A run never loads these docstrings, because Python discards
    them when it compiles the file. After an edit, regenerate the page as CONTRIBUTING.md describes.

    A released name that is deleted moves to ``RETIRED``, or to ``MERGED``.
    """

    ANSIBLE_SETTING_LOST = Declared("ansible_setting_lost", Default.ERROR, Topic.PROJECT)
    """An Ansible variable that sets root privileges, the address, the port or the user of a host
    has no effect, such as `ansible_become=true` or `Ansible_User`.

    **Fix:** Write the setting that the message shows. For `ansible_become`, set `become: true` or
    `become: false` in the playbook.

    preflight only warns about other settings, such as `ansible_timeout` or `ForwardAgent` in the
    arguments for `ssh`, and about a variable whose host has the corresponding field.

    `-e` and `--secret-var` never change how preflight logs in. If you pass a different
    `ansible_host` or `ansible_port` with these flags, preflight refuses to run. Set a login
    password [in
    `preflight-vars`](../start/ansible.md#handle-passwords-and-ansible-vault-during-the-migration).
    For the sudo password, pass `--secret-var become_password`.
    """

    ANSIBLE_VAULT = Declared("ansible_vault", Default.ERROR, Topic.PROJECT)
    """A whole file of variables is encrypted with Ansible Vault, so tasks would use default values
    in place of the encrypted values. This applies only if a template or a condition of the run may
    read a variable from the file. The plugin `ansible` leaves the decryption to Ansible.

    **Fix:** [Override the
    values](../start/ansible.md#handle-passwords-and-ansible-vault-during-the-migration), and then
    write `warnings: {ansible_vault: ignore}` in `preflight.yml`.

    For a single encrypted value, as in `password: !vault |`, preflight only warns, until every
    machine has an override.
    """

    CONTROLLER_NOT_NAMED = Declared("controller_not_named", Default.ERROR, Topic.PROJECT)
    """The project has no inventory, so the playbook would change your own computer, but its
    `targets:` or `become` suggests that it is meant for other machines. `check` without `--save`
    only warns.

    **Fix:** List your machines in `preflight.yml`. To set up your own computer, pass
    `-t localhost`, or write `targets: localhost`.
    """

    DUPLICATE_ADDRESS = Declared("duplicate_address", Default.ERROR, Topic.PROJECT)
    """Two selected hosts have the same address, port, login and jump hosts, for example
    `address: 192.0.2.10`. `check` without `--save` only warns.

    **Fix:** Correct the address, or remove one of the hosts.
    """

    HOST_NAMED_LIKE_GROUP = Declared("host_named_like_group", Default.ERROR, Topic.PROJECT)
    """A host and a group have the same name, such as `lobby`, so `-t lobby` would select the whole
    group.

    **Fix:** Rename the host or the group, or select the host with `-t host:lobby`.
    """

    MISREAD_VALUE = Declared("misread_value", Default.ERROR, Topic.PROJECT)
    """A task gets a wrong result from a value that does not mean what it appears to mean:

    - In `colour: #ff0000`, the `#` starts a YAML comment, so the value is empty, and the task
      prints it.
    - In a spreadsheet's column of yes and no, `nein` (German for "no") stays a string, which
      `when: sound` treats as true.
    - In `is version(1.10, '>=')`, the number loses its zero, so the test compares with 1.1.

    **Fix:** Put the value in straight quotes. In a spreadsheet, write `true` and `false`.

    Curly quotes around a value become part of the value, and only cause a warning. To keep them
    without a warning, add straight quotes around them.
    """

    TEMPLATE_NOT_RENDERED = Declared("template_not_rendered", Default.ERROR, Topic.PROJECT)
    """preflight would use a template without rendering it. A host's fields, such as `username`,
    are never rendered. In a role, `file` with `src: templates/motd.j2` would copy the template as
    it is.

    **Fix:** In a host's field, write the literal value. In the task, write `content_template`
    instead of `src`.

    If the file's name does not end in `.j2` and the file reads none of your variables, you get only
    a warning. preflight also warns about `{target.name}`, which needs two pairs of braces, and
    about a template in the `settings`, which are never rendered.
    """

    VARS_FILE_IGNORED = Declared("vars_file_ignored", Default.ERROR, Topic.PROJECT)
    """preflight does not read a file in `group_vars` or `host_vars`, so a host loses the file's
    values. The file may have the wrong extension or letter case, such as `lobby.txt` or
    `Lobby.yml`, or there may be two files for the same group, such as `lobby.yaml` and `lobby.yml`.

    **Fix:** Rename the file, or merge the two files. If preflight does not read the folder at all,
    set `vars_dir` to the folder's parent.

    A [typo](#unused_override) in the name, such as `lobyy.yml`, is an error if `lobby` is selected
    and has no file.

    You also get this error if an action's `defaults/main.yml` or `vars/main.yml` is not a valid map
    of variables. Correct or rename that file.
    """

    ACTION_FILE_HIDDEN = Declared("action_file_hidden", Default.ERROR, Topic.PLAYBOOKS)
    """A task of an action names a file such as `config.json`, which exists both in the action's
    `files/` or `templates/` and next to the playbook or the calling action, or in the project's
    folder. The two files differ, and the task would use the one from outside the action.

    **Fix:** Write `files/config.json` for the action's file, or `./config.json` for the other file.
    If you cannot edit the action, rename your file, or [ignore the warning](#ignore-a-warning) to
    use your file.
    """

    CONFLICTING_TASKS = Declared("conflicting_tasks", Default.WARN, Topic.PLAYBOOKS)
    """Two tasks or loop items set the same resource to different values, such as `mode: "0600"`
    and `mode: "0644"` for one file. Each run would change the file twice, so the playbook is not
    idempotent. preflight [cannot find every
    conflict](limits.md#conflicting-tasks-that-undo-each-other).

    **Fix:** Remove one of the tasks, or give the tasks conditions that exclude each other.
    """

    CONSTANT_CONDITION = Declared("constant_condition", Default.ERROR, Topic.PLAYBOOKS)
    """A condition has the same result on every machine. For example,
    `when: facts.os.family == 'Linux'` is never true, because the value is `linux`. `when: result`
    is always true, because it tests the whole result instead of a field. A variable whose value is
    the string `"free > 10"` is always true too, so `assert` fails if you pass it such a variable.

    **Fix:** Compare with a value that can occur, or test a field, as in `when: result.changed`.
    In `assert`, write the condition directly in the param `that`.
    """

    HIDDEN_VARIABLE = Declared("hidden_variable", Default.ERROR, Topic.PLAYBOOKS)
    """A task gets a different value from the one that you set:

    - No task reads your `-e volume=3`, and an action uses the default of its input `volume`
      instead.
    - Two imported playbooks set and read the same variable, so both would get the later value.

    **Fix:** Pass the value to the action under `with`, or rename one of the variables.

    These cases only cause a warning:

    - An input's default hides any other variable of the same name.
    - A spreadsheet's column or another variable of the inventory is not used, and its name is a
      [typo](#unused_override) of one that is, such as `Volume` or `volmue` for `volume`.
    - A playbook's `vars` hide a host's own value. Move such defaults to `preflight.yml`.
    """

    INVALID_PARAM = Declared("invalid_param", Default.WARN, Topic.PLAYBOOKS)
    """A variable gives a task an invalid value, such as `mode: rw`. The task has a `when`, so it
    may be skipped, but it will fail on every machine where it runs.

    **Fix:** Correct the variable. If the value means "not set", test for that value in the
    condition, as in `when: vars.mode != ''`.

    You also get this warning for a mistake in the template file of a loop item, if that item may be
    skipped or is allowed to fail, and for an invalid input that an action might never read.
    """

    LOST_BACKSLASHES = Declared("lost_backslashes", Default.ERROR, Topic.PLAYBOOKS)
    r"""In double quotes, YAML reads the `\t` of `"C:\temp"` as a tab.

    **Fix:** Put Windows paths in single quotes: `'C:\temp'`. If you do mean a tab, [ignore the
    warning](#ignore-a-warning).
    """

    MISSING_SOURCE = Declared("missing_source", Default.WARN, Topic.PLAYBOOKS)
    """A source file, such as `src: films/day.mp4`, is missing on the controller. This is only a
    warning if the file is an installer, which may never be needed, or if Git ignores the source of
    a task with a condition, such as a kiosk's `site_folder: dist`, which CI may build later. The
    task fails on any machine that does need the file.

    **Fix:** Add the file, or correct its name.

    Any other missing source fails `validate`, if the task has no condition or your variables make
    its condition true for all machines. If the condition depends on a fact or a registered result,
    only `check` can detect the missing file.
    """

    PARAMS_NOT_VALIDATED = Declared("params_not_validated", Default.WARN, Topic.PLAYBOOKS)
    """`validate` cannot check the params of a plugin that has never started on this controller, as
    in a fresh CI job.

    **Fix:** Run `preflight plugin list`, which starts the plugins.
    """

    UNDEFINED_NAME = Declared("undefined_name", Default.ERROR, Topic.PLAYBOOKS)
    """A fallback or a condition hides a fact or a result's field that cannot exist. For example,
    `facts.hostnme | default(1)` always gives 1. The same applies to a group that is not in the
    inventory, as in `'lobbby' in target.groups`.

    **Fix:** Correct the name, define the variable, or add the group, even if it is empty.

    Any other undefined name only causes a warning, such as a variable that some machines do not
    have, or Ansible's `ansible_env`. A task that needs the value fails when it runs. `validate`
    examines a task with a `when` only if it can tell from your variables that the condition is
    true. If you set a variable only with `-e`, pass the same `-e` to `validate`.
    """

    UNUSED_OVERRIDE = Declared("unused_override", Default.ERROR, Topic.PLAYBOOKS)
    """You passed a variable that no task reads, and its name is a typo of one that a task does
    read, for example `-e volme=3` or `-e player.volme=3`.

    **Fix:** Correct the name.

    A *typo* differs from a name only in letter case or separators, or by one added, dropped,
    changed or swapped letter in a word of five or more letters.

    Unlike in Ansible, each `-e` sets one variable. preflight refuses `-e "port=9090 workers=4"`, so
    write `-e port=9090 -e workers=4`. `-e` also refuses JSON. Write a list as
    `-e 'urls={{ ["a", "b"] }}'`.
    """

    VALUE_IS_TEXT = Declared("value_is_text", Default.ERROR, Topic.PLAYBOOKS)
    """A template treats a string as a number or a list. For example, `zoom: 1.50` is read as a
    string, so `zoom * 2` would give `1.501.50`. With `flags: --kiosk`, a `for` loop or a list
    filter such as `join` would get single letters.

    **Fix:** Write `zoom | float * 2`, or `flags: [--kiosk]`.

    These cases only cause a warning:

    - `*` repeats a value that you wrote in quotes, such as `pad: "0"`, or the template tests the
      value first, as in `flags is string`.
    - In a role's template, `{% if flag %}` treats your string `no`, `off` or `false` as true. Write
      `false` without quotes, or test `flag | bool`. preflight may miss an `{% if %}` that only some
      machines use.
    """

    HOST_KEY_NOT_SAVED = Declared("host_key_not_saved", Default.WARN, Topic.SECRETS)
    """A machine's SSH host key is new, and preflight can save it neither in `known_hosts` nor in
    the project's `.preflight/state/`. The next run then cannot detect whether a different machine
    answers at that address.

    **Fix:** Make one of these places writable.
    """

    HOST_NOT_VERIFIED = Declared("host_not_verified", Default.WARN, Topic.SECRETS)
    """A host has `host_key_policy: insecure`, so any machine at its address gets your login and
    your secrets.

    **Fix:** Remove that setting, and trust the [host key](ssh.md) or the [certificate](windows.md)
    instead.
    """

    PLAINTEXT_PASSWORD = Declared("plaintext_password", Default.WARN, Topic.SECRETS)
    """A value such as `password: hunter2` or `-e token=abc` looks like a secret, but is not
    encrypted. The value would be readable in Git, a run's record or a review. A password hash is
    not reported.

    **Fix:** Use a [secret](secrets.md) in files, and `--secret-var` on the command line. If Ansible
    still reads the file, [override the
    variable](../start/ansible.md#handle-passwords-and-ansible-vault-during-the-migration) instead.

    `stage` refuses to write such a value into a bundle, also through a variable, unless you pass
    `--allow-plaintext-secrets-in-bundle` or set a level for this warning.
    """

    READABLE_SECRET = Declared("readable_secret", Default.GUARD, Topic.SECRETS)
    """A task without a `mode` would write a secret to a file that every account can read, so it
    fails before the write.

    **Fix:** [Set the file's
    permissions](secrets.md#set-the-permissions-of-a-file-that-contains-a-secret), as in
    `mode: "0600"`.

    `validate` and `stage` cannot see the machine's permissions, so they only warn. The exception is
    a secret that a built-in action would expose, such as a token in a kiosk's `url`.
    """

    SECRET_AS_TEXT = Declared("secret_as_text", Default.ERROR, Topic.SECRETS)
    """`secret:NAME` works only as a whole value, and never in a template file. For example,
    `content: password=secret:db` would be written literally.

    **Fix:** Write `password={{ secret('db') }}`.
    """

    SECRET_UNREADABLE = Declared("secret_unreadable", Default.WARN, Topic.SECRETS)
    """preflight cannot read a secret or your key, but the run can start anyway. For example, sudo
    then gets no `become_password`, or the secret is not masked.

    **Fix:** Restore your key, or ask a colleague to add your key to the project.
    """

    UNQUOTED_SECRET = Declared("unquoted_secret", Default.GUARD, Topic.SECRETS)
    """A template inserts a secret into a `script` or `check_script`, and the shell would change
    it, for example at a space, `$` or `&`. The task fails before the script starts.

    **Fix:** Pass the secret with `env: {NAME: secret:db}`, and read it as `"$NAME"`, or as
    `$env:NAME` in PowerShell.

    The filter `quote` works too, but the task fails if you put quotation marks around its result.
    preflight judges only the secret's current value and the script's own shell. It does not examine
    scripts in `args` or in files, or what a second shell does, as in `ssh HOST 'COMMAND'`.
    """

    WRONG_RECIPIENTS = Declared("wrong_recipients", Default.WARN, Topic.SECRETS)
    """A key under `recipients` is invalid, or a secret is encrypted for different keys from those
    in the list, as can happen after a merge.

    **Fix:** Correct the list, and run `secret rekey`.

    Commit the file `NAME.age.recipients`, which records the secret's hash and the keys for which it
    is encrypted. If that file is missing or outdated, preflight can compare only the number of
    keys.
    """

    BROKEN_TARGET_ABSENT = Declared("broken_target_absent", Default.GUARD, Topic.RUNS)
    """A [halt is open](../guides/waves.md#open-halts-which-machines-an-apply-changes-after-a-halt)
    at a machine that is now offline or not selected. That machine cannot test your fix first, so
    the other machines wait.

    **Fix:** Switch the machine on, select it, or exclude it for one rollout with `-t '!NAME'`.
    """

    BUNDLE_INCOMPLETE = Declared("bundle_incomplete", Default.WARN, Topic.RUNS)
    """Something that a machine needs to apply a bundle may be missing:

    - The name of a file depends on facts, as in `src: "videos/{{ facts.hostname }}"`, or a template
      reads a value through `groups` or `hostvars` that the inventory does not have.
    - A plugin may not start on the machine, or rejects the params of a task that may not run. For
      example, the plugin has `import requests` without declaring that package, or it is built for
      another platform, so that `stage` could not test it.
    - The `preflight.pyz` next to the bundles is from an older release, or runs on only one of their
      platforms. Stage each platform separately, with `-t` and its own `--bundle-output-dir`.

    **Fix:** Add what the message reports, stage again, and try the bundle on one machine first.
    Build file names from inventory variables instead of facts.
    """

    CHANGES_NOT_KEPT = Declared("changes_not_kept", Default.ERROR, Topic.RUNS)
    """The next boot would undo a task's change, because the machine uses an [overlay file
    system](posix-targets.md#targets-with-a-read-only-overlay-file-system) or the [Unified Write
    Filter](windows-modules.md#keep-changes-on-a-pc-with-the-unified-write-filter-uwf).

    **Fix:** Turn off the overlay or the filter, and restart the machine before you apply.

    A task whose change would be lost, such as `file`, fails. Other tasks run, and you get one
    warning for the machine.
    """

    CHECKOUT_OUTDATED = Declared("checkout_outdated", Default.GUARD, Topic.RUNS)
    """You are running `retry`, but a colleague has changed the machine from another checkout since
    the original run. preflight does not change the machine, and fails only if the machine needed a
    change. A retry is not refused if Git shows that your checkout has the colleague's commit.

    **Fix:** Update your checkout, and use `apply`.
    """

    CLUSTER_UNENCRYPTED = Declared("cluster_unencrypted", Default.ERROR, Topic.RUNS)
    """With `--cluster`, a password or a secret would travel over `tcp://` to another computer, so
    the run does not start.

    **Fix:** Give the cluster [`tls://` addresses](../internals/many-targets.md#a-cluster). If a VPN
    already encrypts that network, pass `--ignore-warning cluster_unencrypted`.

    A secret whose name is known only during the run fails its task instead. preflight does not ask
    you to type a password for such a worker's targets.
    """

    CLUSTER_WORKER_MISSING = Declared("cluster_worker_missing", Default.WARN, Topic.RUNS)
    """With `--cluster`, a worker cannot be used, or a site has no worker. Other workers take over
    the affected machines, possibly over a slow connection.

    **Fix:** Start a worker at that site, or correct the variable `site`.
    """

    CUSTOM_FACT_FAILED = Declared("custom_fact_failed", Default.ERROR, Topic.RUNS)
    """The command of a [custom fact](facts.md#define-custom-facts) timed out or printed an error
    and failed, so a fact such as `facts.own.room` is null on that machine. You get only a warning
    if the task tests the fact in `when`, or has a fallback for null, as in `default('Hall', true)`.

    **Fix:** Correct the command. If the command is expected to fail on that machine, append
    `2>/dev/null` to it.
    """

    EARLIER_RESULT_DIFFERS = Declared("earlier_result_differs", Default.WARN, Topic.RUNS)
    """An earlier run left a task unfinished, and that task reads a registered result such as
    `films.results`. The task now gets the result from the current run, which may be different.

    **Fix:** Check on the machine that no work is left undone.
    """

    EMPTY_TAGS = Declared("empty_tags", Default.ERROR, Topic.RUNS)
    """`--tags ""` would select every task. `apply`, `stage` and `check --save` refuse, and other
    commands only warn. An empty `--skip-tags` is valid.

    **Fix:** In a script whose variable may be unset, write `--tags "${TAGS:-all}"`.
    """

    FETCH_INCOMPLETE = Declared("fetch_incomplete", Default.WARN, Topic.RUNS)
    """`preflight fetch` skipped a sparse file such as `/var/log/lastlog`, or copied only the start
    of a file that keeps growing.

    **Fix:** To fetch a sparse file, give its own path. To fetch all of a growing file, stop the
    program that writes it.
    """

    NEWER_COMMIT = Declared("newer_commit", Default.GUARD, Topic.RUNS)
    """The machine has a Git commit that is missing from your checkout, or a colleague's
    uncommitted edits, and an apply could undo that work. In a project without Git, a bundle is
    refused if the machine has a bundle that was staged later.

    **Fix:** Pull or merge that work, which your colleague may have to push first. To [roll back on
    purpose](../guides/go-back.md#apply-an-older-commit), add `--ignore-warning newer_commit`. See
    also [which commits
    count](runs.md#avoid-overwriting-a-colleagues-changes-from-an-older-checkout).
    """

    OLD_REVIEW = Declared("old_review", Default.WARN, Topic.RUNS)
    """The file in `apply --reviewed FILE` was saved by an older release, which recorded fewer
    details about each task. preflight cannot detect a change to the missing details.

    **Fix:** Run `check --save` again.
    """

    ON_CHANGE_NOT_RUN = Declared("on_change_not_run", Default.WARN, Topic.RUNS)
    """A handler (a task with `on_change`), such as a restart, has been triggered but will not run.
    There are two causes:

    - `--skip-tags` holds the handler back, or `--tags` selects no task that can trigger it.
    - You removed the handler, or renamed its playbook or the machine.

    **Fix:** Apply again without these flags, or under the old name. Do a removed handler's work
    manually.
    """

    OTHER_MACHINE = Declared("other_machine", Default.GUARD, Topic.RUNS)
    """The machine at this host's address was last changed as another host of the inventory.
    Usually two clones have swapped their IP addresses. preflight does not change the machine, and
    fails only if the machine needed a change.

    **Fix:** Correct the addresses in the inventory. Apply to [a new
    clone](../guides/add-a-machine.md#clone-or-rename-a-machine) while its original is online. If
    you have moved the machine to another role, or it has two hosts, such as a LAN name and a VPN
    name, apply once with `--ignore-warning other_machine`.

    Before it refuses, preflight logs in to the other host, without asking for a password. To tell
    the two apart, even a `check` may briefly put a mark into this machine's identity file.
    """

    OWNER_NOT_KEPT = Declared("owner_not_kept", Default.GUARD, Topic.RUNS)
    """A task without root privileges would replace a file whose owner or group it cannot keep, and
    another account would lose access. preflight leaves the file as it is.

    **Fix:** To keep the owner and the group, set `become: true`. If the group's members no longer
    need the file, set the `group` that the new file should have.

    If nobody loses access, for example in a folder that a group shares, the file is replaced with a
    warning. See [the exact rule](limits.md#the-mode-group-and-acl-of-a-replaced-file).
    """

    RETRY_DIFFERS = Declared("retry_differs", Default.WARN, Topic.RUNS)
    """You edited the playbook before running `retry`. A task that you renamed counts as a new task
    and runs again, and machines that had already passed their wave do not get your edit.

    **Fix:** Use `apply` instead, with the same waves.
    """

    REVIEW_ALREADY_APPLIED = Declared("review_already_applied", Default.GUARD, Topic.RUNS)
    """The review has a `shell` or `powershell` command for this machine, and a run from this copy
    of the project has already applied the review there, or is applying it. preflight does not
    change that machine, and applies the review to the others.

    **Fix:** To finish a failed run, use `retry`. To repeat the commands, run `check --save` again.

    If the earlier run failed halfway on the machine, preflight only warns, and the commands may run
    again.
    """

    ROLLOUT_STOPPED = Declared("rollout_stopped", Default.GUARD, Topic.RUNS)
    """A [halt is open](../guides/waves.md#open-halts-which-machines-an-apply-changes-after-a-halt),
    and an apply without waves would change another machine than the one at which the rollout
    stopped. preflight does not touch that machine, and exits with 1. A dry run exits with 1 too.

    **Fix:** Correct or revert the change, and run the rollout command that preflight prints, such
    as `preflight apply site.yml --waves 1,rest`.

    A rollout also warns if it could not record its halt on a waiting machine. Run the rollout again
    once the machine answers.
    """

    RUN_OUTDATED = Declared("run_outdated", Default.GUARD, Topic.RUNS)
    """An apply waited for a machine or for its lock, but another apply of the playbook, or an
    edit of a file that it reads, [has made the waiting apply out of
    date](../guides/waves.md#machines-that-come-online-late). preflight does not change the machine,
    and fails only if the machine needed a change.

    **Fix:** Run the command that the message shows, such as `preflight apply site.yml -t lobby`.
    """

    STATE_NOT_KEPT = Declared("state_not_kept", Default.WARN, Topic.RUNS)
    """preflight cannot write one of its own records, for example because the disk is full:

    - Without `.preflight/state`, a later run may not know about a pending restart.
    - An apply is missing from `preflight changes` until you [repair the
      list](runs.md#repair-the-change-list). This case never fails a run.
    - The file for `--trace-wire` is incomplete.
    - A machine cannot record which Git-ignored files you applied.

    **Fix:** Free some disk space, or correct the folder's permissions.
    """

    STDIN_NOT_READ = Declared("stdin_not_read", Default.ERROR, Topic.RUNS)
    """You piped data into `preflight exec` without
    [`--stdin`](../guides/one-off-commands.md#pipe-data-into-a-command). preflight refuses a pipe or
    a file if the command visibly reads its input, as `cat >FILE`, `tee`, a shell without a script,
    a database client without a statement or a file, and a program with the operand `-` or
    `/dev/stdin` do. On Linux, it also refuses waiting data that the calling program does not share.

    **Fix:** Pass `--stdin` to send the data to every machine, or add `</dev/null` if the data is
    not meant for them.

    If the data may be meant for another program, as in a `while read` loop or a shell function, you
    get only a warning.
    """

    TARGET_BUSY = Declared("target_busy", Default.WARN, Topic.RUNS)
    """Another run is working on one of your machines, and the two runs could undo each other's
    changes. An apply therefore [waits for another
    apply](runs.md#when-two-runs-use-the-same-machine). If you ignore this warning, an apply does
    not wait.

    **Fix:** Pass `--if-busy wait` to start after any other run, without a time limit.

    preflight sometimes cannot tell whether another run is active, for example on a full disk.
    preflight then warns and continues, even if you made this warning an error.
    """

    TARGET_LEFT_OUT = Declared("target_left_out", Default.WARN, Topic.RUNS)
    """A machine that you may expect in this run is not included:

    - `-t shop` selects a machine that is not among the playbook's `targets`.
    - A machine is [out of service](inventory.md#take-a-machine-out-of-service), or needs a
      connection that preflight does not support, such as `ansible_connection=docker`.
    - No machine of the first wave, such as `canary` in `--waves canary,rest`, is selected. One
      other machine goes first instead.
    - A retry skips a machine that was added after the original run.

    **Fix:** Correct the selection or the host that the message reports, or use `apply` instead of
    `retry`.
    """

    TASK_REMOVED = Declared("task_removed", Default.WARN, Topic.RUNS)
    """You removed a task that had run on this machine, and whatever the task created stays on the
    machine. Each `check` gives this warning. The next `apply` warns one last time, and then forgets
    the task.

    **Fix:** [Remove what the task
    created](../guides/go-back.md#what-a-git-revert-does-not-undo-on-the-machines), usually with
    `ensure: absent`.

    If you make this warning an error, `check` and `apply` stop before they contact any machine. To
    make preflight forget the task, apply once with `--ignore-warning task_removed`.
    """

    UNLISTED_DELETION = Declared("unlisted_deletion", Default.WARN, Topic.RUNS)
    """A task deletes a path that comes from the output of an earlier command, as in
    `path: "{{ found.stdout }}"`. A review cannot show which files would be deleted, so the reviewed
    apply will fail at that task.

    **Fix:** Start the path with a known folder, as in `/srv/videos/{{ item }}`, or delete with a
    script.
    """

    AMBIGUOUS_LINE = Declared("ambiguous_line", Default.ERROR, Topic.FILES)
    """`file_line` would change [the wrong
    section](modules/file_line.md#edit-one-section-of-an-ini-file-or-sshd_config) of a file. For
    example, with `after: interface wlan0`, the only matching line belongs to `interface eth0`. A
    task may also remove a heading and leave its settings.

    **Fix:** Set `after` to the section's heading, or narrow the pattern. To add a line and keep the
    matching line, use `block`. Remove a heading together with its settings.

    If the line is elsewhere, or [several lines
    match](modules/file_line.md#which-line-is-replaced-if-several-match), you get only a warning.
    `match: last` selects the last match.
    """

    ARCHIVE_ENCODING_GUESSED = Declared("archive_encoding_guessed", Default.WARN, Topic.FILES)
    """An archive contains a file name such as `Führung.mp4`, but does not specify the encoding of
    its names.

    **Fix:** If the names look wrong, [set
    `encoding`](modules/archive.md#fix-the-encoding-of-file-names-in-an-archive).
    """

    BLANK_PATH = Declared("blank_path", Default.GUARD, Topic.FILES)
    """A command would delete files recursively or with a wildcard, or change owners or modes
    recursively, at a path such as `/media/{{ room }}/*` in which [a variable is
    blank](templates.md#blank-variables-in-the-path-of-a-task-that-deletes).

    **Fix:** Give the variable a value, or skip the task with `when: room`.
    """

    BROKEN_LINK = Declared("broken_link", Default.GUARD, Topic.FILES)
    """A `symlink` task would replace a working link, or a file, with a link whose destination does
    not exist. You get only a warning if a later task, such as a command, may create the
    destination.

    **Fix:** Correct `to`, which is relative to the link's folder, or create the destination in an
    earlier task.
    """

    DOWNLOAD_IS_WEB_PAGE = Declared("download_is_web_page", Default.GUARD, Topic.FILES)
    """The server has sent a web page, such as a login form, instead of a file such as `player.zip`
    or a file with an executable `mode`. The task fails. If a page could have the name in `dest`,
    such as `header.inc`, the task keeps the page with a warning.

    **Fix:** Correct `url`, or send the login in `headers`.
    """

    EMPTY_DOWNLOAD = Declared("empty_download", Default.GUARD, Topic.FILES)
    """The server has sent an empty file for a `download` without a `checksum`. The task fails, and
    keeps the old file.

    **Fix:** Correct `url`. If the file is meant to be empty, set the `checksum` that the message
    shows.
    """

    FILE_HAS_MOVED = Declared("file_has_moved", Default.ERROR, Topic.FILES)
    """`file_line` would edit a file that contains only a notice that it has moved, such as
    `/boot/config.txt` on a Raspberry Pi. If the playbook edits the new file too, the task skips the
    notice.

    **Fix:** Edit the file that the message reports, such as `/boot/firmware/config.txt`.
    """

    FILES_STRIPPED = Declared("files_stripped", Default.WARN, Topic.FILES)
    """You have increased `strip_components` for an archive that is already unpacked. Files outside
    the archive's top-level folder, such as a README, are now left out, so the task deletes them
    from the machine.

    **Fix:** If you need those files, restore the previous value.
    """

    FOLDER_EMPTIED = Declared("folder_emptied", Default.GUARD, Topic.FILES)
    """A task with `delete: true` would delete all content from the folder on the machine, so it
    fails before it deletes anything. There are two causes:

    - The source contains only placeholders, such as `.gitkeep`, as it does in a fresh clone.
    - Git ignores the source's content with a rule such as `/films/*`, and the source contains only
      exceptions to the rule, such as a playlist. A rule for one file type, such as `*.mp4`, does
      not count.

    **Fix:** Add the files to the source. If the folder is often emptied on purpose, keep a
    placeholder in its source, and add `ignore_warnings: [folder_emptied]` to the task. A source
    without any file may be a disk that is not mounted, so only the flag
    `--ignore-warning folder_emptied` lets it empty the folder.

    A `sync` may empty the folder if the source still has its placeholder, and each file that would
    be deleted was applied by your checkout, or deleted by a commit. A kiosk's `media_folder` gets
    the error even then, because the screen would go blank. It also gets the error if only files
    such as notes or subtitles would remain.
    """

    FOLDER_NOT_SEARCHABLE = Declared("folder_not_searchable", Default.ERROR, Topic.FILES)
    """A `directory` task has a mode that is meant for files, such as `"0644"`, so only root could
    open the folder's files.

    **Fix:** Write a mode for folders, such as `"0755"`.
    """

    GROUP_WRITTEN_AS_TEXT = Declared("group_written_as_text", Default.ERROR, Topic.FILES)
    r"""`file_line` has `replace: "$1=2"`, which would write the literal characters `$1`.

    **Fix:** To insert the first group of `regex`, write `\1`.
    """

    IGNORED_FILES_KEPT = Declared("ignored_files_kept", Default.WARN, Topic.FILES)
    """A `sync` with `delete: true` has kept [Git-ignored
    files](../guides/transfers.md#protect-git-ignored-videos-when-several-people-apply) on the
    machine, because this checkout has not applied those files. That is normal for a clone without
    the videos, so preflight prints an informational line instead of a warning. The same line lists
    the files of the commit that a sparse checkout has left out.

    **Fix:** None is needed, unless you want to delete the files, as the linked section describes.
    """

    LFS_POINTER = Declared("lfs_pointer", Default.GUARD, Topic.FILES)
    """The machine needs a file, but the source has only the file's [Git LFS
    pointer](../guides/transfers.md#apply-from-a-clone-that-has-only-git-lfs-pointers). A Git action
    fails before it switches to a commit whose LFS files it cannot fetch.

    **Fix:** Run the `git lfs pull` command from the message. For a Git action, install `git-lfs` on
    the machine, and on Windows set the input `lfs: true`.
    """

    LINK_INTO_MEMORY = Declared("link_into_memory", Default.ERROR, Topic.FILES)
    """The path leads through a link into a folder that is emptied at boot, so the change would be
    lost. For example, `/etc/resolv.conf` often points into `/run`.

    **Fix:** Configure the program that writes the file, or remove the link first. For DNS servers,
    follow the message.
    """

    LITERAL_WILDCARD = Declared("literal_wildcard", Default.ERROR, Topic.FILES)
    """A path such as `/tmp/*.log` would match no file, because no shell expands the wildcard.

    **Fix:** List the files in `for_each`, or use `shell` with a `script`. If a name really contains
    `*`, ignore the warning in that task.
    """

    LOCAL_CHANGES_DISCARDED = Declared("local_changes_discarded", Default.GUARD, Topic.FILES)
    """A Git action would overwrite a file that someone has changed on the machine, and cannot save
    that file first. The checkout stays as it is.

    If the action can save the files, it only warns, and overwrites them. The saved files stay in
    the checkout's `.git/preflight-discarded` for at least 30 days.

    **Fix:** Check the machine's free space and permissions. Make lasting changes in the repository,
    or outside the checkout.
    """

    LOW_DISK_SPACE = Declared("low_disk_space", Default.WARN, Topic.FILES)
    """A dry run has found too little disk space for a file, such as a new `video.mp4`. An earlier
    task may still free some space during the apply.

    **Fix:** If no task frees enough space, make room before you apply.
    """

    MATCH_SPANS_LINES = Declared("match_spans_lines", Default.GUARD, Topic.FILES)
    r"""A `regex` such as `^volume=\s*\S*` would replace text on the next line too, because [a match
    can span lines](modules/file_line.md#search-and-replace-with-a-regular-expression).

    **Fix:** Write `[ \t]` instead of `\s`, and add `\n` to each `[^…]`.
    """

    MIXED_ENCODING = Declared("mixed_encoding", Default.ERROR, Topic.FILES)
    """`file_line` would add non-ASCII text, such as `title=Führung`, to a file that is not in
    UTF-8.

    **Fix:** Convert the file to UTF-8.
    """

    NOT_EXECUTABLE = Declared("not_executable", Default.WARN, Topic.FILES)
    """A program is executable in the source, but the task cannot run `chmod +x` on the machine's
    copy, for example because another account owns the copy.

    **Fix:** Run `chmod +x` on the machine, or `chmod -x` in the source.
    """

    OLDER_VERSION = Declared("older_version", Default.GUARD, Topic.FILES)
    """Applying your source would undo another checkout's changes to [Git-ignored
    files](../guides/transfers.md#protect-git-ignored-videos-when-several-people-apply) on the
    machine. preflight leaves the newer files in place, does the rest, and exits with 1. A rollout
    does not halt.

    **Fix:** Get the newer files, for example with `preflight fetch`, and move removed files out of
    your source. First ask whoever applied last, according to `preflight status`: if their change
    was an accident, you may have the only good copy.

    A kiosk keeps its whole current site until you [rebuild the
    site](../guides/transfers.md#if-git-ignores-the-whole-source-folder) and apply again.
    """

    OTHERS_FILES_DELETED = Declared("others_files_deleted", Default.GUARD, Topic.FILES)
    """Git ignores [the whole source
    folder](../guides/transfers.md#if-git-ignores-the-whole-source-folder) of a `sync`, and `delete`
    would remove files that only another checkout has applied. preflight keeps those files, lists
    them, and does the rest. The run succeeds.

    **Fix:** Keep videos in [Git
    LFS](../guides/transfers.md#share-videos-with-your-team-in-git-lfs), which all checkouts share.
    For the output of a build, add `ignore_warnings: [others_files_deleted]` to the task. A kiosk's
    `site_folder` and a task with `build: true` need no such setting.

    The task fails if a kept file is in the way of a new folder or file. Use another name in the
    source.
    """

    PRIVATE_FILE_IN_HOME = Declared("private_file_in_home", Default.WARN, Topic.FILES)
    """A task that runs as root writes a file with a private mode, such as `"0600"`, into another
    account's home directory. That account cannot read the file.

    **Fix:** Set `owner` to the account, or to `root` if only root should read the file.
    """

    PRIVATE_SOURCE = Declared("private_source", Default.GUARD, Topic.FILES)
    """Other accounts cannot read a source file such as `wifi.key`, but every account on the
    machine could read the copy.

    **Fix:** Copy the file with a `file` task that has `mode: "0600"`. If the source is not private,
    set `mode: "u=rwX,go=rX"`, which keeps scripts executable, or run `chmod -R o+rX` on it.

    A umask such as 077 makes all your files private, and so does `fetch` for most of the files that
    it copies. For `sync`, a file is also private if other accounts cannot enter `src`, or the
    subfolder that holds the file. But with a umask such as 027, `sync` accepts the group-readable
    modes that the umask gives, except for dotfiles and hidden folders other than `.well-known`.
    Copies into a private folder, and the files in a kiosk's `media_folder`, are not refused. Nor is
    a file that Git tracks, unless it is a dotfile such as `.env` that other accounts cannot read,
    although they can read a tracked file next to it or in a folder above it.

    A small file that begins with the header of a private key is private whatever its mode, and even
    if Git tracks it. Without `mode`, a new copy gets 0600, so a key is refused only if it would
    replace a file that every account can read. `sync` and `archive` do not look for keys in an
    app's build, in `node_modules` or in `site-packages`.

    `archive` has no `mode`, and judges by the modes in the archive. An existing copy keeps its
    mode, so run `chmod o-r` on a placeholder before a secret replaces it. `sync` and `archive` also
    accept a file to which a `file` task gives a public mode, such as `"0644"`.
    """

    SETTING_WITHOUT_EFFECT = Declared("setting_without_effect", Default.ERROR, Topic.FILES)
    """`sshd -T` shows that sshd ignores a line that `file_line` sets for all logins. sshd may use
    another line with that keyword, such as one in `sshd_config.d/50-cloud-init.conf`, or may not
    include the file. sshd is asked after the machine's last task, or before a handler for sshd that
    only other handlers follow. The line stays in its file. A dry run with pending changes cannot
    tell. Lines under a `Match` are not checked, and nothing is checked on Windows.
    For a line of a whole file that `file` writes, this is only a warning.

    You also get the error if a task would add a second line to a Raspberry Pi's `cmdline.txt`, of
    which only the first is read.

    **Fix:** Set the value in the line that sshd uses, or add the `Include`. In `cmdline.txt`, use
    the `regex` and `replace` that the message shows.
    """

    SHARED_BLOCK_MARKER = Declared("shared_block_marker", Default.GUARD, Topic.FILES)
    """A `file_line` task would erase the `block` of another task, because both have the default
    marker. The other task may be in another playbook that this checkout has applied to the machine.

    **Fix:** Give the second task its own `marker`, such as `"# {mark} media servers"`. If one block
    is meant to replace the other, give both tasks the same `name` or the same `marker`. That does
    not help if both tasks run in one apply.
    """

    SSHD_CONFIG_REJECTED = Declared("sshd_config_rejected", Default.GUARD, Topic.FILES)
    """`sshd -t` accepted its configuration before a task changed `sshd_config` or a file in
    `sshd_config.d`, and rejects it afterwards. sshd would not start again, so the old files are
    restored. A loop is checked after its last item, or when it is cancelled. A missing host key is
    accepted until a handler for sshd runs, or the last task has ended.

    Changes that a command makes are not restored, and nothing can be restored over a lost
    connection. A `service` handler for sshd therefore also fails while sshd rejects its
    configuration. Nothing is checked on Windows, or if sshd is not installed.

    **Fix:** Correct the line that sshd reports. Put lines that need each other into one task.
    """

    SUBMODULE_MISSING = Declared("submodule_missing", Default.WARN, Topic.FILES)
    """A submodule of a Git checkout is empty or outdated.

    **Fix:** Set `submodules: true`, and make sure that the machine can read the submodule's
    repository. If you do not need the submodule, set `submodules: false`.
    """

    APPS_REMOVED_FOR_ONE_ACCOUNT = Declared(
        "apps_removed_for_one_account", Default.WARN, Topic.SYSTEM
    )
    """Windows 10 LTSB 2016 or Server 2016 lets `remove_appx_packages` remove apps only for the
    account that runs the task.

    **Fix:** For another account, use `scope: current_user` with `become`.
    """

    AUTOLOGIN_MAY_FAIL = Declared("autologin_may_fail", Default.WARN, Topic.SYSTEM)
    """`preflight/linux-autologin` has found a reason why auto-login will not work as you
    configured it. For example, `session: kiosk` refers to a session that is not installed.

    **Fix:** Correct the cause in the message.
    """

    CONSOLE_SIGNED_IN = Declared("console_signed_in", Default.WARN, Topic.SYSTEM)
    """Another account, such as `pi`, logs in automatically on a text or serial console. A visitor
    with a keyboard may reach that account's shell with Ctrl+Alt+F1.

    **Fix:** Add the task from the message, which disables that auto-login.
    """

    FIREWALL_INACTIVE = Declared("firewall_inactive", Default.WARN, Topic.SYSTEM)
    """`firewall_rule` has a rule for ufw, but ufw is off, so the rule does nothing.

    **Fix:** Allow SSH first, and then run `ufw enable`.
    """

    FIREWALL_WIDE_OPEN = Declared("firewall_wide_open", Default.ERROR, Topic.SYSTEM)
    """An inbound `allow` rule has no ports, addresses or program, so it would allow all incoming
    traffic.

    **Fix:** Set `ports`. To allow all traffic, write `ports: any`.
    """

    FROM_SCRIPT = Declared("from_script", Default.WARN, Topic.SYSTEM)
    """A task's script has [printed its own warning](#print-a-warning-from-your-own-script), such
    as `preflight-warning: the disk is almost full`.

    **Fix:** Follow the script's message.
    """

    INCOMPLETE_DIFF = Declared("incomplete_diff", Default.WARN, Topic.SYSTEM)
    """A dry run could not ask apt or dnf what else `system_package` would install or remove. The
    apply may therefore change more than the check shows.

    **Fix:** Correct the cause in the message, and check again.
    """

    LOGIN_IMPOSSIBLE = Declared("login_impossible", Default.GUARD, Topic.SYSTEM)
    """The `password_hash` of a `user` task is not a hash, so it would lock the account. You get
    only a warning if the account's `shell` is not installed, or if the account cannot write to the
    home that the task has given it.

    **Fix:** Use `password` instead of `password_hash`, install the shell, or set the home's owner
    with a `directory` task. To lock the account, write `"!"`.
    """

    LOGIN_KEY_REMOVED = Declared("login_key_removed", Default.GUARD, Topic.SYSTEM)
    """A task would take the SSH login or sudo from the account that preflight is logged in with:

    - An `authorized_key` task would remove the key that preflight has logged in with.
    - A `user` task would set a `shell` that is missing or runs no commands, such as `nologin`.
    - A `user` or `group` task would change the account's groups so that sudo or sshd refuses it.
    - A `user` task would lock a password that sudo or the login needs.
    - A `service` task would stop or disable sshd, and neither `ssh.socket` nor a later task can
      take over.
    - A task has changed `sshd_config` or a drop-in so that sshd would refuse the account, as with
      `AllowUsers`, `AllowGroups`, `PermitRootLogin`, or by turning off its only way to log in.

    To judge a change of groups, the task makes the change, asks sudo and sshd, and puts the groups
    back if necessary. A dry run detects only the cases with a key, a shell or a service.

    sshd's configuration is judged before a `service` task starts or reloads sshd, before a reboot,
    and after the last task, so the tasks in between can still add the account to a group. If sshd
    would refuse the account, the old files are restored. If a command has reloaded sshd by then,
    systemd reloads it again. To accept the lockout, ignore this warning in both the task that
    writes the file and the one that reloads sshd.

    **Fix:** First set up what replaces the old access, such as a sudo rule that names the account.
    To replace a key, add the new key, then set the host's `private_key` to it, and only then remove
    the old key. To retire the account, let preflight log in with another account.
    """

    NEEDS_FIRST_SIGN_IN = Declared("needs_first_sign_in", Default.WARN, Topic.SYSTEM)
    """Windows creates the taskbar's settings when an account first logs in, so
    `preflight/windows-shell` cannot hide the taskbar yet.

    **Fix:** Apply again after the account has logged in.
    """

    ON_CHANGE_WITHOUT_RESTART = Declared("on_change_without_restart", Default.ERROR, Topic.SYSTEM)
    """A `reboot` handler (a task with `on_change`) has no `condition`, so it would restart the
    machine only if the operating system asks for that.

    **Fix:** Write `condition: always`, or `condition: if_needed` if you mean that.

    You get only a warning for such a `reboot` with `when`, and for a `service` handler with
    `state: running`, which should be `state: restarted`.
    """

    OTHER_PACKAGES_REMOVED = Declared("other_packages_removed", Default.GUARD, Topic.SYSTEM)
    """A `system_package` task would [also remove a
    package](modules/system_package.md#which-packages-a-task-refuses-to-remove) that the playbook
    installs, or a manually installed package that no new package replaces. For any other package
    you get only a warning. A dry run also only warns if an earlier task has packages to install.

    **Fix:** If those packages should go, list them with `ensure: absent`. Otherwise, leave out the
    package or the upgrade that conflicts with them.
    """

    OUTBOUND_LOCAL_PORTS = Declared("outbound_local_ports", Default.ERROR, Topic.SYSTEM)
    """An outbound `firewall_rule` has `ports: 443`, which is the machine's own port, so the rule
    would not match connections to port 443.

    **Fix:** Write `remote_ports: 443` instead. If you do mean the local port, add
    `remote_ports: any`.
    """

    PACKAGE_HELD = Declared("package_held", Default.WARN, Topic.SYSTEM)
    """The task changes a package that is on hold, and apt refuses to change such a package.

    **Fix:** Give the package `hold: false`.
    """

    PACKAGE_OPERATION_REPAIRED = Declared("package_operation_repaired", Default.WARN, Topic.SYSTEM)
    """`system_package` first [completed an interrupted operation of
    dpkg](modules/system_package.md#recover-from-an-interrupted-package-installation), which may
    have installed or removed a package that the task does not list.

    **Fix:** Check the affected packages in `/var/log/dpkg.log` on the machine.
    """

    PACKAGE_SCOPE_IGNORED = Declared("package_scope_ignored", Default.WARN, Topic.SYSTEM)
    """A `winget_package` has no installer for the `scope` that you requested, so the package is
    installed without a scope. The program may then be available only to the account that preflight
    logs in to.

    **Fix:** Check that the kiosk's account can start the program.
    """

    PACKAGE_SOURCE_UNREADABLE = Declared("package_source_unreadable", Default.WARN, Topic.SYSTEM)
    """apt cannot read one of its sources, so it finds no packages or updates from that source.

    **Fix:** Run `apt-get update` on the machine to see the cause, and correct or remove the source.
    """

    PACKAGES_KEPT_BACK = Declared("packages_kept_back", Default.WARN, Topic.SYSTEM)
    """An `upgrade` of `system_package` [leaves some packages at their old
    version](modules/system_package.md#upgrade-packages-that-are-kept-back). This can be correct, as
    for a held package, so preflight prints a plain line instead of a warning.

    **Fix:** If the new versions conflict with installed packages, write `upgrade: full`.
    """

    PASSWORD_NOT_COMPARED = Declared("password_not_compared", Default.WARN, Topic.SYSTEM)
    """The machine cannot test whether an account already has the `password`, so every apply sets
    the password and reports a change.

    **Fix:** Install `perl` on the machine, or use `password_hash`.
    """

    PROFILE_FOLDER_TAKEN = Declared("profile_folder_taken", Default.WARN, Topic.SYSTEM)
    r"""A folder such as `C:\Users\kiosk` already exists, but the account has no profile yet, so
    Windows gives the profile's folder a different name.

    **Fix:** Move the folder away first, and write into the profile only after the `user` task.
    """

    REBOOT_WITHOUT_CONDITION = Declared("reboot_without_condition", Default.WARN, Topic.SYSTEM)
    """A `reboot` task has a bare number as its `timeout`, and no `condition`. In Preflight 2.0,
    such a task always restarts the machine after that delay. Here, the task restarts the machine
    only if the operating system asks for that, and `timeout` limits the wait for the machine.

    **Fix:** Write `condition: always`, or `condition: if_needed` if you mean that. Remove a
    `timeout` that was meant as a delay.
    """

    SCREEN_CHECK_TOO_SHORT = Declared("screen_check_too_short", Default.WARN, Topic.SYSTEM)
    """A `screen` check with `motion: true` saw the screen change, but not often enough to rule out
    a frozen display.

    **Fix:** Give the check a `timeout` that is long enough for four slides.
    """

    SCREEN_DARK = Declared("screen_dark", Default.WARN, Topic.SYSTEM)
    """A kiosk's screen is off because, according to the kiosk's own clock, the time is outside its
    [`screen_hours`](../guides/opening-hours.md).

    **Fix:** If your venue is open, correct the hours, or the machine's time zone or clock.
    """

    SERVICE_NEVER_STARTS = Declared("service_never_starts", Default.WARN, Topic.SYSTEM)
    """A service has `startup_type: automatic`, but will not start at boot. For example, the unit
    has `WantedBy=graphical.target` on a machine without a desktop.

    **Fix:** Correct the unit's `[Install]` section, or run the command from the message.
    """

    SERVICE_STILL_STARTS = Declared("service_still_starts", Default.WARN, Topic.SYSTEM)
    """A task disables one of your own units, such as `backup.service`, but `backup.timer` still
    starts that unit.

    **Fix:** Disable the timer, socket or path unit first.
    """

    SETTING_DENIED = Declared("setting_denied", Default.WARN, Topic.SYSTEM)
    """Windows has denied a change to a cosmetic setting, such as the news feed, which it protects
    even from administrators. The action applies its other settings. A denied setting for updates,
    login, power or the lockdown fails the task instead.

    **Fix:** Change the setting manually, or turn off the action's input, as in
    `disable_notifications: false`.
    """

    SSH_KEY_IGNORED = Declared("ssh_key_ignored", Default.WARN, Topic.SYSTEM)
    """`authorized_key` installs a key that sshd will not accept. For example, other accounts can
    write to the account's home directory, or the option `from="a, b"` contains a space.

    **Fix:** Correct the directory's owner and mode, or remove the space.
    """

    STORED_PASSWORD_LOST = Declared("stored_password_lost", Default.GUARD, Topic.SYSTEM)
    """Changing a scheduled task would discard the password that someone has stored in it, so it
    would run only while its account is logged in.

    **Fix:** For a background job, set `run_as: SYSTEM`.
    """

    TASK_NEEDS_SIGN_IN = Declared("task_needs_sign_in", Default.WARN, Topic.SYSTEM)
    """A `scheduled_task` that runs as a user works only while that user is logged in, but with
    `trigger: startup`, nobody is logged in yet. Without `run_as`, that user is the account that
    preflight logs in to.

    **Fix:** Set `run_as: SYSTEM`, or use `trigger: onlogon` with the account in `run_as`.
    """

    UNEXPANDED_VARIABLE = Declared("unexpanded_variable", Default.ERROR, Topic.SYSTEM)
    """No shell expands `$PATH:/opt/bin` in `env`, or `$HOME/videos` in the `args` of a file tool
    such as `mkdir`. The same applies to a variable in a `cron` task, and to a path such as
    `~/exhibit` in the input of a built-in action. In the `args` of other programs, such as `ssh`,
    you get only a warning.

    **Fix:** Write `{{ env.PATH }}` instead of `$PATH`. In a `cron` task or an action's input, write
    out the whole value.
    """

    APP_CANNOT_WRITE = Declared("app_cannot_write", Default.WARN, Topic.APPS)
    """Another account owns an app's folder, or owns files that were in the folder before the first
    deploy. The app may therefore be unable to save its data.

    **Fix:** Give the files to the app's account, as in `chown -R kiosk /opt/show/saves`.
    """

    APP_COMMAND_MISSING = Declared("app_command_missing", Default.WARN, Topic.APPS)
    """An app has a `command`, such as `strat.sh`, that is neither in the app's folder nor in the
    PATH.

    **Fix:** Correct `command`, or deploy the build that contains the program.
    """

    APP_EDITS_SAVED = Declared("app_edits_saved", Default.GUARD, Topic.APPS)
    """A new build would replace or delete a file that was written on the machine, such as
    `settings.ini`. The task fails before it closes the app.

    **Fix:** To leave the machine's version in place, list the file in `keep`. A kiosk has no such
    input, so copy the edit from the machine into your `site_folder`.

    To replace the file on purpose, pass `--ignore-warning app_edits_saved`. preflight then moves
    the machine's version to `FOLDER.saved`.
    """

    APP_KILLED = Declared("app_killed", Default.WARN, Topic.APPS)
    """preflight asked an app to close, and killed the app because it was still running after the
    timeout. A file that the app was saving may be incomplete.

    **Fix:** Give the app more time, as in `stop_timeout: 30`. For the browser and a kiosk's player,
    the timeout cannot be changed.

    If the message says that the browser did not exit even then, restart the machine.
    """

    APP_OTHER_COPY = Declared("app_other_copy", Default.WARN, Topic.APPS)
    """A program is running from an app's folder, such as `/opt/show`, but preflight did not start
    it. If the program is the app's own command, the deploy closes it.

    **Fix:** Close any old copy, and remove its autostart entry, or two copies will run after the
    next login.
    """

    APP_REMARK = Declared("app_remark", Default.WARN, Topic.APPS)
    """An app has passed `preflight-app health`, but has reported a minor problem. The machine
    still counts as healthy, and nothing is restarted.

    **Fix:** Correct the problem in the message. Export a video that stutters at a lower resolution.
    """

    APP_UNKNOWN = Declared("app_unknown", Default.WARN, Topic.APPS)
    """A `sync` or `archive` task has a param such as `app: shwo`, but the machine has no app of
    that name. preflight closes no app while it replaces the files.

    **Fix:** Correct the name.
    """

    APP_UNKNOWN_FILES = Declared("app_unknown_files", Default.WARN, Topic.APPS)
    """The first deploy goes into a folder with a manually installed copy of the app, and that
    folder has files that are not in the build, such as `old.dll`. preflight keeps those files.

    **Fix:** Delete the files that belong to an older build.
    """

    BROWSER_MISSING = Declared("browser_missing", Default.WARN, Topic.APPS)
    """An input of `linux-browser` names a program, an account or a file that the machine does not
    have, such as `browser: chromum`, `username: kisok` or `url: /srv/show/index.html`.

    **Fix:** Correct the input, or add what is missing in an earlier task. To install a browser, set
    `package` to the package that provides it.
    """

    BROWSER_REPLACED = Declared("browser_replaced", Default.ERROR, Topic.APPS)
    """Two tasks run `linux-browser` on one machine with different inputs. A machine has only one
    such browser, even for different accounts, so the second task would replace the first task's
    page.

    **Fix:** Remove one task, or [start the second browser with
    `linux-app`](../guides/desktop.md#show-two-pages-on-two-monitors-on-a-desktop). If the later
    task is meant to override an imported one, ignore the warning in the later task.
    """

    DESKTOP_MISSING = Declared("desktop_missing", Default.WARN, Topic.APPS)
    """The machine has no desktop, does not have the desktop that the input `desktop` specifies, or
    has nothing that starts the desktop. The screen will show a login prompt or a shell.

    **Fix:** Install the desktop and a display manager, or use
    [`linux-kiosk`](../guides/public-kiosk.md), which needs no desktop.
    """

    DESKTOP_WILL_CLOSE = Declared("desktop_will_close", Default.WARN, Topic.APPS)
    """`linux-kiosk` will close a running desktop to take over the screen.

    **Fix:** Save any work on that desktop before you apply.
    """

    KIOSK_CONTENT_EMPTY = Declared("kiosk_content_empty", Default.ERROR, Topic.APPS)
    """You pass `url`, `site_folder` or `media_folder` to `linux-kiosk`, but on at least one
    machine, all of these inputs are empty or null. An apply would remove the content from that
    machine's screen, so that machine fails before its first task.

    **Fix:** Set the value [for that machine](../guides/page-for-each-screen.md). If another
    playbook deploys your app, omit all three inputs.

    There is no error if the playbook also runs a `linux-app` with a `command` on that machine, even
    if the app has no window. preflight
    does not check a value that comes from a registered result.
    """

    KIOSK_EXTRAS_MISSING = Declared("kiosk_extras_missing", Default.WARN, Topic.APPS)
    """`linux-kiosk` could not install its [fonts and
    drivers](../guides/kiosk-content.md#fonts-and-sound-packages-that-the-kiosk-installs), usually
    because the machine has no network connection. The kiosk runs without them.

    **Fix:** Apply again when the machine is online. For a machine that stays offline, pass
    `--skip-tags packages`.

    You also get this warning if `hide_pointer: true` has no effect on an X11 desktop, because the
    package `unclutter-xfixes` or `unclutter` is not installed.
    """

    KIOSK_HOURS_AMBIGUOUS = Declared("kiosk_hours_ambiguous", Default.ERROR, Topic.APPS)
    """A period in `screen_hours` starts before 13:00 and has a closing hour of one digit, such as
    `9:00-5:00`, which would end at five in the morning.

    **Fix:** Write `09:00-17:00` or `9am-5pm`. If you do mean the morning, write `05:00`.

    A list such as `[mon-fri 09:00-12:00, 13:00-17:00]` only causes a warning. Its second period
    applies to every day, so start that period with its days, its date or `daily`.
    """

    KIOSK_OUTPUT_MISSING = Declared("kiosk_output_missing", Default.WARN, Topic.APPS)
    """The machine does not offer the `sound_output` or `resolution` that you set for the kiosk, so
    the kiosk uses a different output or resolution.

    **Fix:** Choose a value from the list in the message, or check the cable.
    """

    KIOSK_OWNS_SCREEN = Declared("kiosk_owns_screen", Default.ERROR, Topic.APPS)
    """A machine has `linux-kiosk`, and the same playbook also runs `linux-browser`, `linux-screen`
    or `linux-autologin` on that machine. The action would bypass the kiosk's lockdown or overwrite
    its settings, so that machine fails before its first task.

    **Fix:** Set the kiosk's input `url`, `rotate`, `hide_pointer` or `username` instead. If other
    machines need the action, limit it to those machines with a `when`.

    preflight does not check a task
    whose `when` reads a registered result.
    """

    KIOSK_PAGE_NEEDS_SERVER = Declared("kiosk_page_needs_server", Default.ERROR, Topic.APPS)
    """The kiosk's `url` is a file on the machine, and that page has a tag such as
    `<script type="module" src="index.js">`. Chromium loads such a script only from a web server, so
    the page would stay white. `linux-kiosk` fails before it changes anything. The page is not
    tested if `args` has `--allow-file-access-from-files` or `--disable-web-security`.

    **Fix:** Replace `url` with `site_folder`, and name the project's folder that contains the site.
    """

    KIOSK_URL_IS_FILE = Declared("kiosk_url_is_file", Default.ERROR, Topic.APPS)
    """The kiosk's `url` is the path of a file next to the playbook, such as `site/index.html`. The
    browser would take it for a URL, so the machine fails before its first task.

    **Fix:** Write `site_folder: site` instead. If you do mean a server, start the URL with
    `http://`.
    """

    MEDIA_UNPLAYABLE = Declared("media_unplayable", Default.GUARD, Topic.APPS)
    """A kiosk's `media_folder` has files that the player cannot show, such as `talk.pptx` or a
    video that does not open. A slideshow also refuses [ambiguous ranges in
    names](../guides/slideshow.md#syntax-of-dates-times-and-durations-in-slide-names).

    **Fix:** Convert each file to [a supported
    format](../guides/kiosk-content.md#supported-video-and-image-formats), or remove it from the
    folder.

    preflight leaves such a file out, and an earlier version of the file keeps playing. The other
    files are copied and deleted as usual. The run exits with 1, but a rollout does not halt. Later
    runs do the same until you change or remove the file, without uploading it again. If nothing
    playable would remain, the task changes nothing.

    `validate` and `check` find only the files that are unplayable by their name or extension. The
    machine tests all other files after their upload. If the test of a file takes over 20 seconds,
    the file is accepted. After three such timeouts, the remaining files are accepted without a
    test.
    """

    SLIDE_RULE_UNREAD = Declared("slide_rule_unread", Default.WARN, Topic.APPS)
    """In a [slideshow](../guides/slideshow.md), the name of a file or folder has square brackets
    that do not contain a valid schedule, such as `[untill 2027-03-14]` or `[1]`. The kiosk does not
    show that file or folder.

    **Fix:** Correct the text in the brackets, or remove the brackets.

    You also get this warning if a name contains a date, such as `[until 2027-03-14]`, but
    `slideshow` is off. The kiosk shows that file every day until you set `slideshow: true`.
    """

    ANSIBLE_ERRORS_FATAL = Declared("ansible_errors_fatal", Default.GUARD, Topic.PLUGINS)
    """An Ansible play for several machines has `any_errors_fatal` or `max_fail_percentage`. The
    plugin `ansible` runs each machine independently, so a failure would not stop the others.

    **Fix:** Remove the keyword, and use [waves](../guides/waves.md), which halt at a failure. If
    `ansible-playbook` still needs the keyword, add `ignore_warnings: [ansible_errors_fatal]` to
    preflight's task.
    """

    ANSIBLE_PLAY_HOSTS = Declared("ansible_play_hosts", Default.GUARD, Topic.PLUGINS)
    """An Ansible play for several machines reads `ansible_play_hosts`, `ansible_play_hosts_all`,
    `ansible_play_batch` or `play_hosts`. Under the plugin `ansible`, these variables list only the
    current machine, so every machine would be the first one.

    **Fix:** Read the group instead, as in `groups['web'][0]`.
    """

    ANSIBLE_PLAY_ORDER = Declared("ansible_play_order", Default.GUARD, Topic.PLUGINS)
    """An Ansible playbook has a play for some machines, and a later play for other machines. The
    plugin `ansible` runs each machine independently, so the later play would not wait for the
    earlier play, and would run even if that one fails.

    **Fix:** Apply the playbook to one group after the other, as with `-t db` and then `-t web`. If
    the groups are independent, add `ignore_warnings: [ansible_play_order]` to preflight's task.

    Waves do not keep the order, because they skip machines that are off.
    """

    ANSIBLE_RUN_ONCE = Declared("ansible_run_once", Default.GUARD, Topic.PLUGINS)
    """An Ansible task in a play for several machines has `run_once`. The plugin `ansible` runs each
    machine independently, so the task would run on every machine.

    **Fix:** Choose the machine with `when: inventory_hostname == 'NAME'`. If every machine may
    repeat the task, add `ignore_warnings: [ansible_run_once]` to preflight's task.
    """

    ANSIBLE_SERIAL = Declared("ansible_serial", Default.GUARD, Topic.PLUGINS)
    """An Ansible play for several machines has `serial` or `throttle`. The plugin `ansible` runs
    each machine independently, so the keyword would not limit how many machines change at once.

    **Fix:** Use [waves](../guides/waves.md), or `throttle` on preflight's task. Then remove the
    keyword, or add `ignore_warnings: [ansible_serial]` to preflight's task.
    """

    FROM_PLUGIN = Declared("from_plugin", Default.WARN, Topic.PLUGINS)
    """A plugin has returned a warning of its own, such as `the lamp has 20 hours left`, or its
    schema marks a param or a config key that you use as `deprecated`.

    **Fix:** Follow the plugin's message.
    """

    PLUGIN_APPLY_WITHOUT_EFFECT = Declared(
        "plugin_apply_without_effect", Default.ERROR, Topic.PLUGINS
    )
    """A plugin's `apply` reported success, but its `check` [still lists exactly the same
    changes](../plugins/protocol.md#preflight-tuidiff).

    **Fix:** Find out why the target ignores the change. If the change only takes effect later, make
    `apply` return `settles_later`. If you cannot edit the plugin, add `ignore_warnings:
    [plugin_apply_without_effect]` to the task.
    """

    PLUGIN_BAD_SCHEMA = Declared("plugin_bad_schema", Default.WARN, Topic.PLUGINS)
    """A plugin's `params_schema` or `config_schema` is invalid, so preflight ignores the schema.
    If only a pattern in the schema is invalid, preflight ignores just that pattern.

    **Fix:** Correct the schema, and test it with `plugin verify NAME`.
    """

    PLUGIN_CANNOT_START = Declared("plugin_cannot_start", Default.ERROR, Topic.PLUGINS)
    """A plugin that the apply is certain to need, or needs for a handler, failed to start, for
    example because of a syntax error. The apply is refused before its first change.

    **Fix:** Correct the plugin. If an earlier task installs the plugin's library or rebuilds the
    plugin, add `ignore_warnings: [plugin_cannot_start]` to the plugin's task.
    """

    PLUGIN_CLEANUP_FAILED = Declared("plugin_cleanup_failed", Default.WARN, Topic.PLUGINS)
    """A plugin's clean-up has failed, so the plugin may have left something on the machine, such
    as a lock.

    **Fix:** Remove the leftovers manually. If the clean-up timed out after you cancelled the run,
    increase `--cancel-grace`.
    """

    PLUGIN_CONFIG_CHANGED = Declared("plugin_config_changed", Default.GUARD, Topic.PLUGINS)
    """With `apply --reviewed`, a file in a [plugin's
    config](../plugins/sdk.md#find-source-files-on-the-controller) was changed during the run, or
    was added, deleted or saved since the review's `check` began. A save can count even if the
    content is unchanged.

    **Fix:** Run `check --save` or `apply` again. If the plugin itself writes to the file, ignore
    the warning.

    In a plain apply, you get only a warning if such a file is saved during the run, unless your
    project sets this name to `error`.
    """

    PLUGIN_DATA_UNDELIVERED = Declared("plugin_data_undelivered", Default.WARN, Topic.PLUGINS)
    """A plugin's `apply` sent data to a service [through a
    forward](../plugins/sdk.md#find-out-whether-forwarded-data-arrived), but the connection failed
    before the data was delivered. The task keeps its result.

    **Fix:** Check that the service got the change.
    """

    PLUGIN_FILES_UNPINNED = Declared("plugin_files_unpinned", Default.WARN, Topic.PLUGINS)
    """`plugins.lock` pins a plugin, but not the files next to the plugin that it uses, because an
    older release wrote the entry.

    **Fix:** Run `plugin lock NAME`.
    """

    PLUGIN_LARGE_MESSAGE = Declared("plugin_large_message", Default.WARN, Topic.PLUGINS)
    """A message to or from a plugin has reached 80% of the size limit, and a message above the
    limit would fail.

    **Fix:** Send less data at once, or increase the plugin's `max_message_bytes`.
    """

    PLUGIN_LEFT_PROCESSES = Declared("plugin_left_processes", Default.WARN, Topic.PLUGINS)
    """A plugin has exited while a program that it started on the controller, such as `ffmpeg`, was
    still running. preflight has terminated that program.

    **Fix:** Make the plugin wait for the program to finish.
    """

    PLUGIN_LOGIN_BUNDLED = Declared("plugin_login_bundled", Default.ERROR, Topic.PLUGINS)
    """A plugin's config refers to [a file that Git
    ignores](../plugins/sdk.md#give-a-plugin-a-credential-file-such-as-a-key-or-token), or to a file
    outside the repository. A bundle would hold the file unencrypted, and anyone who finds the USB
    drive could read it. `stage` refuses a file that is private or looks like a key, such as
    `client.key`. Other files, such as videos, only get a warning.

    **Fix:** Install the key on the machine, and write its full path in the config.
    """

    PLUGIN_NEEDS_UV = Declared("plugin_needs_uv", Default.WARN, Topic.PLUGINS)
    """`plugin fetch` could not install a plugin's dependencies, because
    [uv](https://docs.astral.sh/uv/) is not installed.

    **Fix:** Install uv and run `plugin fetch` again, or install the packages yourself.
    """

    PLUGIN_PATH_UNDECLARED = Declared("plugin_path_undeclared", Default.GUARD, Topic.PLUGINS)
    """A value such as `source: videos` matches a file next to the task, but the plugin does not
    declare whether the param is a path. The plugin [could miss that
    file](../plugins/sdk.md#relative-paths-in-params-that-are-not-declared-as-paths).

    **Fix:** In the plugin's schema, give the param the format `"controller-path"` or `"text"`. If
    you cannot edit the plugin, write the path that the message shows, or ignore the warning if the
    value is not a path.
    """

    PLUGIN_PROTOCOL_VIOLATION = Declared("plugin_protocol_violation", Default.WARN, Topic.PLUGINS)
    """A plugin has done something that the protocol does not allow. For example, it has printed
    `connecting…` on stdout, which is reserved for the protocol, or has answered one call twice.

    **Fix:** Run `plugin verify NAME`, and tell the plugin's author. A plugin must print its own
    text to stderr.

    If a plugin crashes in its `apply_batch`, or sends a message that is too large there, preflight
    [checks each unreported item again](../plugins/sdk.md#handle-the-items-of-a-loop-in-a-batch).
    """

    PLUGIN_WORLD_WRITABLE = Declared("plugin_world_writable", Default.WARN, Topic.PLUGINS)
    """Every account on the controller can change a plugin or its folder, and so run code under
    your account.

    **Fix:** Run `chmod o-w` on both the plugin and the folder.
    """

    PLUGIN_WROTE_IN_CHECK = Declared("plugin_wrote_in_check", Default.ERROR, Topic.PLUGINS)
    """A plugin's `check` has tried to write a file in a dry run.

    **Fix:** Move that write into the plugin's `apply`.

    A helper file in the target's temporary folder, or in a direct subfolder, is allowed.
    """


RETIRED = frozenset(
    {
        "app_background_server",
        "app_excluded_files_stay",
        "app_exit_code_lost",
        "app_link_leaves_build",
        "app_restarts_itself",
        "background_process_killed",
        "changed_variable",
        "checkout_owned_by_root",
        "decomposed_name",
        "firewall_settings_lost",
        "hidden_by_builtin",
        "hostname_may_revert",
        "inline_template_tag",
        "invalid_watch_setting",
        "line_in_match_block",
        "login_environment",
        "never_tag",
        "nothing_to_do",
        "plugin_slow_start",
        "script_error_ignored",
        "shebang_ignored",
        "source_in_current_folder",
        "totals_row",
        "unused_login_column",
    }
)
"""The names of warnings that no longer exist. A project may still list them.

Only ``inline_template_tag`` still has an effect: see ``project/playbook/literal_tags.py``.
"""

MERGED = {
    "browser_account_missing": Warn.BROWSER_MISSING,
    "browser_not_closed": Warn.APP_KILLED,
    "browser_page_missing": Warn.BROWSER_MISSING,
    "bundled_plugin_may_fail": Warn.BUNDLE_INCOMPLETE,
    "change_list_not_updated": Warn.STATE_NOT_KEPT,
    "condition_not_evaluated": Warn.CONSTANT_CONDITION,
    "empty_wave": Warn.TARGET_LEFT_OUT,
    "engine_for_one_platform": Warn.BUNDLE_INCOMPLETE,
    "engine_outdated": Warn.BUNDLE_INCOMPLETE,
    "host_left_out": Warn.TARGET_LEFT_OUT,
    "joined_overrides": Warn.UNUSED_OVERRIDE,
    "plugin_batch_interrupted": Warn.PLUGIN_PROTOCOL_VIOLATION,
    "plugin_param_deprecated": Warn.FROM_PLUGIN,
    "plugin_stdout_noise": Warn.PLUGIN_PROTOCOL_VIOLATION,
    "pointer_stays_visible": Warn.KIOSK_EXTRAS_MISSING,
    "unexpanded_path": Warn.UNEXPANDED_VARIABLE,
    "unknown_group": Warn.UNDEFINED_NAME,
    "wire_trace_incomplete": Warn.STATE_NOT_KEPT,
    "wrong_version_test": Warn.MISREAD_VALUE,
}
"""The names that have become part of another warning. To ignore one is to ignore that warning."""


def with_successors(names: Iterable[str]) -> list[str]:
    """Return the names of warnings, and those into which any of them were merged."""
    names = list(names)
    return [*names, *(MERGED[name].value for name in names if name in MERGED)]


def script_warning(line: str) -> NamedWarning:
    """Return the warning that a script on a target gives as ``NAME: TEXT``, or as any text.

    A retired name, which a script in an old bundle may print, counts as part of the text.
    """
    name, _, text = line.partition(": ")
    if text and name in set(Warn):
        return Warn(name).saying(text)
    return Warn.FROM_SCRIPT.saying(line)
