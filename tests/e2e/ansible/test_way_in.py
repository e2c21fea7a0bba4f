"""The task that ``validate`` offers runs as it is, and the scan protects the whole run."""

TASK = "{copy: {dest: THERE/made, content: hello}}"


def test_review_is_refused_after_an_edit_of_a_dependency(site):
    site.write("roles/web/meta/main.yml", "dependencies: [base]")
    site.write("roles/base/tasks/main.yml", f"- {TASK}")
    site.task(roles=["web"])
    site.run("check", "site.yml", "--save", "seen.json")
    site.write("roles/base/handlers/main.yml", "- {name: new, ping: }")
    assert "roles/base/handlers/main.yml" in site.run("apply", "--reviewed", "seen.json", code=3)
    assert site.made() == {}
