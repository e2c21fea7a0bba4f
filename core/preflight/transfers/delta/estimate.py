"""Tell a check how much ``sender.py`` would save. This writes nothing on the target."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

from preflight.interfaces.transfers import Savings
from preflight.system.threads import run_in_thread
from preflight.transfers.arrived import Arrived
from preflight.transfers.delta import bases
from preflight.transfers.delta.compression import compressed_ratio
from preflight.transfers.delta.patches import Recipe, divide
from preflight.transfers.delta.planner import BlockSearch, Planner


async def estimate_savings(planner: Planner, arrived: Arrived) -> Savings | None:
    """Return the savings on a slow connection, or ``None`` without old files or after an error."""
    with planner.optional("estimate the upload"):
        await planner.find_relatives()
        if planner.old.dest.entries:
            return await _savings(planner, arrived)
    return None


async def _savings(planner: Planner, arrived: Arrived) -> Savings:
    incomplete = planner.incomplete(arrived)
    copies = await planner.find_copies(incomplete)
    files = [file for file in incomplete if file not in copies]
    draft = await planner.draft(files, await planner.find_compressible(files))

    # Coarse blocks find a video's new tags, but little in a program. An apply compares more
    # closely, so it may send less of every file that could resemble its old version.
    search = BlockSearch(planner, coarse=True)
    media = [file for file in draft.to_search if bases.is_media(file.name)]
    recipes = draft.recipes(await search.ranges(media, draft.old_paths))
    rough = set(draft.to_search) - search.unrelated

    whole = set(files) - {recipe.file for recipe in recipes}
    rough_recipes = [recipe for recipe in recipes if recipe.file in rough]
    uncertain_bytes = arrived.missing_bytes(file.part for file in whole & rough)
    uncertain_bytes += await _payload_bytes(planner, rough_recipes, arrived)
    exact_recipes = [recipe for recipe in recipes if recipe.file not in rough]
    certain_bytes = arrived.missing_bytes(file.part for file in whole - rough)
    certain_bytes += await _payload_bytes(planner, exact_recipes, arrived)

    small = [file.part for file in whole if file.part.size < bases.SMALL_BYTES]
    if small and planner.can_gunzip:
        ratio = await run_in_thread(partial(compressed_ratio, sorted(small)))
        certain_bytes -= round(sum(part.size for part in small) * (1 - ratio))
    plain_bytes = arrived.missing_bytes(file.part for file in planner.files)
    return Savings(plain_bytes - certain_bytes - uncertain_bytes, uncertain_bytes)


async def _payload_bytes(planner: Planner, recipes: Sequence[Recipe], arrived: Arrived) -> int:
    patches = divide(recipes, arrived.lengths)
    if not planner.can_gunzip:
        return sum(patch.new_bytes for patch in patches)
    return await run_in_thread(lambda: sum(patch.estimate(planner.cache) for patch in patches))
