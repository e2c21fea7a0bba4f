"""Each machine lists the applies that changed it."""

from tests.support.site import Site
from tests.support.stub_programs import first_on_path, write_program


def test_a_download_that_another_run_takes_over_leaves_the_staging_folder(tmp_path, monkeypatch):
    site = Site(tmp_path)
    write_program(tmp_path / "bin" / "curl", f"echo >>{tmp_path}/attempts; kill -9 $$")
    first_on_path(tmp_path / "bin", monkeypatch)
    download = {"url": "http://127.0.0.1:1/video", "dest": f"{tmp_path}/out/video"}
    site.playbook({"download": download, "retries": 1})
    assert "curl was killed" in site.apply(code=1)
    assert site.read("attempts") == "\n"
    assert [path.is_dir() for path in (tmp_path / "out").iterdir()] == [True]
