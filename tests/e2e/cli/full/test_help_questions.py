"""The expensive tests of ``../test_help_questions.py``."""

from preflight_tui.command.shared.docs.ranking import search
from tests.e2e.cli.test_help_questions import QUESTIONS


def test_most_questions_lead_to_their_answer() -> None:
    not_first: list[str] = []
    not_listed: list[str] = []
    for question, pages in QUESTIONS.items():
        hits = [section.page for section in search(question)[:4]]
        if hits[0] not in pages.split():
            not_first.append(question)
        if set(hits).isdisjoint(pages.split()):
            not_listed.append(question)
    assert len(not_first) <= 0.3 * len(QUESTIONS), not_first
    assert len(not_listed) <= 0.1 * len(QUESTIONS), not_listed
