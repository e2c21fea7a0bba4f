"""The words of the question for a password, in the console and on a terminal."""

from __future__ import annotations

from typing import NamedTuple

from preflight.run.sudo.questions import Question
from preflight_tui.views.text.sanitize import plain
from preflight_tui.views.text.wording import join_names

STORE_LOGIN = "To store a password, see `preflight help ssh password`."
_MAX_NAMES = 5


class QuestionText(NamedTuple):
    """``need`` is empty while no machine waits, and ``refusal`` if none has refused a password."""

    need: str
    refusal: str
    offers_login: bool
    is_login: bool = False


def describe(question: Question) -> QuestionText:
    if login := question.login:
        need = plain(f"{login.target} needs the login password of {login.account}.")
        if login.key_problem:
            need += f"\nYour key {plain(login.key_problem)}."
        key = f"\nIts host key is {login.host_key}" if login.host_key else ""
        return QuestionText(need + key, _refusal(question), offers_login=False, is_login=True)
    need = f"sudo needs a password on {name_machines(question.targets)}."
    return QuestionText(need if question.targets else "", _refusal(question), question.offers_login)


def _refusal(question: Question) -> str:
    risk = "Another wrong one may lock the account."
    if question.refused:
        return f"{name_machines(question.refused)} refused the password. {risk}"
    if question.outdated:
        return f"{name_machines(question.outdated)} refused the stored password. {risk}"
    return ""


def name_machines(names: list[str]) -> str:
    return plain(join_names(names, _MAX_NAMES))
