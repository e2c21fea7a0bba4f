"""Reading small sources once for all targets changes no file and no event."""

import random

import pytest

from preflight.errors import TargetError
from preflight.sources import small_sources
from preflight.targets.transfer import Upload
from preflight.transfers import content
from tests.support.small_sources import rewrite_keeping_size_and_time
from tests.support.sshd import sshd_skip_reason

pytestmark = pytest.mark.skipif(bool(sshd_skip_reason()), reason=sshd_skip_reason() or "-")


@pytest.mark.parametrize("moment", ["before it is opened", "before the upload", "midway"])
async def test_a_kept_picture_that_is_written_to_is_not_sent(tmp_path, monkeypatch, moment):
    monkeypatch.setattr(small_sources, "TIMESTAMP_RESOLUTION_S", -1)
    path, data = tmp_path / "a.jpg", random.Random(0).randbytes(90_000)
    path.write_bytes(data)
    sources = small_sources.SmallSources()
    picture = await content.shared_content_at(path, sources)
    content._open_to_compress(picture, sources).close()

    def rewrite_if(now):
        if now == moment:
            rewrite_keeping_size_and_time(path, data[::-1])

    rewrite_if("before it is opened")
    source = content._open_to_compress(picture, sources)
    rewrite_if("before the upload")
    upload = Upload("/a.jpg", source)
    rewrite_if("midway")
    with pytest.raises(TargetError, match="changed while it was sent"):
        await upload.read_without_blocking(len(data))
    source.close()
