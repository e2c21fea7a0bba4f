"""The side of the operator, for the passwords of SSH logins.

Sudo's password goes to machines that have let us in. This one goes to whatever answers at an
address. So each question is about one machine, and the others get its answer only on request.
"""

from __future__ import annotations

from preflight.run.sudo.messages import SudoAnswer, SudoNeed


class LoginPasswords:
    """The answers of one run. ``accepted``, by target and account, may outlast the run."""

    def __init__(self, accepted: dict[tuple[str, str], str]) -> None:
        self._accepted = accepted
        self._shared: SudoAnswer | None = None
        self._refused: set[tuple[str, str]] = set()  # target and password

    def record(self, need: SudoNeed, answer: SudoAnswer, *, accepted: bool) -> None:
        if accepted:
            self._accepted[need.target, need.account] = answer.password
            if answer.is_shared:
                self._shared = answer
        else:
            # Another command may have got the new password meanwhile.
            if self._accepted.get((need.target, need.account)) == answer.password:
                del self._accepted[need.target, need.account]
            self._refused.add((need.target, answer.password))

    def accepted_by(self, need: SudoNeed) -> SudoAnswer | None:
        password = self._accepted.get((need.target, need.account))
        return SudoAnswer(password=password) if password else None

    def answer_for(self, need: SudoNeed) -> SudoAnswer | None:
        if (own := self.accepted_by(need)) or need.is_lookup:  # a key may yet work there
            return own
        if self._shared and (need.target, self._shared.password) not in self._refused:
            return self._shared
        return None

    def has_refused(self, target: str) -> bool:
        return any(name == target for name, _ in self._refused)
