"""What a task requires of the target, so that validation can find tasks that undo each other."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple

from preflight.interfaces.module import Args
from preflight.project.nested import as_dict, as_list

EXISTENCE = "existence"
"""The aspect that ``ensure`` sets. Its value is whether the object exists."""


class Claim(NamedTuple):
    """One ``aspect`` of an object, such as its mode, and the ``value`` that a task gives it.

    ``subject`` is the kind of object and what identifies it, with its name first. Modules that
    manage the same objects use the same kind. Two ``destructive`` claims that differ are an error.
    A ``partial`` value is a set of members, which conflicts only with a whole set that lacks one.
    """

    subject: tuple[object, ...]
    aspect: str
    value: object
    fix: str = "keep one"
    destructive: bool = False
    partial: bool = False


Claims = Callable[[Args], Iterable[Claim]]
"""Takes a task's params, which may be invalid and may still contain templates."""


def claims_on(kind: str, identity: str, aspects: str = "") -> Claims:
    """Return the claims of a module with one object; both lists name params, between spaces."""

    def claims(args: Args) -> Iterator[Claim]:
        subject = (kind, *map(args.get, identity.split()))
        ensure = args.get("ensure", "present")
        if ensure in ("present", "absent"):
            yield Claim(subject, EXISTENCE, ensure == "present")
        for name in aspects.split():
            if args.get(name) is not None:
                yield Claim(subject, repr(name), args[name])

    return claims


def claims_on_each(param: str, claims: Claims, key: str = "name") -> Claims:
    """Return the claims of a module whose ``param`` lists maps, or only the ``key`` of each."""
    return lambda args: (
        claim
        for entry in as_list(args.get(param))
        for claim in claims({**args, **(as_dict(entry) or {key: entry})})
    )


def content_claims(sources: str) -> Claims:
    """Return the claims of a module that writes the file ``dest`` from one of ``sources``."""

    def claims(args: Args) -> Iterator[Claim]:
        yield from claims_on("path", "dest", "mode owner group")(args)
        if content := [(name, args[name]) for name in sources.split() if name in args]:
            yield Claim(("path", args.get("dest")), "content", content)

    return claims
