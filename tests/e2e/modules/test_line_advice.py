"""Following the advice of an error of ``file_line`` gives the result that the task meant."""

from tests.support.site import Site


def test_converted_file(tmp_path):
    site, file = Site(tmp_path), tmp_path / "conf"
    file.write_text("größe=1\n", encoding="latin-1")
    site.playbook({"file_line": {"path": str(file), "line": "größe=2", "like": "größe=*"}})
    assert "convert the file" in " ".join(site.apply(code=1).split())
    file.write_text(file.read_text("latin-1"), encoding="utf-8")
    site.apply()
    assert file.read_text("utf-8") == "größe=2\n"
