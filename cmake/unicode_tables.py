"""Prints lib/index/unicode_tables.hpp, with the rules of Python's unicodedata.

All nodes must agree on which values are equal without case. So dunlin does not use the library of each machine.
"""

import sys
import textwrap
import unicodedata

VERSION = "14.0.0"  # that of Python 3.11


def word_class(character: str) -> int:
    """See word_part in lib/index/unicode.cpp. 3 and 4 are the Extend, Format and ZWJ of rule WB4 in UAX #29."""
    name, category = unicodedata.name(character, ""), unicodedata.category(character)
    if name.startswith(("CJK UNIFIED", "CJK COMPATIBILITY IDEOGRAPH", "HIRAGANA LETTER")):
        return 2
    if (category == "Cf" and name != "ZERO WIDTH SPACE") or "VARIATION SELECTOR" in name or name.startswith("EMOJI MODIFIER"):
        return 4
    if category[0] == "M" or (name.startswith("HALFWIDTH") and name.endswith("VOICED SOUND MARK")):
        return 3
    return int(category[0] in "LN")


def table(declaration: str, rows: list[list[int]]) -> str:
    cells = ", ".join("{" + ",".join(map(str, row)) + "}" for row in rows)
    return f"inline constexpr {declaration} = {{\n{textwrap.fill(cells, 118)}}};"


def main() -> None:
    if unicodedata.unidata_version != VERSION:
        sys.exit(f"this Python has Unicode {unicodedata.unidata_version}, and not {VERSION}; use Python 3.11")
    characters = [chr(code) for code in range(sys.maxunicode + 1)]
    classes = list(map(word_class, characters))
    folds = [list(map(ord, one + one.casefold())) for one in characters if one.casefold() != one]
    starts = [[code, one] for code, one in enumerate(classes) if not code or one != classes[code - 1]]
    print(f"""// Unicode tables: written by cmake/unicode_tables.py. The data is from the Unicode Character Database, which is
// copyright Unicode, Inc., and is used under the Unicode License.
#pragma once

namespace dunlin::unicode_tables {{

inline constexpr char const* version = "{VERSION}";
// clang-format off
/// A character, and the one to three characters to which it folds.
{table("char32_t folds[][4]", folds)}
/// The first character of each range, and its word_part (unicode.cpp).
{table("char32_t word_classes[][2]", starts)}
// clang-format on

}} // namespace dunlin::unicode_tables""")


if __name__ == "__main__":
    main()
