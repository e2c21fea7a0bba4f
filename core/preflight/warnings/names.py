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


class _Declared(str):
    """A name with its default level. It is a string so that type checkers see ``Warn`` as text."""

    default: Default

    def __new__(cls, name: str, default: Default) -> Self:
        declared = super().__new__(cls, name)
        declared.default = default
        return declared


class Warn(StrEnum):
    """The stable name and the default level of a warning.

    Each name has an entry in docs/reference/warnings.md. Both files have the same groups, each in
    alphabetical order. A released name that is deleted moves to ``RETIRED``.
    """

    def __init__(self, declared: _Declared) -> None:
        self.default = declared.default

    # The project and the inventory
    ANSIBLE_SETTING_LOST = _Declared("ansible_setting_lost", Default.ERROR)
    ANSIBLE_VAULT = _Declared("ansible_vault", Default.ERROR)
    CONTROLLER_NOT_NAMED = _Declared("controller_not_named", Default.ERROR)
    DUPLICATE_ADDRESS = _Declared("duplicate_address", Default.ERROR)
    HOST_LEFT_OUT = _Declared("host_left_out", Default.WARN)
    HOST_NAMED_LIKE_GROUP = _Declared("host_named_like_group", Default.ERROR)
    INVALID_WATCH_SETTING = _Declared("invalid_watch_setting", Default.WARN)
    MISREAD_VALUE = _Declared("misread_value", Default.ERROR)
    TEMPLATE_NOT_RENDERED = _Declared("template_not_rendered", Default.ERROR)
    TOTALS_ROW = _Declared("totals_row", Default.WARN)
    UNUSED_LOGIN_COLUMN = _Declared("unused_login_column", Default.WARN)
    VARS_FILE_IGNORED = _Declared("vars_file_ignored", Default.ERROR)

    # Playbooks and templates
    ACTION_FILE_HIDDEN = _Declared("action_file_hidden", Default.ERROR)
    CONFLICTING_TASKS = _Declared("conflicting_tasks", Default.WARN)
    CONSTANT_CONDITION = _Declared("constant_condition", Default.ERROR)
    HIDDEN_VARIABLE = _Declared("hidden_variable", Default.ERROR)
    INVALID_PARAM = _Declared("invalid_param", Default.WARN)
    JOINED_OVERRIDES = _Declared("joined_overrides", Default.ERROR)
    LOGIN_ENVIRONMENT = _Declared("login_environment", Default.WARN)
    LOST_BACKSLASHES = _Declared("lost_backslashes", Default.ERROR)
    MISSING_SOURCE = _Declared("missing_source", Default.WARN)
    NOTHING_TO_DO = _Declared("nothing_to_do", Default.WARN)
    PARAMS_NOT_VALIDATED = _Declared("params_not_validated", Default.WARN)
    UNDEFINED_NAME = _Declared("undefined_name", Default.ERROR)
    UNEXPANDED_PATH = _Declared("unexpanded_path", Default.ERROR)
    UNKNOWN_GROUP = _Declared("unknown_group", Default.ERROR)
    UNUSED_OVERRIDE = _Declared("unused_override", Default.ERROR)
    VALUE_IS_TEXT = _Declared("value_is_text", Default.ERROR)
    WRONG_VERSION_TEST = _Declared("wrong_version_test", Default.ERROR)

    # Secrets and security
    HOST_KEY_NOT_SAVED = _Declared("host_key_not_saved", Default.WARN)
    HOST_NOT_VERIFIED = _Declared("host_not_verified", Default.WARN)
    PLAINTEXT_PASSWORD = _Declared("plaintext_password", Default.WARN)
    READABLE_SECRET = _Declared("readable_secret", Default.GUARD)
    SECRET_AS_TEXT = _Declared("secret_as_text", Default.ERROR)
    SECRET_UNREADABLE = _Declared("secret_unreadable", Default.WARN)
    UNQUOTED_SECRET = _Declared("unquoted_secret", Default.GUARD)
    WRONG_RECIPIENTS = _Declared("wrong_recipients", Default.WARN)

    # Runs
    BROKEN_TARGET_ABSENT = _Declared("broken_target_absent", Default.GUARD)
    BUNDLE_INCOMPLETE = _Declared("bundle_incomplete", Default.WARN)
    BUNDLED_PLUGIN_MAY_FAIL = _Declared("bundled_plugin_may_fail", Default.WARN)
    CHANGE_LIST_NOT_UPDATED = _Declared("change_list_not_updated", Default.WARN)
    CHANGES_NOT_KEPT = _Declared("changes_not_kept", Default.ERROR)
    CHECKOUT_OUTDATED = _Declared("checkout_outdated", Default.GUARD)
    CLUSTER_UNENCRYPTED = _Declared("cluster_unencrypted", Default.ERROR)
    CLUSTER_WORKER_MISSING = _Declared("cluster_worker_missing", Default.WARN)
    CUSTOM_FACT_FAILED = _Declared("custom_fact_failed", Default.ERROR)
    EARLIER_RESULT_DIFFERS = _Declared("earlier_result_differs", Default.WARN)
    EMPTY_TAGS = _Declared("empty_tags", Default.ERROR)
    EMPTY_WAVE = _Declared("empty_wave", Default.WARN)
    ENGINE_FOR_ONE_PLATFORM = _Declared("engine_for_one_platform", Default.WARN)
    ENGINE_OUTDATED = _Declared("engine_outdated", Default.WARN)
    FETCH_INCOMPLETE = _Declared("fetch_incomplete", Default.WARN)
    NEWER_COMMIT = _Declared("newer_commit", Default.GUARD)
    OLD_REVIEW = _Declared("old_review", Default.WARN)
    ON_CHANGE_NOT_RUN = _Declared("on_change_not_run", Default.WARN)
    OTHER_MACHINE = _Declared("other_machine", Default.GUARD)
    OWNER_NOT_KEPT = _Declared("owner_not_kept", Default.GUARD)
    RETRY_DIFFERS = _Declared("retry_differs", Default.WARN)
    REVIEW_ALREADY_APPLIED = _Declared("review_already_applied", Default.GUARD)
    ROLLOUT_STOPPED = _Declared("rollout_stopped", Default.GUARD)
    RUN_OUTDATED = _Declared("run_outdated", Default.GUARD)
    STATE_NOT_KEPT = _Declared("state_not_kept", Default.WARN)
    STDIN_NOT_READ = _Declared("stdin_not_read", Default.ERROR)
    TARGET_BUSY = _Declared("target_busy", Default.WARN)
    TARGET_LEFT_OUT = _Declared("target_left_out", Default.WARN)
    TASK_REMOVED = _Declared("task_removed", Default.WARN)
    UNLISTED_DELETION = _Declared("unlisted_deletion", Default.WARN)

    # Files and folders
    AMBIGUOUS_LINE = _Declared("ambiguous_line", Default.ERROR)
    ARCHIVE_ENCODING_GUESSED = _Declared("archive_encoding_guessed", Default.WARN)
    BLANK_PATH = _Declared("blank_path", Default.GUARD)
    CHECKOUT_OWNED_BY_ROOT = _Declared("checkout_owned_by_root", Default.WARN)
    DECOMPOSED_NAME = _Declared("decomposed_name", Default.WARN)
    DOWNLOAD_IS_WEB_PAGE = _Declared("download_is_web_page", Default.GUARD)
    EMPTY_DOWNLOAD = _Declared("empty_download", Default.GUARD)
    FILE_HAS_MOVED = _Declared("file_has_moved", Default.ERROR)
    FILES_STRIPPED = _Declared("files_stripped", Default.WARN)
    FOLDER_EMPTIED = _Declared("folder_emptied", Default.GUARD)
    FOLDER_NOT_SEARCHABLE = _Declared("folder_not_searchable", Default.ERROR)
    GROUP_WRITTEN_AS_TEXT = _Declared("group_written_as_text", Default.ERROR)
    IGNORED_FILES_KEPT = _Declared("ignored_files_kept", Default.WARN)
    LFS_POINTER = _Declared("lfs_pointer", Default.GUARD)
    LINK_INTO_MEMORY = _Declared("link_into_memory", Default.ERROR)
    LITERAL_WILDCARD = _Declared("literal_wildcard", Default.ERROR)
    LOCAL_CHANGES_DISCARDED = _Declared("local_changes_discarded", Default.GUARD)
    LOW_DISK_SPACE = _Declared("low_disk_space", Default.WARN)
    MATCH_SPANS_LINES = _Declared("match_spans_lines", Default.GUARD)
    MIXED_ENCODING = _Declared("mixed_encoding", Default.ERROR)
    NOT_EXECUTABLE = _Declared("not_executable", Default.WARN)
    OLDER_VERSION = _Declared("older_version", Default.GUARD)
    OTHERS_FILES_DELETED = _Declared("others_files_deleted", Default.GUARD)
    PRIVATE_FILE_IN_HOME = _Declared("private_file_in_home", Default.WARN)
    PRIVATE_SOURCE = _Declared("private_source", Default.GUARD)
    SETTING_WITHOUT_EFFECT = _Declared("setting_without_effect", Default.ERROR)
    SHARED_BLOCK_MARKER = _Declared("shared_block_marker", Default.GUARD)
    SUBMODULE_MISSING = _Declared("submodule_missing", Default.WARN)

    # Commands and the system
    APPS_REMOVED_FOR_ONE_ACCOUNT = _Declared("apps_removed_for_one_account", Default.WARN)
    AUTOLOGIN_MAY_FAIL = _Declared("autologin_may_fail", Default.WARN)
    BACKGROUND_PROCESS_KILLED = _Declared("background_process_killed", Default.ERROR)
    CONDITION_NOT_EVALUATED = _Declared("condition_not_evaluated", Default.ERROR)
    CONSOLE_SIGNED_IN = _Declared("console_signed_in", Default.WARN)
    FIREWALL_INACTIVE = _Declared("firewall_inactive", Default.WARN)
    FIREWALL_WIDE_OPEN = _Declared("firewall_wide_open", Default.ERROR)
    FROM_SCRIPT = _Declared("from_script", Default.WARN)
    HOSTNAME_MAY_REVERT = _Declared("hostname_may_revert", Default.WARN)
    INCOMPLETE_DIFF = _Declared("incomplete_diff", Default.WARN)
    LOGIN_IMPOSSIBLE = _Declared("login_impossible", Default.GUARD)
    LOGIN_KEY_REMOVED = _Declared("login_key_removed", Default.GUARD)
    NEEDS_FIRST_SIGN_IN = _Declared("needs_first_sign_in", Default.WARN)
    ON_CHANGE_WITHOUT_RESTART = _Declared("on_change_without_restart", Default.ERROR)
    OTHER_PACKAGES_REMOVED = _Declared("other_packages_removed", Default.GUARD)
    OUTBOUND_LOCAL_PORTS = _Declared("outbound_local_ports", Default.ERROR)
    PACKAGE_HELD = _Declared("package_held", Default.WARN)
    PACKAGE_OPERATION_REPAIRED = _Declared("package_operation_repaired", Default.WARN)
    PACKAGE_SCOPE_IGNORED = _Declared("package_scope_ignored", Default.WARN)
    PACKAGE_SOURCE_UNREADABLE = _Declared("package_source_unreadable", Default.WARN)
    PASSWORD_NOT_COMPARED = _Declared("password_not_compared", Default.WARN)
    PROFILE_FOLDER_TAKEN = _Declared("profile_folder_taken", Default.WARN)
    SCREEN_CHECK_TOO_SHORT = _Declared("screen_check_too_short", Default.WARN)
    SCREEN_DARK = _Declared("screen_dark", Default.WARN)
    SERVICE_NEVER_STARTS = _Declared("service_never_starts", Default.WARN)
    SERVICE_STILL_STARTS = _Declared("service_still_starts", Default.WARN)
    SETTING_DENIED = _Declared("setting_denied", Default.WARN)
    SSH_KEY_IGNORED = _Declared("ssh_key_ignored", Default.WARN)
    STORED_PASSWORD_LOST = _Declared("stored_password_lost", Default.GUARD)
    TASK_NEEDS_SIGN_IN = _Declared("task_needs_sign_in", Default.WARN)
    UNEXPANDED_VARIABLE = _Declared("unexpanded_variable", Default.ERROR)

    # Apps and the desktop
    APP_BACKGROUND_SERVER = _Declared("app_background_server", Default.WARN)
    APP_CANNOT_WRITE = _Declared("app_cannot_write", Default.WARN)
    APP_COMMAND_MISSING = _Declared("app_command_missing", Default.WARN)
    APP_EDITS_SAVED = _Declared("app_edits_saved", Default.GUARD)
    APP_EXCLUDED_FILES_STAY = _Declared("app_excluded_files_stay", Default.WARN)
    APP_EXIT_CODE_LOST = _Declared("app_exit_code_lost", Default.WARN)
    APP_KILLED = _Declared("app_killed", Default.WARN)
    APP_LINK_LEAVES_BUILD = _Declared("app_link_leaves_build", Default.WARN)
    APP_OTHER_COPY = _Declared("app_other_copy", Default.WARN)
    APP_REMARK = _Declared("app_remark", Default.WARN)
    APP_RESTARTS_ITSELF = _Declared("app_restarts_itself", Default.WARN)
    APP_UNKNOWN = _Declared("app_unknown", Default.WARN)
    APP_UNKNOWN_FILES = _Declared("app_unknown_files", Default.WARN)
    BROWSER_ACCOUNT_MISSING = _Declared("browser_account_missing", Default.WARN)
    BROWSER_MISSING = _Declared("browser_missing", Default.WARN)
    BROWSER_NOT_CLOSED = _Declared("browser_not_closed", Default.WARN)
    BROWSER_PAGE_MISSING = _Declared("browser_page_missing", Default.WARN)
    BROWSER_REPLACED = _Declared("browser_replaced", Default.ERROR)
    DESKTOP_MISSING = _Declared("desktop_missing", Default.WARN)
    DESKTOP_WILL_CLOSE = _Declared("desktop_will_close", Default.WARN)
    KIOSK_CONTENT_EMPTY = _Declared("kiosk_content_empty", Default.ERROR)
    KIOSK_EXTRAS_MISSING = _Declared("kiosk_extras_missing", Default.WARN)
    KIOSK_HOURS_AMBIGUOUS = _Declared("kiosk_hours_ambiguous", Default.ERROR)
    KIOSK_OUTPUT_MISSING = _Declared("kiosk_output_missing", Default.WARN)
    KIOSK_OWNS_SCREEN = _Declared("kiosk_owns_screen", Default.ERROR)
    KIOSK_PAGE_NEEDS_SERVER = _Declared("kiosk_page_needs_server", Default.ERROR)
    KIOSK_URL_IS_FILE = _Declared("kiosk_url_is_file", Default.ERROR)
    MEDIA_UNPLAYABLE = _Declared("media_unplayable", Default.GUARD)
    POINTER_STAYS_VISIBLE = _Declared("pointer_stays_visible", Default.WARN)
    SLIDE_RULE_UNREAD = _Declared("slide_rule_unread", Default.WARN)

    # Plugins
    FROM_PLUGIN = _Declared("from_plugin", Default.WARN)
    PLUGIN_APPLY_WITHOUT_EFFECT = _Declared("plugin_apply_without_effect", Default.ERROR)
    PLUGIN_BAD_SCHEMA = _Declared("plugin_bad_schema", Default.WARN)
    PLUGIN_BATCH_INTERRUPTED = _Declared("plugin_batch_interrupted", Default.WARN)
    PLUGIN_CANNOT_START = _Declared("plugin_cannot_start", Default.ERROR)
    PLUGIN_CLEANUP_FAILED = _Declared("plugin_cleanup_failed", Default.WARN)
    PLUGIN_CONFIG_CHANGED = _Declared("plugin_config_changed", Default.GUARD)
    PLUGIN_DATA_UNDELIVERED = _Declared("plugin_data_undelivered", Default.WARN)
    PLUGIN_FILES_UNPINNED = _Declared("plugin_files_unpinned", Default.WARN)
    PLUGIN_LARGE_MESSAGE = _Declared("plugin_large_message", Default.WARN)
    PLUGIN_LEFT_PROCESSES = _Declared("plugin_left_processes", Default.WARN)
    PLUGIN_LOGIN_BUNDLED = _Declared("plugin_login_bundled", Default.ERROR)
    PLUGIN_NEEDS_UV = _Declared("plugin_needs_uv", Default.WARN)
    PLUGIN_PARAM_DEPRECATED = _Declared("plugin_param_deprecated", Default.WARN)
    PLUGIN_PATH_UNDECLARED = _Declared("plugin_path_undeclared", Default.GUARD)
    PLUGIN_PROTOCOL_VIOLATION = _Declared("plugin_protocol_violation", Default.WARN)
    PLUGIN_SLOW_START = _Declared("plugin_slow_start", Default.WARN)
    PLUGIN_STDOUT_NOISE = _Declared("plugin_stdout_noise", Default.WARN)
    PLUGIN_WORLD_WRITABLE = _Declared("plugin_world_writable", Default.WARN)
    PLUGIN_WROTE_IN_CHECK = _Declared("plugin_wrote_in_check", Default.ERROR)
    WIRE_TRACE_INCOMPLETE = _Declared("wire_trace_incomplete", Default.WARN)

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
        "source_in_current_folder",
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
