"""Workers on other machines, reached through dask.distributed (the ``cluster`` extra)."""

from __future__ import annotations

import asyncio
import logging
import secrets
from collections.abc import AsyncGenerator, Awaitable, Callable, Collection, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from functools import partial
from itertools import starmap
from typing import Protocol, TypeVar, cast

from msgspec.structs import replace

from preflight import __version__
from preflight.engine.workers import relay
from preflight.engine.workers.exposure import secrets_of, unencrypted_hop, unencrypted_warning
from preflight.engine.workers.messages import WorkerSetup, encode_setup
from preflight.engine.workers.pool import WorkerPool, WorkerSpec
from preflight.errors import ConfigError
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import Playbook
from preflight.run.context import RunContext
from preflight.system.listing import first_few
from preflight.system.threads import run_in_thread
from preflight.warnings import NamedWarning, Warn
from preflight.warnings.policy import error_text

T = TypeVar("T")

_CONNECT_TIMEOUT_S = 10.0
_START_TIMEOUT_S = 20.0
_STOP_TIMEOUT_S = 10.0
_LOST_STOP_TIMEOUT_S = 1.0
_IDLE_TIMEOUT_S = 15.0  # workers stop after this long without a call from the main process


class _Scheduler(Protocol):
    async def identity(self, *, n_workers: int) -> Mapping[str, object]: ...


class _Security(Protocol):
    """The subset of ``distributed.Security`` in use: dask's TLS configuration."""

    tls_ca_file: str | None
    tls_client_cert: str | None
    tls_client_key: str | None

    def get_connection_args(self, role: str) -> Mapping[str, object]:
        """Load the certificate files."""
        ...


class _Client(Protocol):
    """The subset of ``distributed.Client`` in use."""

    scheduler: _Scheduler

    def run(
        self, function: Callable[..., Awaitable[T]], *args: object, workers: list[str]
    ) -> Awaitable[dict[str, T]]:
        """Call a function in dask processes, bypassing the task scheduler."""
        ...

    async def close(self) -> None: ...


class ClusterChannel:
    """The channel to a worker that a dask process has started."""

    def __init__(self, client: _Client, address: str) -> None:
        self._client = client
        self._address = address
        self._key = secrets.token_hex(8)
        self._unsent = b""
        self._wakeup = asyncio.Event()
        self._exit_reason = ""
        self._lost_reason = f"no reply from the dask process at {address}"
        self._is_closed = False
        self._pending_calls: set[asyncio.Timeout] = set()

    async def open(self, folder: str) -> str:
        """Start the worker. Return an error message, or an empty string on success."""
        try:
            return await self._call(
                relay.begin, __version__, folder, _IDLE_TIMEOUT_S, within_s=_START_TIMEOUT_S
            )
        except OSError as exc:
            reason = str(exc) or f"no reply within {_START_TIMEOUT_S:g} s"
            return f"{reason}; the scheduler must be able to connect to that address"
        except Exception as exc:  # the remote side can raise anything
            return f"{type(exc).__name__}: {exc}"

    def send(self, data: bytes) -> None:
        self._unsent += data
        self._wakeup.set()

    async def pump(self) -> None:
        while await self._wakeup.wait() and not self._exit_reason:
            self._wakeup.clear()
            data, self._unsent = self._unsent, b""
            await self._try_call(relay.send, data)

    async def receive(self) -> bytes:
        """Return the next chunk from the worker, or empty bytes once it has exited."""
        data: bytes | None = b""
        while data == b"" and not self._exit_reason:
            data = await self._try_call(relay.receive)
        return data or b""

    def abandon(self) -> None:
        self._exit_reason = self._exit_reason or self._lost_reason
        self._wakeup.set()
        for deadline in self._pending_calls:
            if not deadline.expired():
                deadline.reschedule(0)

    async def close(self) -> str:
        """Stop the worker, even if it seems lost, and describe how it exited."""
        if not self._is_closed:
            self._is_closed = True
            lost, exit_reason = self._exit_reason, None
            with suppress(TimeoutError):
                async with asyncio.timeout(_LOST_STOP_TIMEOUT_S if lost else _STOP_TIMEOUT_S):
                    exit_reason = await self._try_call(relay.end)
            self._exit_reason = lost or exit_reason or self._lost_reason
            self.abandon()
        return self._exit_reason

    async def _try_call(self, function: Callable[..., Awaitable[T]], *args: object) -> T | None:
        try:
            return await self._call(function, *args)
        except Exception:  # dask, tornado and the OS all report a lost peer differently
            self._exit_reason = self._lost_reason
            self._wakeup.set()
            return None

    async def _call(
        self, function: Callable[..., Awaitable[T]], *args: object, within_s: float | None = None
    ) -> T:
        async with asyncio.timeout(within_s) as deadline:
            self._pending_calls.add(deadline)
            try:
                results = await self._client.run(
                    function, self._key, *args, workers=[self._address]
                )
            finally:
                self._pending_calls.remove(deadline)
        return results[self._address]


@asynccontextmanager
async def cluster_pool(
    address: str,
    count: int,
    setup: WorkerSetup,
    plans: Sequence[TargetPlan],
    playbook: Playbook,
    context: RunContext,
    warn: Callable[[NamedWarning], None],
) -> AsyncGenerator[WorkerPool]:
    """Start ``count`` workers for each dask process of the scheduler at ``address``.

    Local targets stay in the main process. Raises :class:`ConfigError`.
    """
    vault = setup.config.vault
    vault.stop_prompting()  # the workers would time out meanwhile
    plans = [plan for plan in plans if plan.host.transport != "local"]
    own_secrets = {plan.host.name: secrets_of(plan, vault, playbook) for plan in plans}
    setup = replace(setup, config=replace(setup.config, vault=vault.names_only()), secrets=[])
    async with connect(address) as client:
        specs, warnings = await start_workers(client, address, count, setup, plans, own_secrets)
        for warning in warnings:
            warn(warning)
        async with WorkerPool(specs, context) as pool:
            yield pool


async def start_workers(
    client: _Client,
    address: str,
    count: int,
    setup: WorkerSetup,
    plans: Sequence[TargetPlan],
    own_secrets: Mapping[str, Sequence[str]],
) -> tuple[list[WorkerSpec], list[NamedWarning]]:
    """Start the workers, and return them with warnings about processes, sites and secrets.

    Raises :class:`ConfigError` if that leaves a target without a worker of its site.
    """
    first_message = encode_setup(setup)
    specs: list[WorkerSpec] = []
    exposed: dict[str, set[str]] = {}  # the targets with secrets, by the address that lacks TLS
    problems: dict[str, str] = {}

    async def start(node: str, node_plans: list[TargetPlan]) -> None:
        names = frozenset(plan.host.name for plan in node_plans)
        hop, refusal = await run_in_thread(partial(unencrypted_hop, address, node)), ""
        if hop and setup.config.warning_policy.is_error(Warn.CLUSTER_UNENCRYPTED):
            # A task may compute the name of a secret, so the start of the run cannot know them all.
            refusal = error_text(
                unencrypted_warning("a secret", hop).text, Warn.CLUSTER_UNENCRYPTED
            )
        for _ in range(count):
            channel = ClusterChannel(client, node)
            if problem := await channel.open(setup.folder):
                problems[node] = f"--cluster: the worker at {node} can't be used: {problem}"
                return
            specs.append(WorkerSpec(channel, first_message, names, own_secrets, refusal))
            if hop and (with_secrets := {name for name in names if own_secrets.get(name)}):
                exposed.setdefault(hop, set()).update(with_secrets)

    resources = await _list_nodes(client, address)
    assignments = assign_by_site(plans, resources)
    await asyncio.gather(*starmap(start, assignments.items()))
    served = {name for spec in specs for name in spec.targets}
    for node, problem in problems.items():
        if any(plan.host.name not in served for plan in assignments[node]):
            await asyncio.gather(*(spec.channel.close() for spec in specs))
            raise ConfigError(problem)
    return specs, [
        *map(Warn.CLUSTER_WORKER_MISSING.saying, problems.values()),
        *site_warnings(plans, resources),
        *(
            unencrypted_warning(f"passwords or secrets of {first_few(sorted(names))}", hop)
            for hop, names in sorted(exposed.items())
        ),
    ]


async def _list_nodes(client: _Client, address: str) -> dict[str, frozenset[str]]:
    """Return the resources of each dask process. Raises :class:`ConfigError` if none exists."""
    identity = await client.scheduler.identity(n_workers=-1)
    nodes = cast("Mapping[str, Mapping[str, object]]", identity["workers"])
    if not nodes:
        raise ConfigError(f"--cluster {address}: the scheduler has no workers: start one")
    return {
        name: frozenset(cast("Mapping[str, object]", details["resources"]))
        for name, details in nodes.items()
    }


def assign_by_site(
    plans: Sequence[TargetPlan], resources: Mapping[str, Collection[str]]
) -> dict[str, list[TargetPlan]]:
    """Return the plans that each dask process may run.

    A target whose ``site`` variable names a resource goes to the processes with that resource.
    Other targets go to processes without a resource, or to any process if all have one.
    """
    sites = {plan.host.name: str(plan.vars.get("site", "")) for plan in plans}
    without_site = [node for node, labels in resources.items() if not labels]
    assignments: dict[str, list[TargetPlan]] = {}
    for plan in plans:
        matching = [node for node, labels in resources.items() if sites[plan.host.name] in labels]
        for node in matching or without_site or resources:
            assignments.setdefault(node, []).append(plan)
    return assignments


def site_warnings(
    plans: Sequence[TargetPlan], resources: Mapping[str, Collection[str]]
) -> list[NamedWarning]:
    """Return a warning for each site whose targets fall to the workers of other sites."""
    if not all(resources.values()):
        return []
    served = {label for labels in resources.values() for label in labels}
    sites = {str(plan.vars.get("site", "")) for plan in plans}
    return [
        Warn.CLUSTER_WORKER_MISSING.saying(
            f"--cluster: no worker has the resource {site!r}, so the targets of that site are run "
            f"from {', '.join(sorted(served))}: start a worker there, or correct the variable site"
        )
        for site in sorted(sites - served - {""})
    ]


@asynccontextmanager
async def connect(address: str) -> AsyncGenerator[_Client]:
    """Connect to a cluster with the certificates from dask's configuration."""
    try:
        import distributed
    except ImportError:
        hint = "install it in the same environment: pip install distributed"
        raise ConfigError(f"--cluster needs dask.distributed: {hint}") from None
    for name in ("distributed", "distributed.client"):  # the engine reports losses itself
        logging.getLogger(name).setLevel(logging.CRITICAL)
    security = distributed.Security()
    if address.startswith("tls://"):
        _validate_certificates(address, security)
    connecting = distributed.Client(
        address,
        security=security,
        asynchronous=True,
        set_as_default=False,
        timeout=_CONNECT_TIMEOUT_S,
    )
    try:
        # dask's annotations describe the blocking client.
        client = cast("_Client", await connecting)
    except (OSError, TimeoutError, ValueError, TypeError) as exc:
        message = f"--cluster {address}: cannot reach the scheduler: {exc}"
        if address.startswith("tls://"):
            message += "; check that each side trusts the other's certificate authority"
        raise ConfigError(message) from exc
    try:
        yield client
    finally:
        with suppress(TimeoutError):  # a frozen scheduler never confirms
            async with asyncio.timeout(_LOST_STOP_TIMEOUT_S):
                await client.close()


def _validate_certificates(address: str, security: _Security) -> None:
    """Raise :class:`ConfigError` if a TLS file is missing or unusable."""
    files = {
        "ca-file": security.tls_ca_file,
        "client.cert": security.tls_client_cert,
        "client.key": security.tls_client_key or security.tls_client_cert,
    }
    for name, path in files.items():
        setting = f"distributed.comm.tls.{name}"
        if not path:
            variable = "DASK_" + setting.replace(".", "__").replace("-", "_").upper()
            hint = f"set {setting} in dask's configuration, or {variable}"
            raise ConfigError(f"--cluster {address} needs certificates: {hint}")
        try:
            if "\n" not in path:  # dask also accepts the PEM text itself
                open(path, "rb").close()
        except OSError as exc:
            raise ConfigError(f"--cluster {address}: {setting}: {path}: {exc.strerror}") from exc
    try:
        security.get_connection_args("client")
    except (OSError, ValueError) as exc:
        message = f"--cluster {address}: the files of distributed.comm.tls can't be used: {exc}"
        raise ConfigError(message) from exc
