"""The catalogue of warnings, and the value that carries a name and a text."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from enum import Enum, StrEnum, auto
from typing import NamedTuple, Self

from preflight.errors import Problem

_MAX_TASK_NAMES = 3


class Default(Enum):
    """What a warning does if the project has set no level for it."""

    WARN = auto()
    """The warning is shown, and the run continues."""
    ERROR = auto()
    """The result would certainly be wrong, so preflight refuses."""
    GUARD = auto()
    """An error that protects a machine against a loss, a leak or a change that halted a rollout.

    Only a guard can refuse a bundle or a saved review, whose playbook was judged when it was saved.
    """


class Warn(StrEnum):
    """The stable name and the default level of a warning.

    Each name has an entry in docs/reference/warnings.md. Both files have the same groups, each in
    alphabetical order. A released name that is deleted moves to ``RETIRED``.
    """

    _value_: str
    default: Default

    def __new__(cls, name: str, default: Default = Default.WARN) -> Self:
        member = str.__new__(cls, name)
        member._value_ = name
        member.default = default
        return member

    # The project and the inventory
    ANSIBLE_SETTING_LOST = "ansible_setting_lost", Default.ERROR
    ANSIBLE_VAULT = "ansible_vault", Default.ERROR
    DUPLICATE_ADDRESS = "duplicate_address", Default.ERROR
    HOST_LEFT_OUT = "host_left_out", Default.WARN
    HOST_NAMED_LIKE_GROUP = "host_named_like_group", Default.ERROR
    INVALID_WATCH_SETTING = "invalid_watch_setting", Default.WARN
    MISREAD_VALUE = "misread_value", Default.ERROR
    TEMPLATE_NOT_RENDERED = "template_not_rendered", Default.ERROR
    TOTALS_ROW = "totals_row", Default.WARN
    UNUSED_LOGIN_COLUMN = "unused_login_column", Default.WARN
    VARS_FILE_IGNORED = "vars_file_ignored", Default.ERROR

    # Playbooks and templates
    CONFLICTING_TASKS = "conflicting_tasks", Default.WARN
    CONSTANT_CONDITION = "constant_condition", Default.ERROR
    HIDDEN_VARIABLE = "hidden_variable", Default.ERROR
    INVALID_PARAM = "invalid_param", Default.WARN
    JOINED_OVERRIDES = "joined_overrides", Default.ERROR
    LOGIN_ENVIRONMENT = "login_environment", Default.WARN
    LOST_BACKSLASHES = "lost_backslashes", Default.ERROR
    MISSING_SOURCE = "missing_source", Default.WARN
    NOTHING_TO_DO = "nothing_to_do", Default.WARN
    PARAMS_NOT_VALIDATED = "params_not_validated", Default.WARN
    UNDEFINED_NAME = "undefined_name", Default.ERROR
    UNEXPANDED_PATH = "unexpanded_path", Default.ERROR
    UNKNOWN_GROUP = "unknown_group", Default.ERROR
    UNUSED_OVERRIDE = "unused_override", Default.ERROR
    VALUE_IS_TEXT = "value_is_text", Default.ERROR
    WRONG_VERSION_TEST = "wrong_version_test", Default.ERROR

    # Secrets and security
    HOST_KEY_NOT_SAVED = "host_key_not_saved", Default.WARN
    HOST_NOT_VERIFIED = "host_not_verified", Default.WARN
    PLAINTEXT_PASSWORD = "plaintext_password", Default.WARN
    READABLE_SECRET = "readable_secret", Default.GUARD
    SECRET_AS_TEXT = "secret_as_text", Default.ERROR
    SECRET_UNREADABLE = "secret_unreadable", Default.WARN
    UNQUOTED_SECRET = "unquoted_secret", Default.GUARD
    WRONG_RECIPIENTS = "wrong_recipients", Default.WARN

    # Runs
    BROKEN_TARGET_ABSENT = "broken_target_absent", Default.GUARD
    BUNDLE_INCOMPLETE = "bundle_incomplete", Default.WARN
    BUNDLED_PLUGIN_MAY_FAIL = "bundled_plugin_may_fail", Default.WARN
    CHANGES_NOT_KEPT = "changes_not_kept", Default.ERROR
    CHECKOUT_OUTDATED = "checkout_outdated", Default.GUARD
    CLUSTER_WORKER_MISSING = "cluster_worker_missing", Default.WARN
    CUSTOM_FACT_FAILED = "custom_fact_failed", Default.ERROR
    EARLIER_RESULT_DIFFERS = "earlier_result_differs", Default.WARN
    EMPTY_TAGS = "empty_tags", Default.ERROR
    EMPTY_WAVE = "empty_wave", Default.WARN
    ENGINE_FOR_ONE_PLATFORM = "engine_for_one_platform", Default.WARN
    ENGINE_OUTDATED = "engine_outdated", Default.WARN
    FETCH_INCOMPLETE = "fetch_incomplete", Default.WARN
    NEWER_COMMIT = "newer_commit", Default.GUARD
    OLD_REVIEW = "old_review", Default.WARN
    ON_CHANGE_NOT_RUN = "on_change_not_run", Default.WARN
    OWNER_NOT_KEPT = "owner_not_kept", Default.GUARD
    RETRY_DIFFERS = "retry_differs", Default.WARN
    REVIEW_ALREADY_APPLIED = "review_already_applied", Default.GUARD
    ROLLOUT_STOPPED = "rollout_stopped", Default.GUARD
    STATE_NOT_KEPT = "state_not_kept", Default.WARN
    STDIN_NOT_READ = "stdin_not_read", Default.WARN
    TARGET_BUSY = "target_busy", Default.WARN
    TARGET_LEFT_OUT = "target_left_out", Default.WARN
    TASK_REMOVED = "task_removed", Default.WARN
    UNLISTED_DELETION = "unlisted_deletion", Default.WARN

    # Files and folders
    AMBIGUOUS_LINE = "ambiguous_line", Default.ERROR
    ARCHIVE_ENCODING_GUESSED = "archive_encoding_guessed", Default.WARN
    CHECKOUT_OWNED_BY_ROOT = "checkout_owned_by_root", Default.WARN
    DECOMPOSED_NAME = "decomposed_name", Default.WARN
    DOWNLOAD_IS_WEB_PAGE = "download_is_web_page", Default.GUARD
    FILE_HAS_MOVED = "file_has_moved", Default.ERROR
    FILES_STRIPPED = "files_stripped", Default.WARN
    FOLDER_EMPTIED = "folder_emptied", Default.GUARD
    FOLDER_NOT_SEARCHABLE = "folder_not_searchable", Default.ERROR
    GROUP_WRITTEN_AS_TEXT = "group_written_as_text", Default.ERROR
    IGNORED_FILES_KEPT = "ignored_files_kept", Default.WARN
    LFS_POINTER = "lfs_pointer", Default.GUARD
    LINK_INTO_MEMORY = "link_into_memory", Default.ERROR
    LITERAL_WILDCARD = "literal_wildcard", Default.ERROR
    LOCAL_CHANGES_DISCARDED = "local_changes_discarded", Default.GUARD
    LOW_DISK_SPACE = "low_disk_space", Default.WARN
    MATCH_SPANS_LINES = "match_spans_lines", Default.GUARD
    MIXED_ENCODING = "mixed_encoding", Default.ERROR
    NOT_EXECUTABLE = "not_executable", Default.WARN
    OLDER_VERSION = "older_version", Default.GUARD
    OTHERS_FILES_DELETED = "others_files_deleted", Default.GUARD
    PRIVATE_FILE_IN_HOME = "private_file_in_home", Default.WARN
    PRIVATE_SOURCE = "private_source", Default.GUARD
    SUBMODULE_MISSING = "submodule_missing", Default.WARN

    # Commands and the system
    APPS_REMOVED_FOR_ONE_ACCOUNT = "apps_removed_for_one_account", Default.WARN
    AUTOLOGIN_MAY_FAIL = "autologin_may_fail", Default.WARN
    BACKGROUND_PROCESS_KILLED = "background_process_killed", Default.WARN
    CONDITION_NOT_EVALUATED = "condition_not_evaluated", Default.ERROR
    CONSOLE_SIGNED_IN = "console_signed_in", Default.WARN
    FIREWALL_INACTIVE = "firewall_inactive", Default.WARN
    FIREWALL_WIDE_OPEN = "firewall_wide_open", Default.ERROR
    FROM_SCRIPT = "from_script", Default.WARN
    HOSTNAME_MAY_REVERT = "hostname_may_revert", Default.WARN
    INCOMPLETE_DIFF = "incomplete_diff", Default.WARN
    LOGIN_IMPOSSIBLE = "login_impossible", Default.GUARD
    NEEDS_FIRST_SIGN_IN = "needs_first_sign_in", Default.WARN
    ON_CHANGE_WITHOUT_RESTART = "on_change_without_restart", Default.ERROR
    OTHER_PACKAGES_REMOVED = "other_packages_removed", Default.GUARD
    OUTBOUND_LOCAL_PORTS = "outbound_local_ports", Default.ERROR
    PACKAGE_HELD = "package_held", Default.WARN
    PACKAGE_OPERATION_REPAIRED = "package_operation_repaired", Default.WARN
    PACKAGE_SCOPE_IGNORED = "package_scope_ignored", Default.WARN
    PACKAGE_SOURCE_UNREADABLE = "package_source_unreadable", Default.WARN
    PASSWORD_NOT_COMPARED = "password_not_compared", Default.WARN
    PROFILE_FOLDER_TAKEN = "profile_folder_taken", Default.WARN
    SCREEN_CHECK_TOO_SHORT = "screen_check_too_short", Default.WARN
    SCREEN_DARK = "screen_dark", Default.WARN
    SERVICE_NEVER_STARTS = "service_never_starts", Default.WARN
    SERVICE_STILL_STARTS = "service_still_starts", Default.WARN
    SETTING_DENIED = "setting_denied", Default.WARN
    SSH_KEY_IGNORED = "ssh_key_ignored", Default.WARN
    STORED_PASSWORD_LOST = "stored_password_lost", Default.GUARD
    TASK_NEEDS_SIGN_IN = "task_needs_sign_in", Default.WARN
    UNEXPANDED_VARIABLE = "unexpanded_variable", Default.ERROR

    # Apps and the desktop
    APP_BACKGROUND_SERVER = "app_background_server", Default.WARN
    APP_CANNOT_WRITE = "app_cannot_write", Default.WARN
    APP_COMMAND_MISSING = "app_command_missing", Default.WARN
    APP_EDITS_SAVED = "app_edits_saved", Default.GUARD
    APP_EXCLUDED_FILES_STAY = "app_excluded_files_stay", Default.WARN
    APP_EXIT_CODE_LOST = "app_exit_code_lost", Default.WARN
    APP_KILLED = "app_killed", Default.WARN
    APP_LINK_LEAVES_BUILD = "app_link_leaves_build", Default.WARN
    APP_OTHER_COPY = "app_other_copy", Default.WARN
    APP_REMARK = "app_remark", Default.WARN
    APP_RESTARTS_ITSELF = "app_restarts_itself", Default.WARN
    APP_UNKNOWN = "app_unknown", Default.WARN
    APP_UNKNOWN_FILES = "app_unknown_files", Default.WARN
    BROWSER_ACCOUNT_MISSING = "browser_account_missing", Default.WARN
    BROWSER_MISSING = "browser_missing", Default.WARN
    BROWSER_NOT_CLOSED = "browser_not_closed", Default.WARN
    BROWSER_PAGE_MISSING = "browser_page_missing", Default.WARN
    DESKTOP_MISSING = "desktop_missing", Default.WARN
    DESKTOP_WILL_CLOSE = "desktop_will_close", Default.WARN
    KIOSK_CONTENT_EMPTY = "kiosk_content_empty", Default.ERROR
    KIOSK_EXTRAS_MISSING = "kiosk_extras_missing", Default.WARN
    KIOSK_HOURS_AMBIGUOUS = "kiosk_hours_ambiguous", Default.ERROR
    KIOSK_OUTPUT_MISSING = "kiosk_output_missing", Default.WARN
    KIOSK_OWNS_SCREEN = "kiosk_owns_screen", Default.ERROR
    KIOSK_URL_IS_FILE = "kiosk_url_is_file", Default.ERROR
    MEDIA_UNPLAYABLE = "media_unplayable", Default.GUARD
    POINTER_STAYS_VISIBLE = "pointer_stays_visible", Default.WARN
    SLIDE_RULE_UNREAD = "slide_rule_unread", Default.WARN

    # Plugins
    FROM_PLUGIN = "from_plugin", Default.WARN
    PLUGIN_BAD_SCHEMA = "plugin_bad_schema", Default.WARN
    PLUGIN_CLEANUP_FAILED = "plugin_cleanup_failed", Default.WARN
    PLUGIN_CONFIG_CHANGED = "plugin_config_changed", Default.GUARD
    PLUGIN_DATA_UNDELIVERED = "plugin_data_undelivered", Default.WARN
    PLUGIN_FILES_UNPINNED = "plugin_files_unpinned", Default.WARN
    PLUGIN_LARGE_MESSAGE = "plugin_large_message", Default.WARN
    PLUGIN_LEFT_PROCESSES = "plugin_left_processes", Default.WARN
    PLUGIN_LOGIN_BUNDLED = "plugin_login_bundled", Default.ERROR
    PLUGIN_NEEDS_UV = "plugin_needs_uv", Default.WARN
    PLUGIN_PATH_UNDECLARED = "plugin_path_undeclared", Default.WARN
    PLUGIN_PROTOCOL_VIOLATION = "plugin_protocol_violation", Default.WARN
    PLUGIN_SLOW_START = "plugin_slow_start", Default.WARN
    PLUGIN_STDOUT_NOISE = "plugin_stdout_noise", Default.WARN
    PLUGIN_WORLD_WRITABLE = "plugin_world_writable", Default.WARN
    PLUGIN_WROTE_IN_CHECK = "plugin_wrote_in_check", Default.ERROR
    SOURCE_IN_CURRENT_FOLDER = "source_in_current_folder", Default.WARN
    WIRE_TRACE_INCOMPLETE = "wire_trace_incomplete", Default.WARN

    def saying(self, text: str, *, is_advisory: bool = False) -> NamedWarning:
        """Return this warning with its text, which gives the cause and the fix."""
        return NamedWarning(self, text, is_advisory=is_advisory)

    def about(self, problem: Problem, *, is_advisory: bool = False) -> NamedWarning:
        """Return this warning with the text and the location of ``problem``."""
        return self.saying(problem.message, is_advisory=is_advisory).at(problem)


RETIRED = frozenset(
    {
        "changed_variable",
        "firewall_settings_lost",
        "hidden_by_builtin",
        "inline_template_tag",
        "line_in_match_block",
        "never_tag",
        "script_error_ignored",
        "shebang_ignored",
    }
)
"""The names of warnings that no longer exist. A project may still list them.

Only ``inline_template_tag`` still has an effect: see ``project/playbook/literal_tags.py``.
"""


class Subject(NamedTuple):
    """What a warning about the inventory or a variable concerns.

    ``owners`` are names of hosts and groups, and ``None`` stands for every host. ``variable`` is
    the path of the variable that has the doubtful ``value``.
    """

    owners: frozenset[str] | None = None
    variable: tuple[str, ...] = ()
    value: object = None

    def includes(self, host: str, groups: Iterable[str]) -> bool:
        """Return whether this concerns the host of that name, which is in ``groups``."""
        return self.owners is None or not self.owners.isdisjoint(("all", host, *groups))


class NamedWarning(Problem):
    """A warning. Its ``message`` is its ``text`` after the names of the ``tasks`` it concerns.

    ``is_waived`` means that its task ignores it. ``str()`` leaves out the name: see ``labelled``.
    One that ``is_advisory`` is only a guess, so it stays a warning even if its name is an error.
    """

    __slots__ = ("is_advisory", "is_waived", "name", "subject", "tasks", "text")

    def __init__(
        self,
        name: Warn,
        text: str,
        *,
        tasks: Sequence[str] = (),
        is_waived: bool = False,
        is_advisory: bool = False,
    ) -> None:
        super().__init__(_task_prefix(tasks) + text)
        self.name = name
        self.text = text
        self.tasks = tuple(tasks)
        self.is_waived = is_waived
        self.is_advisory = is_advisory
        self.subject = Subject()

    def __eq__(self, other: object) -> bool:
        return isinstance(other, NamedWarning) and self._identity() == other._identity()

    def __hash__(self) -> int:
        return hash(self._identity())

    def __repr__(self) -> str:
        return f"NamedWarning({self.labelled!r})"

    def _identity(self) -> tuple[object, ...]:
        return self.name, str(self), self.is_waived

    @property
    def labelled(self) -> str:
        """The location, the message and the name, as the operator sees them."""
        return named_text(str(self), self.name)

    def at(self, place: Problem) -> NamedWarning:
        """Return this warning at the location of ``place``."""
        moved = NamedWarning(self.name, self.text, tasks=self.tasks, is_waived=self.is_waived)
        moved.is_advisory, moved.subject = self.is_advisory, self.subject
        moved.file, moved.line = place.file, place.line
        moved.column, moved.pointer = place.column, place.pointer
        return moved

    def concerning(
        self, owners: Iterable[str] | None, variable: Iterable[str] = (), value: object = None
    ) -> NamedWarning:
        """Return this warning with a :class:`Subject`, so that it cannot stop other hosts."""
        warning = self.at(self)
        names = None if owners is None else frozenset(owners)
        warning.subject = Subject(names, tuple(variable), value)
        return warning

    def with_advisory(self, is_advisory: bool) -> NamedWarning:
        """Return this warning as one that is only shown, or as one that may refuse a run."""
        warning = self.at(self)
        warning.is_advisory = is_advisory
        return warning

    def with_text(self, text: str) -> NamedWarning:
        """Return this warning with another text, such as its own after a path."""
        warning = NamedWarning(
            self.name,
            text,
            tasks=self.tasks,
            is_waived=self.is_waived,
            is_advisory=self.is_advisory,
        )
        warning.subject = self.subject
        return warning.at(self)


class OwnCommitWarning(NamedWarning):
    """A ``newer_commit`` warning about an apply from the checkout that gets the warning."""

    __slots__ = ()


def named_text(text: str, name: str) -> str:
    """Return a warning's text with its name. Records of releases before 0.7.0 have no names."""
    return f"{text} [{name}]" if name else text


def with_name(warning: NamedWarning) -> NamedWarning:
    """Return a warning whose message ends with its name."""
    return warning.with_text(named_text(warning.text, warning.name))


def script_warning(line: str) -> NamedWarning:
    """Return the warning that a script on a target gives as ``NAME: TEXT``, or as any text."""
    name, _, text = line.partition(": ")
    if text and name in set(Warn):
        return Warn(name).saying(text)
    return Warn.FROM_SCRIPT.saying(line)


def _task_prefix(tasks: Sequence[str]) -> str:
    if not tasks:
        return ""
    shown = list(dict.fromkeys(tasks))[:_MAX_TASK_NAMES]  # tasks may share a name
    more = f" and {len(tasks) - len(shown)} more" if len(tasks) > len(shown) else ""
    return f"{'task' if len(shown) == 1 else 'tasks'} {', '.join(map(repr, shown))}{more}: "
