"""Mask secrets in text, including their quoted and encoded forms.

Short fragments of every form, the anchors, are searched for in one pass. The text is compared with
a whole form only where one of its anchors matches. An anchor leads to a bounded number of
comparisons, so the time stays linear however repetitive the secrets are.

The event bus masks every event with one :class:`Secrets`. It passes the output of programs through
a :class:`StreamMasker`, because a secret may be split between two chunks of output.

The terms of this file:

- A *form* is one way to write a secret: plain, quoted, escaped or encoded (``forms.py``).
- An *anchor* is a fragment of up to eight characters from the start, the end or the inside of a
  form. A *place* is a form and the offset of an anchor in that form (``anchors.py``).
- A *span* is a range of the text that is replaced with the mask.
- *Bounds* are the offsets at which a secret may have been cut: line boundaries and cut marks.
- *Unwrapped* and *squeezed* text has its padding removed, so that a secret is also found if a
  program has wrapped it over several lines (``wrapping.py``).

Text with escape sequences is searched twice: without them, and as it is (``_mask_around_escapes``).

Most text has no anchor and only takes the fast path, ``Secrets.is_clean``. For other text, begin
reading at ``Secrets.mask_chunk``. ``_spans_to_mask`` decides which partial matches are masked.
"""

from __future__ import annotations

import re
from bisect import bisect_left, bisect_right, insort
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from itertools import accumulate, pairwise
from operator import itemgetter

from preflight.events.masking.anchors import (
    ANCHOR_CHARS,
    BLOCK_CHARS,
    FRAGMENT_CHARS,
    Anchors,
    replace_surrogates,
)
from preflight.events.masking.forms import MIN_SECRET_CHARS, secret_forms
from preflight.events.masking.wrapping import PADDING, squeeze, unwrap
from preflight.system.terminal_text import without_sequences

MASK = "******"

_ELLIPSIS = "…"  # marks truncated text
_CUT_MARK = re.compile(r" ?(?:…|\.{3,}) ?")  # other programs' marks, which count as line boundaries
_SPELLED_CONTROL = re.compile(r"\\{1,4}(?:u00|x)(1b|07|0f)")
_MIN_UNMARKED_CHARS = 16  # of a secret that was cut without a mark; fewer may be a mere word
_CONTEXT_CHARS = 200  # context kept while a secret continues into the next chunk
_MAX_TRUNCATED_CHARS = 200  # how far before an ellipsis a truncated secret is searched for
_WINDOW_CHARS = 64 * 1024  # searched at a time, since every position may match

_Spans = list[tuple[int, int]]
_Mask = Callable[[Sequence[str]], Sequence[str]]
_Tail = tuple[str, str]  # the end of a stream so far: as it was, and unwrapped


def truncate(text: str, limit: int = 80) -> str:
    """Shorten a text with an ellipsis. For one that is not masked yet, see :mod:`.excerpts`."""
    return text if len(text) <= limit else text[: limit - 1] + _ELLIPSIS


class Secrets:
    """A growing set of secrets to mask."""

    def __init__(self, secrets: Iterable[str] = ()) -> None:
        self._known: set[str] = set()
        self._forms: set[str] = set()
        self._anchors = Anchors()
        self._sorted_forms: list[str] = []
        self._prefixes: set[str] = set()  # prefixes of the forms, one to seven characters long
        self._prefix_ends: set[str] = set()  # the last four characters of each prefix
        self._multiline: set[str] = set()  # forms whose lines are masked separately
        self._lines: set[str] = set()  # those lines, and the other forms of such secrets
        self._public: set[str] = set()
        for secret in secrets:
            self.add(secret)

    def __bool__(self) -> bool:
        return bool(self._forms)

    def copy(self) -> Secrets:
        return Secrets(self._known)

    def add(self, secret: str) -> None:
        """Mask ``secret`` from now on, unless it is shorter than four characters."""
        if len(secret) < MIN_SECRET_CHARS or secret in self._known:
            return
        self._known.add(secret)
        forms = secret_forms(secret)
        if _has_escapes([secret]):
            plain = map(_without_escapes, forms)
            forms = forms | {form for form in plain if len(form) >= MIN_SECRET_CHARS}
        for form in sorted(forms - self._forms):
            self._forms.add(form)
            insort(self._sorted_forms, form)
            if "\n" in secret and ("\n" in form or "\\n" in form):
                self._multiline.add(form)
            elif "\n" in secret.strip():
                self._lines.add(form)
            longest = min(ANCHOR_CHARS, len(form)) - 1
            if form[:longest] not in self._prefixes:  # otherwise its prefixes are already known
                prefixes = [form[:size] for size in range(1, longest + 1)]
                self._prefixes.update(prefixes)
                self._prefix_ends.update(prefix[-MIN_SECRET_CHARS:] for prefix in prefixes)
            self._anchors.add(form, may_be_cut=form not in self._multiline)

    def add_public(self, text: str) -> None:
        """Stop masking within ``text``, which is known not to come from a secret.

        The secret ``prod`` then leaves ``Set up production`` as it is. A secret that is the whole
        text, or that reaches beyond the text, is still masked.
        """
        self._public.add(text)

    def _outside_public(self, text: str, spans: _Spans) -> _Spans:
        for public in self._public:
            start = text.find(public)
            while start >= 0:
                end = start + len(public)
                spans = [
                    (first, last)
                    for first, last in spans
                    if first < start or last > end or text[first:last].strip() == public.strip()
                ]
                start = text.find(public, end)
        return spans

    def mask(self, text: str) -> str:
        """Return ``text`` with every secret masked."""
        return self.mask_lines((text,))[0] if text and self._forms else text

    def mask_lines(self, texts: Sequence[str]) -> Sequence[str]:
        """Mask secrets that may span lines. Return ``texts`` itself if nothing matches."""
        if _has_escapes(texts):
            return _mask_around_escapes(texts, self._mask_literally, self._mask_literally)
        return self._mask_literally(texts)

    def _mask_literally(self, texts: Sequence[str]) -> Sequence[str]:
        if not self._forms or self.is_clean("".join(texts), unwrap(texts)):
            return texts
        return self.mask_chunk(("", ""), texts, (), True)[0]

    def is_clean(self, text: str, unwrapped: str, ended: bool = True) -> bool:
        """Return whether ``text`` certainly needs no masking. This is the fast path.

        Unless the stream has ``ended``, the text must not end with the start of a secret either.
        """
        return (
            self._lacks_anchors(unwrapped)
            and (self._anchors.survive_unwrapping or self._lacks_anchors(text))
            and _ELLIPSIS not in text
            and (ended or not (self._ends_in_prefix(text) or self._ends_in_prefix(unwrapped)))
        )

    def _lacks_anchors(self, text: str) -> bool:
        try:
            return not self._anchors.search.occurs_in(text)
        except UnicodeEncodeError:  # a lone surrogate
            return False

    def _ends_in_prefix(self, text: str) -> bool:
        return text[-MIN_SECRET_CHARS:] in self._prefix_ends

    def mask_chunk(
        self, tail: _Tail, texts: Sequence[str], after: Sequence[str], ended: bool
    ) -> tuple[Sequence[str], _Tail]:
        """Mask the next lines of a stream. Return them and the ``tail`` for the next call.

        ``after`` is lookahead and is not returned. Unless the stream has ``ended``, a trailing
        prefix of a secret is masked if it has at least four characters; shorter ones are too
        common.
        """
        # Join the end of the previous chunk, these lines and the lookahead into one text.
        before, unwrapped = tail
        shown = whole = before + "".join(texts)
        if after:
            whole += "".join(after)
        prefix_chars = 0 if ended else self.trailing_prefix_length(whole, MIN_SECRET_CHARS)
        bounds = [0, len(before)] if before else [0]
        for text in texts:
            bounds.append(bounds[-1] + len(text))
        starts = bounds[len(bounds) - len(texts) - 1 : -1]
        if after:
            bounds.append(len(whole))

        # First find the secrets in the text as it is.
        spans = self._spans(whole, bounds)
        if prefix_chars:
            spans.append((len(whole) - prefix_chars, len(whole)))

        # Then find the secrets that are wrapped over several lines. That search begins with the
        # unwrapped tail, which is shorter than the real one, so its offsets must be shifted.
        rest = _without_long_matches(whole, spans)
        lines = [rest[start:end] for start, end in pairwise(bounds) if start >= len(before)]
        wrapped = self._wrapped_spans([unwrapped, *lines], ended)
        shift = len(before) - len(unwrapped)
        spans = _merge_spans(spans + [(first + shift, last + shift) for first, last in wrapped])
        if spans:
            spans = self._outside_public(whole, spans)
        masked = [
            _mask_spans(whole, spans, start, start + len(text))
            for start, text in zip(starts, texts, strict=True)
        ]

        # Keep a longer tail if a secret reaches the end of this chunk, since it may continue.
        end = len(shown.rstrip(PADDING))
        continues = any(first < len(shown) and end <= last for first, last in spans)
        kept = _CONTEXT_CHARS if continues else ANCHOR_CHARS
        return masked, (shown[-kept:], (unwrapped + unwrap(texts))[-kept:])

    def _wrapped_spans(self, texts: Sequence[str], ended: bool) -> Iterator[tuple[int, int]]:
        """Yield each line's part of the secrets that cross a break, as spans of the joined text."""
        unwrapped = unwrap(texts)
        if self._lacks_anchors(unwrapped) and not self._ends_in_prefix(unwrapped):
            return
        # Search the text without its padding. ``bounds`` are the offsets of the lines in that
        # squeezed text, and ``starts`` are the offsets of the same lines in the original.
        lines = [line for text in texts for line in text.splitlines(keepends=True)]
        parts = [squeeze(line) for line in lines]
        text, bounds = "".join(parts), [0, *accumulate(map(len, parts))]
        starts = [0, *accumulate(map(len, lines))]
        spans = self._spans(text, bounds)
        if not ended and (size := self.trailing_prefix_length(text, MIN_SECRET_CHARS)):
            spans.append((len(text) - size, len(text)))
        for first, last in spans:
            rows = range(bisect_right(bounds, first) - 1, bisect_left(bounds, last))
            # A match within one line does not cross a break, unless the next chunk continues it.
            if len(rows) == 1 and (ended or last < len(text)):
                continue
            # Translate each line's part of the match back to offsets in the original text.
            for row in rows:
                kept = [
                    at for at, char in enumerate(lines[row], starts[row]) if char not in PADDING
                ]
                if offsets := kept[max(0, first - bounds[row]) : last - bounds[row]]:
                    yield offsets[0], offsets[-1] + 1

    def trailing_prefix_length(self, text: str, minimum: int = 1) -> int:
        """Return the length of the secret prefix that ends ``text``, or 0 if below ``minimum``.

        Prefixes longer than seven characters are found by their anchor instead.
        """
        end = text[1 - ANCHOR_CHARS :]
        for start in range(len(end) - minimum + 1):
            if end[start:] in self._prefixes:
                return len(end) - start
        return 0

    def _find_anchors(self, text: str, base: int) -> list[tuple[str, int, int]]:
        """Return the anchors in the window at ``base``, with offsets relative to it."""
        window = replace_surrogates(text[base : base + _WINDOW_CHARS + ANCHOR_CHARS])
        return self._anchors.search.find_all(window)

    def _spans(self, text: str, bounds: Sequence[int]) -> _Spans:
        """Return the spans to mask. ``bounds`` are the offsets of line boundaries.

        For each anchor in the text, this lines up every form that has the anchor with the text, and
        extends the match in both directions. Three rules keep the time linear:

        - ``compared_to`` prevents a second comparison of a form in the same position.
        - Anchors inside a long match are ``skipped``, since that text is masked anyway.
        - An anchor with too many places is ``ambiguous``. Its surroundings are masked without a
          comparison, unless a complete match of a form already covers the anchor.

        None of these rules may leave a secret visible: a comparison is saved only if it has been
        made already, or if its text is masked anyway.

        For example, the text is ``pw=correct-horse``, and a form is ``correct-horse``. The form's
        first anchor has ``offset`` 0 and is found at ``anchor_start`` 3, so ``form_start`` is 3.
        The match extends from ``left`` 3 to ``right`` 16, which is complete and becomes a span.
        The form's last anchor gives the same ``form_start``, so it needs no second comparison.
        """
        if (_ELLIPSIS in text or "..." in text) and not self._lacks_anchors(text):
            # Every offset in a mark, since a dot or space next to it may belong to the secret.
            marks = (range(mark.start(), mark.end() + 1) for mark in _CUT_MARK.finditer(text))
            bounds = sorted(set(bounds).union(*marks))
        spans: _Spans = []
        compared_to: dict[tuple[str, int], int] = {}  # (form, form_start) -> end of the match
        ambiguous: list[int] = []  # blocks with too many places to compare
        skipped = range(0)  # a long match without its edges, where another place may match more
        complete_end = 0  # the end of the furthest complete match
        for window_start in range(0, len(text), _WINDOW_CHARS):
            if window_start in skipped and window_start + _WINDOW_CHARS in skipped:
                continue
            for anchor, anchor_start, anchor_end in self._find_anchors(text, window_start):
                anchor_start += window_start
                if anchor_start in skipped:
                    continue
                places, is_ambiguous = self._anchors.find(anchor, text, anchor_start)
                for form, offset in places:
                    form_start = anchor_start - offset  # negative if the text begins within it
                    is_new = compared_to.get((form, form_start), -1) < anchor_start
                    if is_new and _may_match(text, anchor_start, form, offset, bounds):
                        left, right = _matching_range(text, anchor_start, form, offset)
                        compared_to[form, form_start] = right
                        # The lines of a multi-line secret are forms of their own, so the whole form
                        # need not count as cut at a line boundary.
                        cut_bounds = () if form in self._multiline else bounds
                        spans += _spans_to_mask(left, right, form, form_start, cut_bounds)
                        # After a long match, start or extend the range that is skipped.
                        if right - left > 2 * FRAGMENT_CHARS:
                            head = skipped.start if left < skipped.stop else left + FRAGMENT_CHARS
                            skipped = range(head, max(skipped.stop, right - FRAGMENT_CHARS))
                        # A complete match explains the ambiguous anchors within it.
                        if right - left == len(form) and form not in self._lines:
                            complete_end = max(complete_end, right)
                            del ambiguous[bisect_left(ambiguous, left) :]
                # Unlike anchor_start, anchor_end is still relative to the window.
                if is_ambiguous and window_start + anchor_end > complete_end:
                    ambiguous.append(anchor_start)
        # Mask all that the comparisons could have added.
        spans += [
            (max(0, anchor_start - BLOCK_CHARS), min(len(text), anchor_start + FRAGMENT_CHARS))
            for anchor_start in ambiguous
        ]
        if _ELLIPSIS in text:
            spans += self._before_ellipses(text)
        return _merge_spans(spans)

    def _before_ellipses(self, text: str) -> Iterator[tuple[int, int]]:
        """Yield the spans of secrets that were truncated with an ellipsis."""
        end = text.find(_ELLIPSIS)
        while end >= 0:
            for start in range(max(0, end - _MAX_TRUNCATED_CHARS), end - MIN_SECRET_CHARS + 1):
                if text[start : start + MIN_SECRET_CHARS] not in self._prefixes:
                    continue
                at = bisect_left(self._sorted_forms, prefix := text[start:end])
                if any(form.startswith(prefix) for form in self._sorted_forms[at : at + 1]):
                    yield start, end
                    break
            end = text.find(_ELLIPSIS, end + 1)


def _has_escapes(texts: Sequence[str]) -> bool:
    text = "".join(texts)
    return "\x1b" in text or "\x9b" in text or ("\\" in text and ("u001b" in text or "x1b" in text))


def _without_escapes(text: str) -> str:
    """Remove escape sequences, even those that JSON or Python has spelled out."""
    return without_sequences(_SPELLED_CONTROL.sub(lambda found: chr(int(found[1], 16)), text))


def _mask_around_escapes(texts: Sequence[str], mask_plain: _Mask, mask_raw: _Mask) -> Sequence[str]:
    """Mask a secret that has escape sequences inside it, or that is inside one, as in a link.

    A line that shows a secret loses its sequences. Return ``texts`` itself if nothing matches.
    """
    plain = list(map(_without_escapes, texts))
    if (masked := mask_plain(plain)) is not plain:
        texts = [
            text if new == old else new for text, old, new in zip(texts, plain, masked, strict=True)
        ]
    return mask_raw(texts)


def _most_of(form: str) -> int:
    """Return the length from which a form's start or end is masked wherever it occurs."""
    return min(FRAGMENT_CHARS, max(_MIN_UNMARKED_CHARS, len(form) * 2 // 3))


def _may_match(text: str, start: int, form: str, offset: int, bounds: Sequence[int]) -> bool:
    """Return whether the anchor at ``start`` is part of enough text to be worth a comparison."""
    if 0 < offset < len(form) - BLOCK_CHARS:
        return text.startswith(form[offset : offset + BLOCK_CHARS], start)
    if not offset:  # the form's beginning, up to the end of a line
        size = min(len(form), ANCHOR_CHARS)
        size = bounds[bisect_left(bounds, start + size)] - start
        return text.startswith(form[: min(size, _most_of(form))], start)
    end = start + ANCHOR_CHARS  # its end, from the beginning of a line
    size = end - bounds[bisect_right(bounds, start) - 1]
    return text.endswith(form[-min(size, _most_of(form)) :], 0, end)


def _matching_range(text: str, start: int, form: str, offset: int) -> tuple[int, int]:
    """Extend a match of ``text[start]`` and ``form[offset]`` both ways, and return its span."""
    first = start - offset
    if first >= 0 and text.startswith(form, first):
        return first, first + len(form)
    left, right = start, start
    # Compare large slices first, and halve their size after each mismatch.
    step = max_step = min(1024, 1 << len(form).bit_length())
    while step:
        at = right - start + offset
        if right + step <= len(text) and text[right : right + step] == form[at : at + step]:
            right += step
        else:
            step //= 2
    step = max_step if offset else 0  # the match cannot extend before the form's start
    while step:
        at = left - start + offset
        if step <= min(left, at) and text[left - step : left] == form[at - step : at]:
            left -= step
        else:
            step //= 2
    return left, right


def _spans_to_mask(
    left: int, right: int, form: str, first: int, bounds: Sequence[int]
) -> Iterator[tuple[int, int]]:
    """Yield a match if it is complete, long, or cut by a line boundary.

    ``text[left:right]`` equals a part of ``form``, and the whole form would begin at ``first``.
    With empty ``bounds``, only a complete match or one of ``FRAGMENT_CHARS`` is masked.
    """
    last = first + len(form)
    if (left, right) == (first, last) or right - left >= FRAGMENT_CHARS:
        yield left, right
        return
    if not bounds:
        return
    if right - left >= _most_of(form):
        yield left, right
    if left == first:  # its beginning, at the end of a line
        end = bounds[bisect_right(bounds, right) - 1]
        if end - left >= ANCHOR_CHARS:
            yield left, end
    if right == last:  # its end, at the beginning of a line
        begin = bounds[bisect_left(bounds, left)]
        if right - begin >= ANCHOR_CHARS:
            yield begin, right


def _without_long_matches(text: str, spans: _Spans) -> str:
    """Blank the inside of long matches, so that a secret file is not compared again by line."""
    pieces: list[str] = []
    done = 0
    for first, last in spans:
        if (size := last - first - 2 * _CONTEXT_CHARS) > 0:
            pieces += [text[done : first + _CONTEXT_CHARS], "\0" * size]
            done = last - _CONTEXT_CHARS
    return "".join([*pieces, text[done:]])


def _merge_spans(spans: _Spans) -> _Spans:
    merged: _Spans = []
    for start, end in sorted(spans):
        if merged and start < merged[-1][1]:
            merged[-1] = merged[-1][0], max(end, merged[-1][1])
        else:
            merged.append((start, end))
    return merged


def _mask_spans(text: str, spans: _Spans, start: int, end: int) -> str:
    """Return ``text[start:end]`` with every overlapping span masked."""
    pieces: list[str] = []
    ended_before = bisect_right(spans, start, key=itemgetter(1))
    begun_before_end = bisect_left(spans, end, key=itemgetter(0))
    for first, last in spans[ended_before:begun_before_end]:
        pieces += [text[start : max(start, first)], MASK]
        start = min(last, end)
    return "".join([*pieces, text[start:end]])


class StreamMasker:
    """Keeps the tail of each stream as context for its next chunk."""

    def __init__(self, secrets: Secrets) -> None:
        self._secrets = secrets
        self._tails: dict[Hashable, dict[Hashable, _Tail]] = {}

    def mask(
        self,
        texts: Sequence[str],
        source: Hashable,
        stream: Hashable,
        after: Sequence[str] = (),
        ended: bool = False,
    ) -> Sequence[str]:
        """Mask the next chunks of a stream. Return ``texts`` itself if nothing matches.

        A trailing prefix of a secret is masked too, unless the stream has ``ended`` or the
        lookahead ``after`` rules it out.
        """
        if not (_has_escapes(texts) or (after and _has_escapes(after))):
            return self._mask_literally(texts, source, stream, after, ended)
        plain_after = list(map(_without_escapes, after))
        return _mask_around_escapes(
            texts,
            lambda plain: self._mask_literally(plain, source, stream, plain_after, ended),
            lambda raw: self._mask_literally(raw, source, (stream, "raw"), after, ended),
        )

    def _mask_literally(
        self,
        texts: Sequence[str],
        source: Hashable,
        stream: Hashable,
        after: Sequence[str],
        ended: bool,
    ) -> Sequence[str]:
        tails = self._tails.setdefault(source, {})
        tail = tails.get(stream, ("", ""))
        whole, unwrapped = tail[0] + "".join(texts), tail[1] + unwrap(texts)
        ahead = (whole + "".join(after), unwrapped + unwrap(after)) if after else (whole, unwrapped)
        if self._secrets.is_clean(*ahead, ended):
            tails[stream] = whole[-ANCHOR_CHARS:], unwrapped[-ANCHOR_CHARS:]
            return texts
        masked, tails[stream] = self._secrets.mask_chunk(tail, texts, after, ended)
        return masked

    def forget(self, source: Hashable) -> None:
        """Discard the context of a source that has finished."""
        self._tails.pop(source, None)
