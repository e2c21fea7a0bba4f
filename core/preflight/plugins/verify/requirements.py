"""The conformance requirements and their stable ids.

An id is ``V2-<group>-<number>`` and is never reused. Version 3 of the protocol has the same
requirements and ids. Each source is a section of docs/plugins/protocol.md.
"""

from __future__ import annotations

from typing import Literal, TypeAlias

import msgspec

Need: TypeAlias = Literal["stated", "params", "batch", "recheck", "schema"]

NEEDS: dict[Need, str] = {
    "stated": "unspecified in the base protocol (the plugin states no max_message_bytes)",
    "params": "specify --params",
    "batch": "the plugin does not offer preflight-tui/batch",
    "recheck": "the plugin does not offer preflight-tui/recheck",
    "schema": "the plugin has no schema",
}
"""Each precondition, with the reason shown when it is unmet."""

GROUPS: dict[str, str] = {
    "HS": "handshake",
    "OR": "order",
    "FR": "framing",
    "ID": "ids",
    "SO": "stdout hygiene",
    "OV": "oversize",
    "EO": "end of input",
    "SC": "schema",
    "IM": "idempotence",
    "GR": "grace",
    "CA": "cancel",
    "CO": "cancel at every operation",
    "KO": "kill at every operation",
    "BA": "batch = per item",
    "EX": "extensions",
    "DV": "device",
}


BASELINE_ID = "V2-IM-01"
"""The prerequisite of every requirement about the plugin's effect on a target."""

LIVENESS_ID = "V2-OR-06"
"""The prerequisite of every requirement that is tested with a check."""


class Requirement(msgspec.Struct, frozen=True, kw_only=True):
    """A conformance requirement. It is skipped unless all of ``after`` passed."""

    id: str
    text: str
    source: str
    needs: tuple[Need, ...] = ()
    after: tuple[str, ...] = ("V2-HS-01",)

    @property
    def group(self) -> str:
        return GROUPS[self.id.split("-")[1]]

    @property
    def concerns_target_state(self) -> bool:
        """Whether the requirement concerns the plugin's effect on the target."""
        return self.id.split("-")[1] in ("IM", "KO", "BA")


def _rule(id: str, source: str, text: str, *needs: Need, after: str = "V2-HS-01") -> Requirement:
    return Requirement(id=id, source=source, text=text, needs=needs, after=tuple(after.split()))


REQUIREMENTS: tuple[Requirement, ...] = (
    _rule("V2-HS-01", "3", "initialize is answered with a result within 10 s", after=""),
    _rule("V2-HS-02", "3", "the result's version range includes 2 or 3"),
    _rule("V2-HS-03", "3", "the reported name matches the file name"),
    _rule("V2-HS-04", "2", "version, capabilities and max_message_bytes have the correct types"),
    _rule("V2-HS-05", "3", "an offer of only version 9 is refused with -32010"),
    _rule(
        "V2-HS-06",
        "1",
        "unknown members and unknown capabilities in initialize are ignored",
        after=LIVENESS_ID,
    ),
    _rule(
        "V2-OR-01", "2", "a call before initialize is refused with -32011; initialize still works"
    ),
    _rule(
        "V2-OR-02",
        "2",
        "a second initialize is refused with -32011; the session continues",
        after=LIVENESS_ID,
    ),
    _rule("V2-OR-03", "3", "nothing is sent before initialize is answered"),
    _rule(
        "V2-OR-04",
        "2",
        "output comes before the result of its call, never after",
        after=LIVENESS_ID,
    ),
    _rule(
        "V2-OR-05",
        "2",
        "a call is answered only after its operations finish",
        "params",
        after=BASELINE_ID,
    ),
    _rule("V2-OR-06", "2", "a check is answered within 10 s, even if with an error"),
    _rule("V2-FR-01", "1", "every frame is a JSON-RPC 2.0 request, notification or response"),
    _rule(
        "V2-FR-02", "1", "unknown members and unknown notifications are ignored", after=LIVENESS_ID
    ),
    _rule("V2-FR-03", "1", "split and coalesced frames are accepted", after="V2-FR-02"),
    _rule("V2-FR-04", "1", "\\r\\n is accepted, and blank lines are ignored", after=LIVENESS_ID),
    _rule(
        "V2-FR-05",
        "1",
        "a line that is not a JSON object does not end the session",
        "stated",
        after=LIVENESS_ID,
    ),
    _rule("V2-FR-06", "1", "a byte order mark before the first frame is tolerated", "stated"),
    _rule("V2-FR-07", "1", "a last line without a newline is accepted", "stated"),
    _rule("V2-ID-01", "1", "an integer id is echoed unchanged", after=LIVENESS_ID),
    _rule(
        "V2-ID-02",
        "1",
        'string ids, 0, "" and -1 are echoed unchanged',
        "stated",
        after=LIVENESS_ID,
    ),
    _rule("V2-ID-03", "1", "there are no duplicate or unsolicited responses"),
    _rule(
        "V2-ID-04",
        "2",
        "an unknown method is refused with -32601; the session continues",
        after=LIVENESS_ID,
    ),
    _rule("V2-ID-05", "1", "null, boolean, float and structured ids get -32600, null id", "stated"),
    _rule("V2-ID-06", "1", "an id may be reused after its response", after=LIVENESS_ID),
    _rule(
        "V2-ID-07",
        "1",
        "an id in flight gets -32600; the first call continues",
        "stated",
        "params",
        after=BASELINE_ID,
    ),
    _rule("V2-SO-01", "1", "stdout carries frames and no other text"),
    _rule(
        "V2-OV-01",
        "1",
        "a line over its limit gets -32020; the session continues",
        "stated",
        after=LIVENESS_ID,
    ),
    _rule("V2-OV-02", "1", "a line of exactly its limit is accepted", "stated", after=LIVENESS_ID),
    _rule(
        "V2-OV-03",
        "1",
        "no frame is larger than preflight's max_message_bytes",
        "stated",
        "params",
        after=BASELINE_ID,
    ),
    _rule("V2-EO-01", "5", "its whole process group exits within 3 s after stdin closes"),
    _rule("V2-EO-02", "5", "it exits if stdin closes before initialize", after="V2-EO-01"),
    _rule(
        "V2-EO-03",
        "5",
        "it exits if stdin closes during a handle operation",
        "params",
        after="V2-EO-01 V2-IM-01",
    ),
    _rule(
        "V2-SC-01", "6", "its schemas are JSON Schema 2020-12 without external references", "schema"
    ),
    _rule(
        "V2-SC-02",
        "6",
        "the given params satisfy its params_schema",
        "schema",
        "params",
        after="V2-SC-01",
    ),
    _rule(
        "V2-IM-01",
        "2",
        "check and apply with the given params succeed",
        "params",
        after=LIVENESS_ID,
    ),
    _rule("V2-IM-02", "2", "check changes nothing on the target", "params", after=BASELINE_ID),
    _rule(
        "V2-IM-03", "2", "after an apply, check finds nothing to do", "params", after=BASELINE_ID
    ),
    _rule(
        "V2-IM-04", "2", "a second apply succeeds and changes nothing", "params", after=BASELINE_ID
    ),
    _rule("V2-GR-01", "4", "a cancelled call is answered within 2 s", "params", after=BASELINE_ID),
    _rule(
        "V2-GR-02",
        "4",
        "a cancel immediately after its request is not lost",
        "stated",
        "params",
        after="V2-GR-01",
    ),
    _rule("V2-CA-01", "4", "a cancel for an unknown or finished id is ignored", after=LIVENESS_ID),
    _rule(
        "V2-CA-02",
        "4",
        "a cancelled call cancels its pending operation",
        "params",
        after="V2-GR-01",
    ),
    _rule(
        "V2-CO-01",
        "4",
        "a call cancelled at any operation is answered within 2 s",
        "params",
        after="V2-GR-01",
    ),
    _rule(
        "V2-CO-02",
        "4",
        "after a cancel at any operation, the session accepts the next call",
        "params",
        after="V2-CO-01",
    ),
    _rule(
        "V2-CO-03",
        "4",
        "after any clean-up, the next run ends like an uninterrupted one",
        "params",
        after="V2-CO-02",
    ),
    _rule(
        "V2-KO-01",
        "5",
        "after a kill at any operation, the next run reaches the same state",
        "params",
        after="V2-IM-01 V2-IM-04",
    ),
    _rule(
        "V2-BA-01",
        "6",
        "check_batch gives the same results as check",
        "batch",
        "params",
        after=BASELINE_ID,
    ),
    _rule(
        "V2-BA-02",
        "6",
        "apply_batch has the same effect as apply",
        "batch",
        "params",
        after="V2-BA-01",
    ),
    _rule(
        "V2-BA-03",
        "6",
        "common is overlaid with an item's own args",
        "batch",
        "params",
        after="V2-BA-01",
    ),
    _rule(
        "V2-BA-04",
        "6",
        "recheck decides each item after the one before it",
        "recheck",
        "params",
        after="V2-BA-02",
    ),
    _rule("V2-EX-01", "6", "check and apply succeed with become", "params", after=BASELINE_ID),
    _rule(
        "V2-EX-02",
        "6",
        "data, warnings, needs_restart and progress are valid",
        "params",
        after=BASELINE_ID,
    ),
    _rule(
        "V2-EX-03",
        "6",
        "a file that may not be read is not overwritten",
        "params",
        after=BASELINE_ID,
    ),
    _rule(
        "V2-EX-04",
        "6",
        "copies have valid params, and check only compares",
        "params",
        after=BASELINE_ID,
    ),
    _rule(
        "V2-EX-05",
        "6",
        "two processes with one run token answer alike",
        "params",
        after=BASELINE_ID,
    ),
    _rule("V2-EX-06", "6", "a secret is masked before it is shown", "params", after=BASELINE_ID),
    _rule("V2-EX-07", "6", "forwards have valid params", "params", after=BASELINE_ID),
    _rule("V2-EX-08", "6", "it reports its outcomes truthfully", "params", after="V2-IM-02"),
    _rule("V2-EX-09", "6", "validate answers without a target", "params"),
    _rule("V2-DV-01", "6", "a silent device is no success, and does not delay a cancel", "params"),
)
"""All requirements, in evaluation and display order."""

BY_ID = {requirement.id: requirement for requirement in REQUIREMENTS}
