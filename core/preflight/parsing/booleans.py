"""The words that spreadsheets save for TRUE and FALSE, which depend on their language."""

_TRUE = """
    true wahr vrai verdadero verdadeiro vero waar sant sand sann tosi prawda pravda igaz doğru
    истина
"""
_FALSE = """
    false falsch faux falso onwaar falskt falsk usann epätosi fałsz nepravda hamis yanliş ложь
"""
_WORDS_FOR_YES = ("yes", "ja", "oui", "si", "sí", "sì", "sim", "tak", "да", "x", "1")
FOREIGN_WORDS_FOR_NO = ("nein", "non", "nee", "nej", "nei", "nie", "não", "нет")
_BOOLEANS: dict[str, bool] = {
    **dict.fromkeys(_TRUE.split(), True),
    **dict.fromkeys(_FALSE.split(), False),
}


def parse_boolean(text: str) -> bool | None:
    """Return the boolean that ``text`` spells in any of these languages, or ``None``."""
    return _BOOLEANS.get(text.strip().lower())


def parse_answer(text: str) -> bool | None:
    """Like :func:`parse_boolean`, but also read what people type for yes and no."""
    word = text.strip().lower()
    if word in _WORDS_FOR_YES:
        return True
    return False if word in (*FOREIGN_WORDS_FOR_NO, "no", "0") else parse_boolean(word)
