"""The guide's health check for a playlist, on a real folder."""

from tests.support.command import environment, preflight
from tests.support.pages import blocks


def test_a_playlist_that_names_a_missing_film_fails_the_run(tmp_path):
    (recipe,) = [text for text in blocks("docs/guides/transfers.md", "yaml") if "health:" in text]
    player = tmp_path / "player"
    player.mkdir()
    (player / "playlist.m3u").write_bytes(b"#EXTM3U\r\na.mp4\r\n\r\nnew film.mp4")
    (player / "a.mp4").touch()
    (tmp_path / "preflight.yml").write_text("inventory: {hosts: [{name: p1, transport: local}]}\n")
    (tmp_path / "site.yml").write_text(recipe.replace("/srv/films", str(player)))

    result = preflight(tmp_path, "health", "site.yml", env=environment(tmp_path))
    assert result.code == 1
    assert "new film.mp4 is missing" in result.out

    (player / "new film.mp4").touch()
    assert preflight(tmp_path, "health", "site.yml", env=environment(tmp_path)).code == 0
