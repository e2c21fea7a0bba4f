"""Manages a job or a variable in a crontab.

```yaml
- name: Fetch the videos at night
  cron:
    name: films
    schedule: 30 3 * * mon-fri
    job: /usr/local/bin/fetch-films >/var/log/films-$(date +%a).log 2>&1
    file: exhibit
- name: Send no mail
  cron: {variable: MAILTO, value: "", file: exhibit}
```

The task edits an account's own crontab, or a file in `/etc/cron.d`. All other lines of the crontab
stay as they are. The target needs cron and its `crontab` program.

## Write a cron job and its schedule

Each job is marked with the comment `# preflight: NAME`. If the crontab already has an unmarked line
with the same schedule and command, the task adds its comment to that line instead of adding a
second job.

If Ansible created a job with the same `name`, that job keeps its comment `#Ansible: NAME`, so that
both tools can manage it.

`job` runs with a short `PATH`, so write full paths such as `/usr/local/bin/fetch-films`. The job's
shell is `sh`, which is often not Bash, so write `>FILE 2>&1` and not `&>FILE`. Write `%` as you
would in a shell: the character has a special meaning to cron, but the task escapes it for you.

If `schedule` has both a day of the month and a weekday, cron runs the job when *either* matches.

A range of hours cannot span midnight, so write `22-23,0-6` instead of `22-6`.

## Set environment variables in a crontab

A variable applies to all jobs below it, including jobs that preflight does not manage. A new
variable goes to the top of the crontab, and an existing variable is changed in place. cron does not
expand `$NAME` in a value.

## Put cron jobs in /etc/cron.d

A task that sets `file` needs root privileges. A new file gets the mode `0644`, and any file that
contains a secret gets `0600`. When the task removes the last line of a file, it deletes the file.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from preflight.errors import ModuleError
from preflight.events import Change
from preflight.interfaces.effects import Effects
from preflight.interfaces.module import Args, Requirements, TaskContext
from preflight.interfaces.resources import Resource, path_resource
from preflight.module_support.base import Applied, Diff, StateModule, changed
from preflight.module_support.builtin import Builtin
from preflight.module_support.effects import claims_on, configured_by, edit_claim
from preflight.module_support.params import Scalar, as_text, bind, invalid
from preflight.module_support.script_output import NEED, assign, expect, fields
from preflight.modules.file_writes.scripts import REPLACE_FILE
from preflight.project.playbook.model import TaskSpec
from preflight.warnings import NamedWarning, Warn

# inspect reads the whole crontab, diff edits its text on the controller, and change writes that
# text back. _job_lines and _variable_lines find the lines that belong to the task.

_MAX_COMMAND_BYTES = 990  # cron rejects the whole file for a command of about 1000 bytes
_NICKNAMES = ("reboot", "hourly", "daily", "midnight", "weekly", "monthly", "yearly", "annually")
_MONTHS = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")
_WEEKDAYS = ("sun", "mon", "tue", "wed", "thu", "fri", "sat")
_TIME_FIELDS = (
    ("minute", range(60), ()),
    ("hour", range(24), ()),
    ("day of the month", range(1, 32), ()),
    ("month", range(1, 13), _MONTHS),
    ("day of the week", range(8), _WEEKDAYS),
)
_TIME_RANGE = re.compile(r"(?:\*|(\w{1,3})-(\w{1,3}))(?:/([0-9]{1,2}))?|(\w{1,3})", re.ASCII)
_ANSIBLE_MARKER = "#Ansible: "
_JOB_LINE = re.compile(r"#?\s*(@\w+|[\d*]\S*(\s+\S+){4})\s")

_CRONTAB = """
need crontab id
[ "$user" != "$(id -un)" ] || user=
"""
_INSPECT = """
echo "account=${user:-$(id -un)}"
[ -z "$user" ] || id -u "$user" >/dev/null 2>&1 || echo unknown_account=true
"""
# Any failure but a missing crontab must stop the task, or it would overwrite the entries.
_READ_CRONTAB = """
echo content:
[ -z "$user" ] || id -u "$user" >/dev/null 2>&1 || exit 0
{ error=$(crontab ${user:+-u "$user"} -l 2>&1 >&3) && exit 0; } 3>&1
case $error in *"no crontab for"* | *"can't open"*"No such file"*) exit 0 ;; esac
echo "$error" >&2
exit 1
"""
_READ_FILE = """
fail() { echo "$1" >&2; exit 1; }
[ "$(id -u)" = 0 ] || fail "it needs root: log in as root, or set become"
[ -d /etc/cron.d ] || fail "this cron has no /etc/cron.d: leave out the param file"
[ ! -L "$path" ] || fail "it is a link: choose another file"
echo content:
[ -e "$path" ] || exit 0
[ -z "$(find "$path" ! -user 0 -o -perm -020 -o -perm -002)" ] ||
  fail "cron ignores it, because not only root can write to it: correct its owner and mode"
cat "$path"
"""
# A lost connection ends the input like a complete upload, so its size is checked.
_RECEIVE = """
receive() {
  cat || exit 1
  [ "$(wc -c <"$temporary")" -eq "$size" ] || { echo "the upload is incomplete" >&2; exit 1; }
}
"""
_WRITE_CRONTAB = """
temporary=$(mktemp "${TMPDIR:-/tmp}/.preflight.XXXXXX") || exit 1
trap 'rm -f "$temporary"' EXIT
receive >"$temporary"
crontab ${user:+-u "$user"} - <"$temporary"
"""
# cron ignores the temporary file because of its dot.
_WRITE_FILE = f"""{REPLACE_FILE}
if [ "$size" = 0 ]; then rm -f "$path"; else replace_file "$path" "$mode" receive; fi
"""

_Name = Annotated[
    str,
    Meta(
        pattern=r"^[^\s#%\\\x00]+( [^\s#%\\\x00]+)*$(?!\n)",
        description="a name without #, % or a backslash",
    ),
]
_Variable = Annotated[
    str, Meta(pattern=r"^[A-Za-z_][A-Za-z0-9_]*$(?!\n)", description="a name such as MAILTO")
]
_Account = Annotated[str, Meta(pattern=r"^\w[\w.@$-]*$(?!\n)", description="an account's name")]
_FileName = Annotated[
    str,
    Meta(
        pattern=r"^[A-Za-z0-9_-]+$(?!\n)",
        description="a name of letters, digits, - and _, because cron ignores other files",
    ),
]


class CronParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    name: _Name | None = None
    """Identifies the job in this crontab. It cannot contain `#`, `%` or a backslash."""
    schedule: str | None = None
    """The minute, hour, day of the month, month and day of the week, as in `"*/15 8-18 * * *"`.
    `"@reboot"`, `"@hourly"`, `"@daily"`, `"@weekly"`, `"@monthly"` and `"@yearly"` work too."""
    job: str | None = None
    """The shell command, on one line. The command and `name` together are limited to about 975
    bytes."""
    variable: _Variable | None = None
    """An environment variable to set instead of a job, such as `PATH`."""
    value: Scalar | None = None
    """The variable's value. It cannot begin or end with a space."""
    user: _Account | None = None
    """The account that runs the job. The default is the account that runs the task. For any other
    account, the task needs root privileges."""
    file: _FileName | None = None
    """A file in `/etc/cron.d` to use instead of the account's crontab."""
    ensure: Literal["present", "absent"] = "present"
    """`absent` removes the job or the variable."""

    @property
    def path(self) -> str:
        """The file in /etc/cron.d, or an empty string."""
        return f"/etc/cron.d/{self.file}" if self.file else ""


class Crontab(msgspec.Struct, frozen=True, kw_only=True):
    """The text of a crontab, and the account that would run the job."""

    text: str
    account: str
    unknown_account: bool = False


def bind_cron(args: Args) -> CronParams:
    """Validate the params strictly, because one bad line disables a whole file."""
    params = bind(args, CronParams)
    if (params.name is None) == (params.variable is None):
        raise invalid("set either name for a job, or variable")
    own, other = ("schedule", "job"), ("value",)
    if params.variable is not None:
        own, other = other, own
    for key in other:
        if getattr(params, key) is not None:
            raise invalid(f"{key} does not belong to a {'job' if params.name else 'variable'}")
    if params.ensure == "absent":
        return params
    for key in own:
        if getattr(params, key) is None:
            hint = ": for every minute, as in Ansible, write '* * * * *'"
            raise invalid(f"{key} is missing{hint if key == 'schedule' else ''}")
    if params.variable is None:
        _check_schedule(params.schedule or "")
        _check_job(params)
    else:
        _assignment(params)
    return params


def _check_schedule(schedule: str) -> None:
    parts = schedule.split()
    if len(parts) == 1 and parts[0] in (f"@{name}" for name in _NICKNAMES):
        return
    if len(parts) != len(_TIME_FIELDS):
        raise invalid(f"schedule {schedule!r} must be five fields, as in '30 3 * * *', or '@daily'")
    for part, (label, valid, names) in zip(parts, _TIME_FIELDS, strict=True):
        if not all(_is_time_range(item, valid, names) for item in part.lower().split(",")):
            forms = f"*, {valid[0]} to {valid[-1]}, a rising range, or a step such as */2"
            hint = "; end a range with Sunday as in 6-7" if "-sun" in part.lower() else ""
            raise invalid(f"schedule: the {label} {part!r} must be {forms}{hint}")


def _is_time_range(text: str, valid: range, names: tuple[str, ...]) -> bool:
    if not (match := _TIME_RANGE.fullmatch(text)):
        return False
    first, last, step, single = match.groups()
    numbers: list[int] = []
    for word in filter(None, (first, last, single)):
        if word in names:
            numbers.append(valid[names.index(word)])
        elif word.isdigit():
            numbers.append(int(word))
        else:
            return False
    in_range = all(number in valid for number in numbers) and 0 < int(step or 1) <= len(valid)
    return in_range and numbers == sorted(numbers)


def _check_job(params: CronParams) -> None:
    job = (params.job or "").strip()
    if not job or re.search(r"[\0\r\n]", job):
        raise invalid("job must be one line: put a longer one in a script")
    if "\\%" in job:
        raise invalid("job has \\%: write only %, which is escaped for you")
    if "\\\\" in job or job.endswith("\\"):
        raise invalid("job has a double or final backslash, which cron changes: use a script")
    if len(f"{_command(params)}{_marker(params)}".encode()) > _MAX_COMMAND_BYTES:
        raise invalid(f"job and name exceed {_MAX_COMMAND_BYTES} bytes: put the job in a script")


def _command(params: CronParams) -> str:
    return (params.job or "").strip().replace("%", "\\%")


def _marker(params: CronParams) -> str:
    return f" # preflight: {params.name}"


def _assignment(params: CronParams) -> str:
    value = as_text(params.value if params.value is not None else "")
    quote = "'" if '"' in value else '"'
    line = f"{params.variable}={quote}{value}{quote}"
    if quote in value or re.search(r"[\0\r\n]", value) or len(line.encode()) > _MAX_COMMAND_BYTES:
        raise invalid("value must be one short line, with at most one kind of quotes")
    if value != value.strip():
        raise invalid("value begins or ends with a space, which cron may drop: remove it")
    return line


def _job_lines(params: CronParams, lines: list[str], account: str) -> tuple[list[int], list[str]]:
    """Return the positions of the job's lines in the crontab, and the lines to put in their place.

    A line belongs to the job if it ends with our marker, if it is Ansible's marker for the same
    name or the job below that, or if it has the same schedule and command.
    """
    start = (params.schedule or "").split()  # the fields before the command
    if params.file:  # in /etc/cron.d, a line also names the account
        start.append(account)
    ansible_marker = f"{_ANSIBLE_MARKER}{params.name}"
    positions: list[int] = []
    named_otherwise: list[int] = []  # equal jobs that Ansible knows by another name
    for index, line in enumerate(map(str.strip, lines)):
        is_equal = params.job and line.split(None, len(start)) == [*start, _command(params)]
        if line.endswith(_marker(params)):
            positions.append(index)
        elif line == ansible_marker:
            positions.append(index)
            next_line = lines[index + 1] if index + 1 < len(lines) else ""
            if _JOB_LINE.match(next_line) and " # preflight: " not in next_line:
                positions.append(index + 1)
        elif is_equal and params.ensure == "present":
            if index > 0 and lines[index - 1].startswith(_ANSIBLE_MARKER):
                named_otherwise.append(index)
            else:
                positions.append(index)
    job = " ".join([*start, _command(params)])
    if any(lines[index].strip() == ansible_marker for index in positions):
        return sorted(set(positions)), [ansible_marker, job]  # or Ansible would add it again
    return positions or named_otherwise, [job + _marker(params)]


def _variable_lines(params: CronParams, lines: list[str]) -> tuple[list[int], str]:
    """Return the positions of the variable's assignments, and the line that it should be."""
    pattern = re.compile(rf"""\s*{params.variable}\s*=[ \t]*(["']?)(.*?)\1[ \t]*""")
    values = {
        index: match[2] for index, line in enumerate(lines) if (match := pattern.fullmatch(line))
    }
    if params.ensure == "absent":
        return list(values), ""
    if len(values) > 1:
        message = f"{params.variable} is set {len(values)} times, for different jobs"
        raise ModuleError(f"{message}: remove it first, or use another file")
    for index, value in values.items():
        if value and value == as_text(params.value if params.value is not None else ""):
            return [index], lines[index]
    return list(values), _assignment(params)


def _shown(lines: list[str]) -> str | None:
    """Return lines for the diff. An escaped % would keep a secret from being masked."""
    text = "\n".join(lines).replace("\\%", "%")
    return text.encode(errors="surrogateescape").decode(errors="replace") or None


class CronModule(StateModule[CronParams, Crontab]):
    def bind(self, args: Args) -> CronParams:
        return bind_cron(args)

    def title(self, params: CronParams) -> str:
        return f"the cron job {params.name}" if params.name else f"cron's {params.variable}"

    def resources(self, params: CronParams, crontab: Crontab) -> list[Resource]:
        return [path_resource(params.path) if params.file else ("crontab", crontab.account)]

    async def inspect(self, params: CronParams, ctx: TaskContext) -> Crontab:
        variables = assign(user=params.user, path=params.path)
        script = NEED + variables + _CRONTAB + _INSPECT
        result = await ctx.exec(script + (_READ_FILE if params.file else _READ_CRONTAB), short=True)
        problem = f"cannot edit {params.path or 'the crontab'}"
        expect(result, problem)
        if result.truncated:
            raise ModuleError(f"{problem}: it is larger than 1 MiB")
        head, _, text = result.stdout.decode(errors="surrogateescape").partition("\ncontent:\n")
        values = fields(head)
        return Crontab(
            text=text,
            account=values["account"],
            unknown_account="unknown_account" in values,
        )

    def diff(self, params: CronParams, crontab: Crontab) -> Diff:
        is_present = params.ensure == "present"
        if is_present and crontab.unknown_account:
            raise ModuleError(f"there is no account {crontab.account}: create it with 'user'")
        lines = crontab.text.removesuffix("\n").split("\n") if crontab.text else []
        if params.name:
            positions, wanted = _job_lines(params, lines, crontab.account)
        else:
            positions, line = _variable_lines(params, lines)
            wanted = [line]
        before = [lines[index] for index in positions]
        after = wanted if is_present else []
        where = params.path or f"crontab of {crontab.account}"
        changes = changed(
            where, _shown(before), _shown(after), attribute=params.name or params.variable
        )
        # The diff shows % unescaped, so a line that differs only in that needs a change of its own.
        if before != after and not changes:
            changes = changed(where, "no", "yes", attribute=f"{params.name}, % escaped")
        if is_present and lines and not crontab.text.endswith("\n"):  # cron ignores such a file
            changes += changed(where, "no", "yes", attribute="final newline")
        edited = [text for index, text in enumerate(lines) if index not in positions]
        start_if_new = len(lines) if params.name else 0  # a job goes last, a variable first
        start = positions[0] if positions else start_if_new
        edited[start:start] = after
        text = "".join(f"{text}\n" for text in edited)
        return Diff(changes=changes, steps={"text": text if text.strip() else ""})

    def is_free_text(self, params: CronParams, change: Change) -> bool:
        return change.attribute == (params.name or params.variable)

    async def change(
        self, params: CronParams, _crontab: Crontab, diff: Diff, ctx: TaskContext
    ) -> Applied[Crontab]:
        content = str(diff.steps["text"]).encode(errors="surrogateescape")
        mode = "600" if ctx.used_secrets else ""
        variables = assign(user=params.user, path=params.path, size=len(content), mode=mode)
        write = _WRITE_FILE if params.file else _WRITE_CRONTAB
        result = await ctx.exec(NEED + variables + _CRONTAB + _RECEIVE + write, stdin=content)
        expect(result, f"cannot write {params.path or 'the crontab'}", prefer=('"-"',))
        return Applied()


def _lint(task: TaskSpec) -> Iterator[NamedWarning]:
    name = str(task.params.get("variable"))
    is_set = task.params.get("ensure") != "absent"
    if is_set and re.search(rf"\$\{{?{re.escape(name)}\b", str(task.params.get("value"))):
        yield Warn.UNEXPANDED_VARIABLE.saying(
            f"cron does not expand ${name}, so the old value would be lost: write the whole value"
        )


def _effects(args: Args) -> Effects:
    identity = "variable" if args.get("variable") else "name"
    claims = claims_on(args, f"cron {identity}", f"{identity} user file", "schedule job value")
    if args.get("file"):
        claims += (edit_claim(f"/etc/cron.d/{args['file']}"),)
    return Effects(configured_by("/var/spool/cron"), claims=claims)


BUILTIN = Builtin(
    CronParams,
    CronModule(),
    Requirements(batchable=True),
    bind_cron,
    category="system",
    effects=_effects,
    lint=_lint,
    ansible={
        "cron": "{name: films, schedule: 30 3 * * *, job: fetch-films}",
        "cronvar": "{variable: MAILTO, value: root}",
    },
    param_hints={
        "minute hour day dom month weekday dow": "write all five in `schedule: 30 3 * * *`, with "
        "* for each that the task leaves out: minute, hour, day, month, weekday",
        "special_time": "put @ before the name, as in `schedule: '@reboot'`",
        "cron_file": "write `file: exhibit`, with the name of a file in /etc/cron.d",
        "env": "set a variable in a task of its own: `{variable: MAILTO, value: root}`",
        "env=false": "remove it: that is the default",
        "disabled": "write `ensure: absent` to stop the job",
        "disabled=false": "remove it: a job is always enabled",
    },
)
