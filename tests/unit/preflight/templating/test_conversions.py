"""Text is never taken for the number 0, and a printed list is never taken for one entry."""

import msgspec
import pytest

from preflight.errors import ModuleError, PreflightError
from preflight.module_support.params import Scalar, bind
from preflight.modules import BUILTINS
from preflight.plan.offline import OfflineRenderer
from preflight.templating.inputs import Input, Inputs
from preflight.templating.template import Scope, render, render_text

CHOICE = "{% if true %}{{ spared }}{% endif %}"
SCOPE = Scope(vars={"spared": ["a.db", "*.log"], "chosen": CHOICE, "wrapped": [CHOICE]})
AS_JSON = '["a.db", "*.log"]'


class Params(msgspec.Struct):
    exclude: list[str] = []
    args: list[Scalar] = []


@pytest.mark.parametrize("in_roles", [False, True])
@pytest.mark.parametrize(
    "expression", ["'1,5' | float", "'3 GB' | int", "'nan' | int", "['1', 'x'] | map('int') | sum"]
)
def test_text_that_is_no_number_fails(expression, in_roles):
    with pytest.raises(PreflightError, match="is not a number"):
        render_text(f"{{{{ {expression} }}}}", Scope(in_roles=in_roles))


@pytest.mark.parametrize(
    ("expression", "number"),
    [
        ("'22.04' | int", 22),
        ("' 3\\n' | int", 3),
        ("'ff' | int(base=16)", 255),
        ("'' | int", 0),
        ("none | float", 0.0),
        ("'' | int(7)", 7),
        ("'3 GB' | int(0)", 0),
        ("'1,5' | float(default=none)", None),
    ],
)
def test_number(expression, number):
    assert repr(render(f"{{{{ {expression} }}}}", SCOPE)) == repr(number)


def test_unknown_fact_does_not_hide_a_later_secret():
    renderer = OfflineRenderer({})
    rendered = renderer.value("{{ facts.cpus | int }} {{ secret('db') }}", renderer.root)
    assert (rendered.error, rendered.secrets) == (None, ["db"])


@pytest.mark.parametrize("name", ["exclude", "args"])
@pytest.mark.parametrize(
    "value",
    [CHOICE, [CHOICE], [CHOICE + "\n"], ["{{ chosen }}"], "{{ wrapped }}", ["{{ spared }}\n"]],
)
def test_printed_list_is_refused_as_an_entry(name, value):
    with pytest.raises(ModuleError, match="as one expression"):
        bind({name: render(value, SCOPE)}, Params)


@pytest.mark.parametrize("entry", [AS_JSON, "['a.db']", "[a.db, b.db]", '["a.db"'])
def test_written_list_is_refused_except_in_a_command(entry):
    with pytest.raises(ModuleError, match="exclude/0 is the text of a list"):
        bind({"exclude": [entry]}, Params)
    assert bind({"args": [entry]}, Params).args == [entry]


@pytest.mark.parametrize(
    ("module", "params"), [("assert", {"that": ["['a'] == b"]}), ("debug", {"msg": [AS_JSON]})]
)
def test_condition_or_message_may_begin_with_a_list(module, params):
    assert msgspec.to_builtins(bind(params, BUILTINS[module].params)).items() >= params.items()


def test_what_only_looks_like_a_list_is_an_entry():
    patterns = ["[abc]*", "[abc]", "[a, b] *", "['\"]*", "[Tt]humbs.d[b]"]
    args = ["{% if true %}{{ spared | tojson }}{% endif %}", "--spare={{ spared }}"]
    params = bind({"exclude": patterns, "args": render(args, SCOPE)}, Params)
    assert params == Params(patterns, [AS_JSON, f"--spare={AS_JSON}"])


def test_printed_list_is_ordinary_text_elsewhere():
    rendered = render({"a": CHOICE, "b": "{{ {chosen: chosen} }}", "c": "={{ wrapped }}"}, SCOPE)
    assert msgspec.json.decode(msgspec.json.encode(rendered)) == {
        "a": AS_JSON,
        "b": {AS_JSON: AS_JSON},
        "c": '=["[\\"a.db\\", \\"*.log\\"]"]',
    }
    assert type(render_text("{{ spared }}", SCOPE)) is str


def test_input_that_takes_a_list_gets_the_list():
    known = {"exclude": Input(default=[]), "text": Input()}
    inputs = Inputs(known=known, given=dict.fromkeys(known, CHOICE))
    inside = Scope(outer=SCOPE, inputs=inputs)
    assert render(["{{ exclude | first }}", "{{ text | first }}"], inside) == ["a.db", "["]
