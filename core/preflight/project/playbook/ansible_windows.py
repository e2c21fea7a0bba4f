"""Hints for Ansible's Windows modules whose job differs from that of the name without ``win_``.

Text between backticks is a task. The tests run each one, and look at what it did.
"""

SHARE_LOGIN = r"become: {share: '\\nas\builds', user: builds, password: '{{ nas_password }}'}"
MISSING_FILE = "add 'create: false' unless the task has create: true, or a missing file is created"
_SHARE = "for a share's own account, see 'preflight help network shares'"

WINDOWS_HINTS = {
    "win_acl": (
        r"to allow access, write `directory: {path: 'C:\Exhibit', access: {Users: modify}}`; "
        "for type: deny, run icacls.exe /deny with 'shell'"
    ),
    "win_command": "write `shell: {cmd: ipconfig.exe, args: [/flushdns]}`",
    "win_copy": (
        r"write `file: {src: player.ini, dest: 'C:\Exhibit\player.ini'}`, or for a folder "
        r"`sync: {src: videos, dest: 'C:\Exhibit\Videos'}`; with remote_src: true, move the path "
        r"there, as in `file: {remote_src: '\\nas\builds\a.ini', dest: 'C:\Exhibit\a.ini'}`; "
        + _SHARE
    ),
    "win_feature": (
        "write `windows_feature: {name: TelnetClient}`, with the name that "
        "Get-WindowsOptionalFeature -Online shows"
    ),
    "win_file": (
        r"write `directory: {path: 'C:\Exhibit\Logs'}`; for state: absent, "
        r"`directory: {path: 'C:\Exhibit\Cache', ensure: absent}` or "
        r"`file: {dest: 'C:\Exhibit\player.ini', ensure: absent}`"
    ),
    "win_get_url": (
        r"write `download: {url: 'https://example.org/a.mp4', dest: 'C:\Exhibit\a.mp4'}`"
    ),
    "win_group_membership": (
        "to add local accounts, write `user: {name: guide, groups: [Users]}` for each"
    ),
    "win_lineinfile": (
        r"write `file_line: {path: 'C:\Exhibit\player.ini', regex: '^port=', line: port=80}`; "
        + MISSING_FILE
    ),
    "win_mapped_drive": rf"tasks need no drive letter: use the path \\server\share; {_SHARE}",
    "win_nssm": "to keep a program running in a desktop, use the action preflight/windows-app",
    "win_ping": "remove it: 'preflight doctor' tests the connection",
    "win_reboot": (
        "write `reboot: {condition: always}`, or in place of a test of reboot_required, "
        "`reboot: {condition: if_needed}`"
    ),
    "win_robocopy": (
        r"write `sync: {remote_src: '\\nas\builds', dest: 'C:\Exhibit'}`, which includes "
        f"subfolders; for purge or /MIR, add 'delete: true'; {_SHARE}"
    ),
    "win_shell": (
        "with executable: cmd, give each word of the line on its own, as in "
        r"`shell: {cmd: cmd.exe, args: [/c, call, 'C:\My Exhibit\player.cmd', stop]}`"
    ),
    "win_stat": r"write `{stat: {path: 'C:\Exhibit\player.ini', checksum: true}, register: ini}`",
    "win_template": r"write `file: {content_template: player.j2, dest: 'C:\Exhibit\player.ini'}`",
    "win_timezone": "write `timezone: {name: Tokyo Standard Time}`",
    "win_unzip": r"write `archive: {remote_src: 'C:\Exhibit\player.zip', dest: 'C:\Player'}`",
    "win_user": "write `user: {name: guide, password: '{{ guide_password }}', groups: [Users]}`",
}
