"""The handler context: the cancellation signal and the negotiated session details."""

from __future__ import annotations

import signal
from contextlib import suppress
from queue import Empty
from threading import Lock, Thread, get_ident
from time import sleep

from preflight_sdk.errors import Cancelled
from preflight_sdk.process import INTERRUPT_SIGNAL, interrupt_thread
from preflight_sdk.results import Inventory, RunInfo

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from pathlib import Path
    from types import FrameType
    from typing import Protocol, TypeVar

    T = TypeVar("T")

    class Waiter(Protocol):
        """A queue-like object to notify on cancellation."""

        def put(self, item: None, /) -> None:
            """Receive the notification."""
            ...


_NO_RUN = RunInfo()
_NO_INVENTORY = Inventory()

_RETRY_S = 0.02


class Wakeup:
    """Wakes one waiting thread. Signals that arrive before it waits count as one.

    ``SimpleQueue`` has the same methods, but will not do. In Python 3.11, its ``get`` waits forever
    if the thread is held up until the timeout has passed.
    """

    def __init__(self) -> None:
        self._lock = Lock()  # held while there is no signal
        self._lock.acquire()

    def put(self, item: None, /) -> None:
        """Send the signal. This never blocks."""
        with suppress(RuntimeError):  # the last one is still unread
            self._lock.release()

    def get(self, timeout: float | None) -> None:
        """Wait for the signal. Raises Empty on timeout; None waits forever."""
        if not self._lock.acquire(timeout=-1 if timeout is None else timeout):
            raise Empty


class Context:
    """The thread-safe cancellation signal of one call.

    ``run`` and ``config`` hold the data that the host sent once for the whole run. ``become``
    is the account that the host runs this call's operations as, or empty for the login.
    ``interrupted`` says that an earlier apply of this task or item may have stopped halfway.
    ``apply_follows`` says that nobody reads this check's diff, and that ``apply`` is called next if
    the check asks for it.
    ``inventory`` describes the target, for a plugin with ``needs_inventory``. In ``validate``,
    ``unknown_params`` names the params that still contain a template or a secret's reference.
    ``allowed`` has the names of the findings that the user has overruled for the task.
    """

    def __init__(
        self,
        version: int = 2,
        capabilities: Iterable[str] = (),
        *,
        run: RunInfo = _NO_RUN,
        config: dict[str, object] | None = None,
        parent: Context | None = None,
        plugin: str = "",
        become: str = "",
        interrupted: bool = False,
        apply_follows: bool = False,
        cache_dir: Path | None = None,
        inventory: Inventory = _NO_INVENTORY,
    ) -> None:
        self._mutex: Lock = Lock() if parent is None else parent._mutex
        self._set = False
        self._noticed = False
        self._wakeups: list[Waiter] = []
        self._children: set[Context] = set()
        self._parent = parent
        self.version = version
        self.capabilities = frozenset(capabilities)
        self.run = run
        self.config: dict[str, object] = {} if config is None else config
        self.plugin = plugin
        self.become = become
        self.interrupted = interrupted
        self.apply_follows = apply_follows
        self.inventory = inventory
        self.unknown_params: frozenset[str] = frozenset()
        self.allowed: frozenset[str] = frozenset() if parent is None else parent.allowed
        self._cache_dir = cache_dir
        # What the call has seen of the target, which may explain an exception.
        self.files_read: set[str] = set()
        self.saw_failure = False

    @property
    def cache_dir(self) -> Path:
        """A private folder of this plugin on the controller, shared by all targets and runs."""
        from preflight_sdk import cache  # slows startup, and few plugins need it

        return cache.open_folder(self._cache_dir or cache.default_folder(self.plugin))

    def cached(self, key: str, create: Callable[[Path], object]) -> Path:
        """Return the file or folder for ``key``, calling ``create(path)`` only if there is none.

        One process creates it while the others wait. It appears whole or not at all, and is kept
        until it has been unused for 30 days, so ``key`` must change when the content does.
        """
        from preflight_sdk import cache

        folder, run = self.cache_dir, self.run.token
        return cache.cached(folder, key, lambda new: self._whole(create(new)), self._pause, run)

    def once(self, key: str, work: Callable[[], T]) -> T:
        """Return the JSON result of ``work``, which only one target of the run calls.

        The others wait for it. If it fails, is cancelled or is killed, the next one tries. Once
        its exception has ended two targets' calls, those that are waiting raise it too.
        """
        from preflight_sdk import cache

        folder = self.cache_dir
        return cache.once(folder, self.run.token, key, lambda: self._whole(work()), self._pause)

    def _whole(self, result: T) -> T:
        """Reject the result of a cancelled call, whose work may have returned early."""
        self.raise_if_cancelled()
        return result

    def _pause(self, seconds: float) -> None:
        self.wait(seconds)
        self.raise_if_cancelled()

    @property
    def cancelled(self) -> bool:
        """Whether the host has cancelled this call."""
        if self._set:
            self._noticed = True
        return self._set

    @property
    def is_set(self) -> bool:
        """Like ``cancelled``, but without recording that the handler has seen the cancellation."""
        return self._set

    def wait(self, seconds: float | None = None) -> bool:
        """Sleep until cancelled or for at most ``seconds``. Return whether cancelled."""
        wakeup = Wakeup()
        self.add_wakeup(wakeup)
        wait_on(wakeup, seconds)
        self.remove_wakeup(wakeup)
        return self.cancelled

    def interruptible(self) -> Interruptible:
        """Return a context manager in which cancellation interrupts blocking calls.

        Use it around downloads, ``subprocess.run`` and ``time.sleep``. On Windows and in concurrent
        items, Cancelled is raised only when the block ends.
        """
        return Interruptible(self)

    def raise_if_cancelled(self) -> None:
        """Raise Cancelled if the host has cancelled this call."""
        if self.cancelled:
            raise Cancelled("the host cancelled this call")

    def raise_if_unnoticed(self) -> None:
        """Raise Cancelled unless the handler has already seen it and may be cleaning up."""
        if self._set and not self._noticed:
            self.raise_if_cancelled()

    def has_capability(self, name: str) -> bool:
        """Return whether both sides listed the capability."""
        return name in self.capabilities

    def cancel(self) -> None:
        """Set the signal and wake all waiters. Idempotent."""
        wakeups: list[Waiter] = []
        # Mark every child first, or a woken item could let a sibling start an operation.
        with self._mutex:
            contexts: list[Context] = [self]
            for context in contexts:
                context._set = True
                wakeups += context._wakeups
                contexts += context._children
                context._wakeups, context._children = [], set()
        for wakeup in wakeups:
            wakeup.put(None)

    def child(self) -> Context:
        """Return a context that is cancelled with this one but can end earlier."""
        child = Context(
            self.version,
            self.capabilities,
            run=self.run,
            config=self.config,
            parent=self,
            plugin=self.plugin,
            become=self.become,
            interrupted=self.interrupted,
            apply_follows=self.apply_follows,
            cache_dir=self._cache_dir,
            inventory=self.inventory,
        )
        with self._mutex:
            if not self._set:
                self._children.add(child)
                return child
        child.cancel()
        return child

    def end(self) -> None:
        """End this context and cancel anything that the handler left waiting on it."""
        self.cancel()
        if self._parent is not None:
            with self._mutex:
                self._parent._children.discard(self)

    def add_wakeup(self, wakeup: Waiter) -> None:
        """Put None into ``wakeup`` on cancellation, or now if already cancelled."""
        with self._mutex:
            if not self._set:
                self._wakeups.append(wakeup)
                return
        wakeup.put(None)

    def remove_wakeup(self, wakeup: Waiter) -> None:
        """Undo :meth:`add_wakeup`."""
        with self._mutex:
            if wakeup in self._wakeups:
                self._wakeups.remove(wakeup)


class CleanupContext(Context):
    """The context of clean-up operations, which the call's cancel does not stop."""


def wait_on(wakeup: Wakeup, seconds: float | None) -> bool:
    """Wait for the signal. Return False on timeout; None waits forever."""
    try:
        wakeup.get(timeout=None if seconds is None else max(0.0, seconds))
    except Empty:
        return False
    return True


class Interruptible:
    """The context manager returned by :meth:`Context.interruptible`."""

    def __init__(self, ctx: Context) -> None:
        self._ctx = ctx
        self._thread = 0
        self._inside = False
        self._callers: set[FrameType] = set()

    def __enter__(self) -> None:
        import inspect  # slows startup, and is rarely needed

        self._ctx.raise_if_cancelled()
        if not INTERRUPT_SIGNAL:
            return
        try:
            self._previous_handler = signal.signal(INTERRUPT_SIGNAL, self._interrupt)
        except ValueError:  # only the main thread can be interrupted
            return
        self._thread = get_ident()
        frame = inspect.currentframe()
        # All callers count: a helper that opens the block may leave the stack while it is open.
        while frame and (frame := frame.f_back):
            self._callers.add(frame)
        self._inside = True
        self._ctx.add_wakeup(self)

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        self._inside = False
        if self._thread:
            self._callers.clear()
            self._ctx.remove_wakeup(self)
            signal.signal(INTERRUPT_SIGNAL, self._previous_handler or signal.SIG_DFL)
        if kind is None:
            self._ctx.raise_if_cancelled()

    def put(self, _: None) -> None:
        """Receive the cancellation on the reader thread."""
        Thread(target=self._signal_thread, daemon=True).start()

    def _signal_thread(self) -> None:
        # Repeat, because a signal that arrives just before a system call does not interrupt it.
        while self._inside:
            interrupt_thread(self._thread)
            sleep(_RETRY_S)

    def _interrupt(self, number: int, frame: FrameType | None) -> None:
        if not self._inside or not self._ctx.is_set:
            return
        while frame is not None:
            if str(frame.f_globals.get("__name__")).startswith("preflight_sdk."):
                return  # SDK operations raise on their own; never interrupt a partly written frame
            if frame in self._callers:
                break
            frame = frame.f_back
        self._inside = False  # interrupt only once, so that cleanup can run
        self._ctx.raise_if_cancelled()
