"""Pack loop items into batch requests and track their results.

Batching changes only the number of messages, never an outcome. See docs/plugins/protocol.md.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence

import msgspec
from msgspec.structs import replace

from preflight.errors import PreflightError, Reason
from preflight.events.from_text.changes import read_change
from preflight.interfaces.module import CheckResult, Item, ItemResult
from preflight.plugins.protocol import BatchResult, CheckResponse, Response
from preflight.plugins.results import Outcome, failure_of
from preflight.plugins.rpc.messages import decode, escape_line_ends

Accept = Callable[[Response, int], Outcome]  # takes the item's index; see results.accept

_MAX_ITEMS = 1000
_MAX_BYTES = 8 * 1024 * 1024  # larger messages gain nothing; the peer's limit may be lower
_LIMIT_SHARE = 0.75  # stay below the warning at 80% of the peer's limit


class Batch:
    """The encoded params of one batch request and the items still awaiting a result."""

    def __init__(self, params: bytes, indexes: Sequence[int], *, flags: Sequence[str]) -> None:
        members = "".join(f'"{flag}":true,' for flag in flags)
        self.params = b"{%b%b" % (members.encode(), params[1:])
        self.recheck = "recheck" in flags
        self.has_stopped = False  # at a failed item, as the request asked
        self._stops_on_error = "stop_on_error" in flags
        self.indexes = frozenset(indexes)
        self._pending = dict.fromkeys(indexes)

    @property
    def pending(self) -> list[int]:
        """The indexes of the unreported items, in order."""
        return list(self._pending)

    def report_results(
        self,
        results: Sequence[BatchResult],
        method: str,
        report: Callable[[ItemResult], None],
        warn: Callable[[str], None],
        accept: Accept,
    ) -> None:
        """Report results, ignoring duplicates and warning about unknown indexes.

        Duplicates are normal: the final response may repeat a ``progress`` notification.
        """
        for result in results:
            if result.index in self._pending:
                del self._pending[result.index]
                self.has_stopped |= self._stops_on_error and bool(result.error)
                if self.recheck:
                    report(_rechecked_result(result, accept))
                else:
                    report(_item_result(result, method, accept))
            elif result.index not in self.indexes:
                warn(f"received a result for item {result.index}, which was not in the batch")

    def fail_pending(
        self, exc: PreflightError, report: Callable[[ItemResult], None], limit: int | None = None
    ) -> None:
        """Fail the items that were not reported, or the first ``limit`` of them."""
        for index in self.pending[:limit]:
            del self._pending[index]
            report(ItemResult(index=index, failure=exc))


def split_batches(
    items: Sequence[Item],
    *,
    shared: frozenset[str],
    concurrency: int,
    limit_bytes: int,
    flags: Sequence[str] = (),
) -> Iterator[Batch]:
    """Split items into requests, sending the shared args once per request."""
    first = items[0].args if items else {}
    common = {name: value for name, value in first.items() if name in shared}
    head = escape_line_ends(msgspec.json.encode(common))  # escapes count toward the limit
    max_bytes = max(1, min(_MAX_BYTES, int(limit_bytes * _LIMIT_SHARE)) - len(head))
    group: list[bytes] = []
    indexes: list[int] = []
    size = 0
    for item in items:
        args = {name: value for name, value in item.args.items() if name not in common}
        entry: dict[str, object] = {"index": item.index, "args": args}
        if item.after_failure:
            entry["interrupted"] = True
        raw = escape_line_ends(msgspec.json.encode(entry))
        if group and (size + len(raw) > max_bytes or len(group) >= _MAX_ITEMS):
            yield Batch(_params(head, group, concurrency), indexes, flags=flags)
            group, indexes, size = [], [], 0
        group.append(raw)
        indexes.append(item.index)
        size += len(raw) + 1
    if group:
        yield Batch(_params(head, group, concurrency), indexes, flags=flags)


def _params(common: bytes, items: Sequence[bytes], concurrency: int) -> bytes:
    return b'{"common":%b,"items":[%b],"concurrency":%d}' % (common, b",".join(items), concurrency)


def _rechecked_result(result: BatchResult, accept: Accept) -> ItemResult:
    """Read the result of an apply with its ``check``, or of a check that needed no apply."""
    try:
        if result.check is None:
            if result.needs_change is not False and not result.error:
                raise ValueError("it has neither check nor a needs_change of false")
            return replace(_item_result(result, "check_batch", accept), changed=False)
        response = decode(msgspec.Raw(msgspec.json.encode(result.check)), CheckResponse)
        accept(response, result.index)
    except ValueError as exc:
        message = f"apply_batch returned an invalid result for this item: {exc}"
        return ItemResult(
            index=result.index, failure=PreflightError(Reason.PLUGIN_PROTOCOL, message)
        )
    except PreflightError as exc:
        return ItemResult(index=result.index, failure=exc)
    check = CheckResult(needs_change=True, changes=[*map(read_change, response.changes)])
    return replace(_item_result(result, "apply_batch", accept), check=check)


def _item_result(result: BatchResult, method: str, accept: Accept) -> ItemResult:
    try:
        outcome = accept(result, result.index)
    except PreflightError as exc:
        return ItemResult(index=result.index, failure=exc)
    failure = failure_of(result) if result.error else None
    is_check = method == "check_batch"
    cannot_predict = is_check and failure is None and outcome.cannot_predict is True
    if failure is not None and not is_check:
        failure.has_changed = outcome.changed
    if failure is None and is_check and result.needs_change is None:
        message = "check_batch returned no needs_change (true or false) for this item"
        failure = PreflightError(Reason.PLUGIN_PROTOCOL, message)
    return ItemResult(
        index=result.index,
        needs_change=result.needs_change is True or cannot_predict,
        message=result.message,
        failure=failure,
        changes=[*map(read_change, result.changes)],
        changed=is_check or outcome.changed is not False,
        needs_restart=outcome.needs_restart,
        cannot_predict=cannot_predict,
        is_skipped=outcome.skipped is True,
    )
