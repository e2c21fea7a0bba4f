"""The expensive tests of ``../test_content_modules.py``."""

from tests.support.content import CHECKSUM, FILM, public_key, write_archive
from tests.support.content import web as web
from tests.support.site import Site


def test_reviewed_bundle_carries_its_sources(tmp_path, web):
    site, out = Site(tmp_path), tmp_path / "out"
    write_archive(tmp_path / "app.zip", {"run": b"app"})
    site.write("anna.pub", public_key("anna"))
    site.playbook(
        {"download": {"url": web.url, "dest": f"{out}/film", "checksum": CHECKSUM}},
        {"archive": {"src": "app.zip", "dest": f"{out}/v1"}},
        {"file": {"src": "app.zip", "dest": f"{out}/app.zip"}},
        {"archive": {"remote_src": f"{out}/app.zip", "dest": f"{out}/v2"}},
        {
            "for_each": ["v1", "v2"],
            "symlink": {"path": f"{out}/to-{{{{ item }}}}", "to": "{{ item }}"},
        },
        {"authorized_key": {"user": "kiosk", "src": "anna.pub", "path": f"{out}/keys"}},
    )
    site.run("stage", "site.yml", "--bundle-output-dir", "stick")
    for name in ("app.zip", "anna.pub"):
        (tmp_path / name).unlink()
    site.run("check", "--bundle", "stick", "-t", "here", "--save", "review.json")
    assert (out.exists(), web.requests) == (False, [])
    site.run("apply", "--reviewed", "review.json")
    assert site.read("out/to-v1/run") == site.read("out/to-v2/run") == "app"
    assert ((out / "film").read_bytes(), site.read("out/keys")) == (FILM, public_key("anna") + "\n")


def test_file_copies_from_the_target_and_repairs_drift(tmp_path):
    site, files = Site(tmp_path), {"small": "a", "large": "b" * 100_000}
    for name, text in files.items():
        site.write(name, text)
    site.playbook(*({"file": {"remote_src": name, "dest": f"out/{name}"}} for name in files))
    assert "2 changed" in site.apply()
    site.write("out/large", "drift")
    assert "1 changed" in site.apply()
    assert {path.name: path.read_text() for path in (tmp_path / "out").iterdir()} == files
