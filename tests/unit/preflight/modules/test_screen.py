"""What the screen module makes of drawn frames. Real captures are in tests/e2e."""

import asyncio
import io
import random
from types import SimpleNamespace

import pytest
from PIL import Image, ImageDraw, ImageFont

from preflight.engine.lifecycle import Engine
from preflight.engine.preparation import prepare
from preflight.errors import ModuleError, Reason
from preflight.modules import screen
from preflight.request import Request
from tests.support.modules import workbench

SIZE = (640, 360)


def page(background, *texts, ink="black", size=SIZE):
    """Draw texts, each given by its position, its height and its words."""
    image = Image.new("RGB", size, background)
    for position, height, words in texts:
        ImageDraw.Draw(image).text(position, words, ink, ImageFont.load_default(height))
    return image


def with_box(image, box, colour):
    image = image.copy()
    ImageDraw.Draw(image).rectangle(box, colour)
    return image


def with_pointer(image):
    return with_box(image, (400, 280, 407, 291), "grey")


def welcome(time):
    image = page("navy", ((40, 120), 40, "Welcome"), ((540, 8), 20, time), ink="white")
    return with_box(image, (0, 330, 640, 360), "gold")


def start_page(ink="white"):
    return page("black", ((260, 170), 18, "Touch to start"), ink=ink)


def clock(time):
    return page("black", ((170, 130), 80, time), ink="white")


def night_scene():
    return with_box(page((2, 2, 6)), (0, 200, 640, 360), (14, 16, 12))


def error_page(background="white", ink="black"):
    lines = ((170, 100), 16, "Aw, Snap!"), ((170, 130), 10, "Something went wrong with this page")
    return with_box(page(background, *lines, ink=ink), (430, 170, 470, 186), "blue")


def notice():
    return page("white", ((200, 150), 20, "This gallery opens at noon"))


@pytest.fixture
def judge(tmp_path, monkeypatch):
    """Return a function that shows frames to the module, and returns its complaint or ""."""

    async def judge(*frames, pictures=(), then=(), **params):
        waiting = [*frames, *then]

        async def capture(*_args, **_kwargs):
            png = io.BytesIO()
            waiting.pop(0).save(png, "PNG", compress_level=0)
            return png.getvalue()

        monkeypatch.setattr(screen, "capture", capture)
        for number, picture in enumerate(pictures):
            picture.save(tmp_path / f"{number}.png")
            params.setdefault("like", []).append(f"{number}.png")
        async with workbench(tmp_path) as bench:
            try:
                await bench.check(
                    "screen", frames=len(frames), interval="1ms", display=":9", **params
                )
            except ModuleError as error:
                if error.reason is not Reason.UNHEALTHY:
                    raise
                return error.message
        return ""

    return judge


async def test_an_edge_and_a_pointer_do_not_save_a_blank_screen(judge):
    window = with_box(page("black"), (0, 0, 638, 358), "white")
    noise = Image.frombytes("L", SIZE, random.Random(1).randbytes(640 * 360))
    dithered = noise.point(lambda value: value % 5).convert("RGB")
    frames = window, with_pointer(window), with_pointer(page("black"))
    assert await judge(*frames) == "the screen stayed blank (#ffffff, #000000) for 3 frames"
    assert await judge(dithered) == "the screen was blank (#000000)"


async def test_sparse_and_dark_frames_pass_by_default(judge):
    logo = with_box(page("black"), (305, 165, 335, 195), "orange")
    ticker = page("black", ((20, 335), 16, "Closing in ten minutes"), ink="white")
    for frame in (start_page("#303030"), logo, ticker, night_scene()):
        assert await judge(frame) == ""


async def test_min_content_fails_error_pages_and_reports_the_share(judge):
    for frame in (error_page(), error_page("#202124", "white")):
        assert "nearly empty" in await judge(frame, min_content="5%")
    for frame in (welcome("10:00"), night_scene()):
        assert await judge(frame, min_content="5%") == ""
    tenth = with_box(page("white"), (100, 100, 316, 199), "red")  # of what is inside the edge
    assert await judge(tenth, min_content="10%") == ""
    assert await judge(page("white"), error_page(), tenth, min_content="10.5 %") == (
        "the screen stayed nearly empty for 3 frames: 10% content, below min_content 10.5 %"
    )


async def test_like_tolerates_a_pointer_a_clock_and_dimming(judge):
    pairs = [
        (with_pointer(start_page()), start_page()),
        (start_page("#a0a0a0"), start_page()),
        (welcome("23:59:58"), welcome("10:11:11")),
        (clock("20:48:05"), clock("11:37:11")),
    ]
    for frame, picture in pairs:
        assert await judge(frame, pictures=[picture]) == ""


async def test_like_fails_other_pages_even_on_the_same_background(judge):
    pictures = [notice(), start_page(), welcome("10:00")]
    for frame in (error_page(), error_page("black", "white"), night_scene()):
        assert "the screen looked wrong: " in await judge(frame, pictures=pictures)
    assert await judge(start_page(), pictures=pictures) == ""


async def test_like_reports_the_closest_picture_and_another_resolution(judge):
    picture = with_box(page("white", size=(1280, 720)), (200, 200, 599, 399), "red")
    quarter = with_box(page("white"), (100, 100, 149, 199), "red")
    assert await judge(quarter, pictures=[start_page(), picture]) == (
        "the screen looked wrong: 25% like 1.png "
        "(which is 1280x720, and the screen 640x360), below 45%"
    )


async def test_one_frame_must_pass_all_rules(judge):
    rules = {"pictures": [start_page(), welcome("10:00")], "min_content": "5%"}
    assert "looked wrong" in await judge(start_page(), night_scene(), **rules)
    assert await judge(page("black"), night_scene(), welcome("10:01"), **rules) == ""
    assert "did not move" in await judge(welcome("1"), welcome("1"), motion=True, **rules)
    assert await judge(*map(welcome, "1234"), motion=True, **rules) == ""


@pytest.mark.parametrize(
    ("shown", "complaint"),
    [
        ("1234", ""),
        ("  1234", ""),
        ("1122112", ""),  # two slides
        ("122222222333333334", ""),  # slow slides, of which a retry has caught a change
        ("1 2 3 4", ""),
        (" 111", "the screen did not move for 3 frames"),
        ("1  ", "the screen did not move for 3 frames"),
        ("1" + "2" * 9, "the screen changed, but then did not move for 9 frames"),
        (" 1 2 " + "3" * 9, "the screen changed, but then did not move for 9 frames"),
    ],
)
async def test_a_start_is_not_motion_but_a_slide_show_is(judge, shown, complaint):
    frames = [clock(3 * digit) for digit in shown]  # a space is a blank frame
    assert await judge(*frames[:3], then=frames[3:], motion=True) == complaint


@pytest.mark.parametrize(
    ("params", "error"),
    [
        ({"like": "missing.png"}, "cannot read like 'missing.png'"),
        ({"like": "text.png"}, "not a PNG screenshot: save one with"),
        ({"like": []}, "like"),
        ({"like": ""}, "like"),
        ({"min_content": 5}, "such as 5%"),
        ({"min_content": "100%"}, "such as 5%"),
    ],
)
async def test_a_wrong_param_says_nothing_about_the_screen(judge, tmp_path, params, error):
    (tmp_path / "text.png").write_text("text")
    with pytest.raises(ModuleError, match=error) as caught:
        await judge(welcome("10:00"), **params)
    assert caught.value.reason is Reason.INVALID_PARAMS


@pytest.mark.parametrize("section", ["tasks", "health"])
async def test_slow_slides_pass_with_a_warning_before_the_timeout(tmp_path, monkeypatch, section):
    slides = [clock("111"), clock("222")]
    loop = asyncio.get_running_loop()
    now = loop.time

    async def capture(*_args, **_kwargs):
        png = io.BytesIO()
        slides.pop(0).save(png, "PNG")
        return png.getvalue()

    async def sleep(seconds):
        monkeypatch.setattr(loop, "time", lambda: now() + seconds)

    monkeypatch.setattr(screen, "capture", capture)
    monkeypatch.setattr(
        screen, "asyncio", SimpleNamespace(sleep=sleep, to_thread=asyncio.to_thread)
    )
    (tmp_path / "preflight.yml").touch()
    playbook = tmp_path / "site.yml"
    playbook.write_text(section + ": [{screen: {motion: true, interval: 3m}, timeout: 5m}]")
    events = []
    async with Engine(prepare(Request(playbook=playbook, health="also"))) as engine:
        engine.add_sink(events.append)
        await engine.run()
    assert any("too seldom" in getattr(event, "summary", "") for event in events)
    assert events[-1].exit_code == 0
