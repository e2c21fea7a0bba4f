"""``validate`` names the files of a ``media_folder`` whose format never plays."""

import pytest

from tests.support.site import Site

KIOSK = {"uses": "preflight/linux-kiosk", "with": {"media_folder": "{{ 'slides' }}"}}
NAMED = ["sale.PDF", "talk.pptx", "more/IMG_1.heic", "a.docx", "b.pdf", "c.pdf"]
NAMED += ["Readme/d.pdf", "Licence/e.pdf", "2027.log/f.pdf"]
QUIET = ["~$lock.pptx", ".drafts/draft.pdf", "@eaDir/old.pdf", "pages.pdf/1.png", "Thumbs.db"]
QUIET += ["#recycle/deleted.pdf", "@Recycle/deleted.pdf", "$Recycle.Bin/deleted.pdf"]


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    for name in NAMED + QUIET:
        site.write(f"slides/{name}", "x")
    return site


@pytest.mark.parametrize(
    ("slideshow", "named", "spared"),
    [
        ("{{ 'yes' }}", "'Gala [untill]' (cannot read 'untill': write", ["sale.PDF", "Fair"]),
        (False, "dates of 'Fair [until 2027-03-14].png': to show them only on", ["Gala", "Gig"]),
        ("{{ facts.os.family == 'linux' }}", "", ["sale.PDF", "Fair", "Gala"]),
    ],
)
def test_brackets_and_pdfs_are_judged_by_slideshow(site, slideshow, named, spared):
    dated = ("Fair [until 2027-03-14].png", "Gig [2019-05-04].png")
    for name in ("Gala [untill]/a.png", "Gala [untill]/b.png", *dated):
        site.write(f"slides/{name}", "x")
    site.playbook(KIOSK | {"with": KIOSK["with"] | {"slideshow": slideshow}})
    code = 2 if named else 0  # the folder has files that never play
    output = " ".join(site.run("validate", "site.yml", code=code).split())
    assert named in output
    assert not [name for name in spared if name in output]


@pytest.mark.parametrize(
    ("folders", "problem"),
    [
        (["slides", "gone"], "'gone' is not a folder on the controller"),
        (["slides", "."], "takes a folder of its own"),
        (["slides", "{{ '' }}"], "'media_folder' has an empty entry 2"),
        (["slides", ["slides"]], "but entry 2 is ['slides']"),
        ({"city": "slides"}, "must be a string or a list, got a map"),
    ],
)
def test_bad_list_is_named(site, folders, problem):
    site.write("preflight.yml", "inventory: {hosts: [{name: a, address: 127.0.0.1}]}")
    kiosk = KIOSK | {"with": {"media_folder": folders}, "ignore_warnings": ["media_unplayable"]}
    site.playbook(kiosk, become=True)
    assert problem in " ".join(site.run("validate", "site.yml", code=2).split())
