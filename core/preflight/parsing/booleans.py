"""The words that spreadsheets save for TRUE and FALSE, which depend on their language."""

_TRUE = """
    true wahr vrai verdadero verdadeiro vero waar sant sand sann tosi prawda pravda igaz doğru
    истина
"""
_FALSE = """
    false falsch faux falso onwaar falskt falsk usann epätosi fałsz nepravda hamis yanliş ложь
"""
_BOOLEANS: dict[str, bool] = {
    **dict.fromkeys(_TRUE.split(), True),
    **dict.fromkeys(_FALSE.split(), False),
}


def parse_boolean(text: str) -> bool | None:
    """Return the boolean that ``text`` spells in any of these languages, or ``None``."""
    return _BOOLEANS.get(text.strip().lower())
