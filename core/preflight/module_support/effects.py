"""The parts from which built-in modules declare their effects.

Params may be invalid or still contain templates, and those that are not known may be absent.
"""

from __future__ import annotations

import posixpath

from preflight.interfaces.effects import (
    CONTENT,
    EDITED,
    EXISTENCE,
    READS_EVERYTHING,
    Claim,
    Effects,
    GuardPath,
    Touch,
    on_path,
    undeclared,
)
from preflight.interfaces.module import Args
from preflight.interfaces.resources import path_resource
from preflight.module_support.params import is_windows_path
from preflight.parsing.nested import as_dict, as_list, texts_in


def no_effects(_args: Args) -> Effects:
    """Return the effects of a module that neither changes the target nor reads a path."""
    return Effects()


def configured_by(*paths: str) -> tuple[Touch, ...]:
    """Return the touches of a module whose check names its object, which ``paths`` configure."""
    return tuple(Touch("reads", path_resource(path)) for path in paths)


def ensured(args: Args, param: str) -> tuple[Touch, ...]:
    """Return what ``ensure`` does to the path in ``param``."""
    return on_path("deletes" if is_absent(args) else "writes", args.get(param))


def is_absent(args: Args) -> bool:
    return args.get("ensure") == "absent"


def excludes(args: Args) -> list[str]:
    """Return the patterns for what a task leaves alone in its folder."""
    return texts_in([args.get("exclude"), args.get("keep")])


def path_in(folder: object, path: object) -> str:
    """Return ``path``, resolved against ``folder`` if it is relative, or "" if it is not set."""
    if not isinstance(path, str) or not path:
        return ""
    if not isinstance(folder, str) or is_windows_path(path):
        return path
    return posixpath.join(folder, path)


def guard_path_of(args: Args) -> GuardPath | None:
    """Return the guard path of a task with ``creates``."""
    if "creates" not in args:
        return None
    return GuardPath(args["creates"], args.get("working_dir"), args.get("dest"))


def command_effects(args: Args, *tests: str) -> Effects:
    """Return the effects of a command. ``tests`` name the params that run a test of the user's."""
    folder = args.get("working_dir")
    if any(args.get(test) for test in tests):
        effects = Effects((READS_EVERYTHING,), "installation")
    elif created := path_in(folder, args.get("creates")):
        effects = Effects(on_path("tests", created) + on_path("edits", created), "installation")
    else:
        effects = Effects(reach="action")
    start_folder = folder if isinstance(folder, str) else ""
    return effects._replace(guard_path=guard_path_of(args), start_folder=start_folder)


def plugin_effects(args: Args) -> Effects:
    """A plugin declares nothing. If it has ``creates``, that is taken to mean what it does here."""
    return undeclared(args)._replace(guard_path=guard_path_of(args))


def claims_on(args: Args, kind: str, identity: str, aspects: str = "") -> tuple[Claim, ...]:
    """Return the claims on one object. Both lists name params, separated by spaces."""
    subject = (kind, *map(args.get, identity.split()))
    claims: list[Claim] = []
    ensure = args.get("ensure", "present")
    if ensure in ("present", "absent"):
        claims.append(Claim(subject, EXISTENCE, ensure == "present"))
    given = [name for name in aspects.split() if args.get(name) is not None]
    claims += [Claim(subject, repr(name), args[name]) for name in given]
    return tuple(claims)


def claims_on_each(
    args: Args, param: str, kind: str, identity: str, aspects: str, *, ignore_case: bool = False
) -> tuple[Claim, ...]:
    """Return the claims on the objects that ``param`` lists, as maps or only by their names."""
    name_field = identity.split()[0]
    claims: list[Claim] = []
    for entry in as_list(args.get(param)):
        fields = as_dict(entry) or {name_field: entry}
        claims += claims_on({**args, **fields}, kind, identity, aspects)
    return tuple(claim._replace(ignores_case=ignore_case) for claim in claims)


def content_claims(args: Args, sources: str, *, allows_edits: bool = False) -> tuple[Claim, ...]:
    """Return the claims of a module that writes the file ``dest`` from one of ``sources``."""
    claims = claims_on(args, "path", "dest", "mode owner group")
    if content := [(name, args[name]) for name in sources.split() if name in args]:
        claims += (Claim(("path", args.get("dest")), CONTENT, content, allows_edits=allows_edits),)
    return claims


def edit_claim(path: object) -> Claim:
    """Return the claim of an edit, which conflicts with a task that sets the whole content."""
    fix = "make this edit in the file's source, or set create_only in a file task"
    return Claim(("path", path), CONTENT, EDITED, fix)


def with_permissions(intent: str, args: Args) -> str:
    """Add the mode, owner and group that a task sets to its intent."""
    names = [name for name in ("mode", "owner", "group") if args.get(name) is not None]
    details = ", ".join(f"{name} {args[name]}" for name in names)
    return f"{intent} ({details})" if details else intent
