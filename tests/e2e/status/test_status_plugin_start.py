"""What the status says of a Python plugin that does not start."""

from tests.support.site import Site


def test_status_quotes_the_exception_and_not_its_source_line(tmp_path):
    site = Site(tmp_path)
    site.write("plugins/preflight-plugin-cms", "#!/usr/bin/env python3\n{}['url']\n").chmod(0o755)
    site.playbook({"module": "cms"})
    site.apply(code=1)
    assert "plugin cms: KeyError: 'url'" in site.run("status", "--output", "json")
