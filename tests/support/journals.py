"""The rules of a journal's file, which hold on POSIX and on Windows."""

from datetime import UTC, datetime, timedelta

from preflight.notes.journal import decode_entry, journal_line, journal_name
from preflight.notes.storage import (
    JOURNAL_BYTES,
    JournalEntry,
    JournalTask,
    exchange,
    read_from,
    write_file,
)


def entry(run, days_ago=0, tasks=None, playbook="site"):
    at = datetime.now(UTC) - timedelta(days=days_ago)
    return JournalEntry(at=at, written_at=at, run=run, user="né", playbook=playbook, tasks=tasks)


async def assert_journal_is_bounded(target):
    name = journal_name(target.name)

    async def append(new, former=()):
        line = journal_line(target.name, new, former)
        assert await exchange(target, "", b"", journal=line) == ""
        data = await read_from(target, [name], 0)
        assert len(data) <= JOURNAL_BYTES
        assert await read_from(target, [name], 5) == data[5:]
        return [found.run for line in data.splitlines() if (found := decode_entry(line))]

    assert await read_from(target, [name], 0) == b""
    old, renamed = (journal_line(target.name, entry(str(n), n)).text for n in (402, 398))
    assert await write_file(target, name, f'junk\n{old}\n{{"at":"torn'.encode())
    assert await write_file(target, journal_name("former"), f"{old}\n{renamed}\n".encode())
    assert await append(entry("it's $new"), ["former"]) == ["402", "398", "it's $new"]

    assert "402" in await append(entry("wrong clock", days_ago=-800))

    # Commands that fill the journal remove older commands, and no apply.
    commands = (journal_line(target.name, entry(f"c{n}", playbook="")).text for n in range(2500))
    full = await read_from(target, [name], 0) + "\n".join(commands).encode()
    assert len(full) > JOURNAL_BYTES
    assert await write_file(target, name, full)
    runs = await append(entry("last", playbook=""))
    assert runs[:3] == ["402", "398", "it's $new"]
    assert runs[-2:] == ["c2499", "last"]
    assert "c0" not in runs

    tasks = (JournalTask("key", "'\\\udc80" * 99, "changed"),) * 500
    runs = [await append(entry(str(number), tasks=tasks)) for number in range(9)][-1]
    assert "last" in runs
    runs = [run for run in runs if run.isdigit()]
    assert runs == [str(number) for number in range(9 - len(runs), 9)]
    assert 6 <= len(runs) < 9
    assert not target.account.notices
