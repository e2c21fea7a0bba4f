"""The catalogue of warnings, and the value that carries a name and a text."""

from __future__ import annotations

from collections.abc import Sequence
from enum import StrEnum, auto

from preflight.errors import Problem

_MAX_TASK_NAMES = 3


class Warn(StrEnum):
    """The stable name of a warning. Each has an entry in docs/reference/warnings.md.

    Both have the same groups, each in alphabetical order. A released name that is deleted moves
    to ``RETIRED``.
    """

    # The project and the inventory
    ANSIBLE_SETTING_LOST = auto()
    ANSIBLE_VAULT = auto()
    DUPLICATE_ADDRESS = auto()
    HOST_LEFT_OUT = auto()
    HOST_NAMED_LIKE_GROUP = auto()
    INVALID_WATCH_SETTING = auto()
    MISREAD_VALUE = auto()
    TEMPLATE_NOT_RENDERED = auto()
    TOTALS_ROW = auto()
    UNUSED_LOGIN_COLUMN = auto()
    VARS_FILE_IGNORED = auto()

    # Playbooks and templates
    CONFLICTING_TASKS = auto()
    CONSTANT_CONDITION = auto()
    HIDDEN_BY_BUILTIN = auto()
    HIDDEN_VARIABLE = auto()
    INVALID_PARAM = auto()
    JOINED_OVERRIDES = auto()
    LOGIN_ENVIRONMENT = auto()
    LOST_BACKSLASHES = auto()
    MISSING_SOURCE = auto()
    NEVER_TAG = auto()
    NOTHING_TO_DO = auto()
    PARAMS_NOT_VALIDATED = auto()
    UNDEFINED_NAME = auto()
    UNEXPANDED_PATH = auto()
    UNKNOWN_GROUP = auto()
    UNUSED_OVERRIDE = auto()
    VALUE_IS_TEXT = auto()
    WRONG_VERSION_TEST = auto()

    # Secrets and security
    HOST_KEY_NOT_SAVED = auto()
    HOST_NOT_VERIFIED = auto()
    PLAINTEXT_PASSWORD = auto()
    READABLE_SECRET = auto()
    SECRET_AS_TEXT = auto()
    SECRET_UNREADABLE = auto()
    UNQUOTED_SECRET = auto()
    WRONG_RECIPIENTS = auto()

    # Runs
    BROKEN_TARGET_ABSENT = auto()
    BUNDLE_INCOMPLETE = auto()
    BUNDLED_PLUGIN_MAY_FAIL = auto()
    CHANGES_NOT_KEPT = auto()
    CHECKOUT_OUTDATED = auto()
    CLUSTER_WORKER_MISSING = auto()
    CUSTOM_FACT_FAILED = auto()
    EARLIER_RESULT_DIFFERS = auto()
    EMPTY_TAGS = auto()
    EMPTY_WAVE = auto()
    ENGINE_FOR_ONE_PLATFORM = auto()
    ENGINE_OUTDATED = auto()
    FETCH_INCOMPLETE = auto()
    NEWER_COMMIT = auto()
    OLD_REVIEW = auto()
    ON_CHANGE_NOT_RUN = auto()
    OWNER_NOT_KEPT = auto()
    RETRY_DIFFERS = auto()
    REVIEW_ALREADY_APPLIED = auto()
    ROLLOUT_STOPPED = auto()
    STATE_NOT_KEPT = auto()
    STDIN_NOT_READ = auto()
    TARGET_BUSY = auto()
    TARGET_LEFT_OUT = auto()
    TASK_REMOVED = auto()
    UNLISTED_DELETION = auto()

    # Files and folders
    AMBIGUOUS_LINE = auto()
    ARCHIVE_ENCODING_GUESSED = auto()
    CHECKOUT_OWNED_BY_ROOT = auto()
    DECOMPOSED_NAME = auto()
    DOWNLOAD_IS_WEB_PAGE = auto()
    FILE_HAS_MOVED = auto()
    FILES_STRIPPED = auto()
    FOLDER_EMPTIED = auto()
    FOLDER_NOT_SEARCHABLE = auto()
    GROUP_WRITTEN_AS_TEXT = auto()
    IGNORED_FILES_KEPT = auto()
    INLINE_TEMPLATE_TAG = auto()
    LFS_POINTER = auto()
    LINE_IN_MATCH_BLOCK = auto()
    LINK_INTO_MEMORY = auto()
    LITERAL_WILDCARD = auto()
    LOCAL_CHANGES_DISCARDED = auto()
    LOW_DISK_SPACE = auto()
    MATCH_SPANS_LINES = auto()
    MIXED_ENCODING = auto()
    NOT_EXECUTABLE = auto()
    OLDER_VERSION = auto()
    OTHERS_FILES_DELETED = auto()
    PRIVATE_FILE_IN_HOME = auto()
    PRIVATE_SOURCE = auto()
    SUBMODULE_MISSING = auto()

    # Commands and the system
    APPS_REMOVED_FOR_ONE_ACCOUNT = auto()
    AUTOLOGIN_MAY_FAIL = auto()
    BACKGROUND_PROCESS_KILLED = auto()
    CONDITION_NOT_EVALUATED = auto()
    CONSOLE_SIGNED_IN = auto()
    FIREWALL_INACTIVE = auto()
    FIREWALL_SETTINGS_LOST = auto()
    FIREWALL_WIDE_OPEN = auto()
    FROM_SCRIPT = auto()
    HOSTNAME_MAY_REVERT = auto()
    INCOMPLETE_DIFF = auto()
    LOGIN_IMPOSSIBLE = auto()
    NEEDS_FIRST_SIGN_IN = auto()
    ON_CHANGE_WITHOUT_RESTART = auto()
    OTHER_PACKAGES_REMOVED = auto()
    OUTBOUND_LOCAL_PORTS = auto()
    PACKAGE_HELD = auto()
    PACKAGE_OPERATION_REPAIRED = auto()
    PACKAGE_SCOPE_IGNORED = auto()
    PACKAGE_SOURCE_UNREADABLE = auto()
    PASSWORD_NOT_COMPARED = auto()
    PROFILE_FOLDER_TAKEN = auto()
    SCREEN_CHECK_TOO_SHORT = auto()
    SCREEN_DARK = auto()
    SCRIPT_ERROR_IGNORED = auto()
    SERVICE_NEVER_STARTS = auto()
    SERVICE_STILL_STARTS = auto()
    SETTING_DENIED = auto()
    SHEBANG_IGNORED = auto()
    SSH_KEY_IGNORED = auto()
    STORED_PASSWORD_LOST = auto()
    TASK_NEEDS_SIGN_IN = auto()
    UNEXPANDED_VARIABLE = auto()

    # Apps and the desktop
    APP_BACKGROUND_SERVER = auto()
    APP_CANNOT_WRITE = auto()
    APP_COMMAND_MISSING = auto()
    APP_EDITS_SAVED = auto()
    APP_EXCLUDED_FILES_STAY = auto()
    APP_EXIT_CODE_LOST = auto()
    APP_KILLED = auto()
    APP_LINK_LEAVES_BUILD = auto()
    APP_OTHER_COPY = auto()
    APP_REMARK = auto()
    APP_RESTARTS_ITSELF = auto()
    APP_UNKNOWN = auto()
    APP_UNKNOWN_FILES = auto()
    BROWSER_ACCOUNT_MISSING = auto()
    BROWSER_MISSING = auto()
    BROWSER_NOT_CLOSED = auto()
    BROWSER_PAGE_MISSING = auto()
    DESKTOP_MISSING = auto()
    DESKTOP_WILL_CLOSE = auto()
    KIOSK_CONTENT_EMPTY = auto()
    KIOSK_EXTRAS_MISSING = auto()
    KIOSK_HOURS_AMBIGUOUS = auto()
    KIOSK_OUTPUT_MISSING = auto()
    KIOSK_OWNS_SCREEN = auto()
    KIOSK_URL_IS_FILE = auto()
    MEDIA_UNPLAYABLE = auto()
    POINTER_STAYS_VISIBLE = auto()
    SLIDE_RULE_UNREAD = auto()

    # Plugins
    FROM_PLUGIN = auto()
    PLUGIN_BAD_SCHEMA = auto()
    PLUGIN_CLEANUP_FAILED = auto()
    PLUGIN_CONFIG_CHANGED = auto()
    PLUGIN_DATA_UNDELIVERED = auto()
    PLUGIN_FILES_UNPINNED = auto()
    PLUGIN_LARGE_MESSAGE = auto()
    PLUGIN_LEFT_PROCESSES = auto()
    PLUGIN_LOGIN_BUNDLED = auto()
    PLUGIN_NEEDS_UV = auto()
    PLUGIN_PATH_UNDECLARED = auto()
    PLUGIN_PROTOCOL_VIOLATION = auto()
    PLUGIN_SLOW_START = auto()
    PLUGIN_STDOUT_NOISE = auto()
    PLUGIN_WORLD_WRITABLE = auto()
    PLUGIN_WROTE_IN_CHECK = auto()
    SOURCE_IN_CURRENT_FOLDER = auto()
    WIRE_TRACE_INCOMPLETE = auto()

    def saying(self, text: str) -> NamedWarning:
        """Return this warning with its text, which gives the cause and the fix."""
        return NamedWarning(self, text)

    def about(self, problem: Problem) -> NamedWarning:
        """Return this warning with the text and the location of ``problem``."""
        return self.saying(problem.message).at(problem)


RETIRED = frozenset({"changed_variable"})
"""The names of warnings that no longer exist. A project may still list them, without effect."""

FORMER_NAMES: dict[str, str] = {Warn.HIDDEN_BY_BUILTIN: Warn.HIDDEN_VARIABLE}
"""The name that a warning shared in an earlier release. Settings for that name still apply."""


class NamedWarning(Problem):
    """A warning. Its ``message`` is its ``text`` after the names of the ``tasks`` it concerns.

    ``is_waived`` means that its task ignores it. ``str()`` leaves out the name: see ``labelled``.
    One that ``is_advisory`` stays a warning even if the project has made its name an error.
    """

    __slots__ = ("is_advisory", "is_waived", "name", "tasks", "text")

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
        moved.is_advisory = self.is_advisory
        moved.file, moved.line = place.file, place.line
        moved.column, moved.pointer = place.column, place.pointer
        return moved

    def with_text(self, text: str) -> NamedWarning:
        """Return this warning with another text, such as its own after a path."""
        return NamedWarning(
            self.name,
            text,
            tasks=self.tasks,
            is_waived=self.is_waived,
            is_advisory=self.is_advisory,
        ).at(self)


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
