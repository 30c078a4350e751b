#!/bin/bash
# Writes crdt/break_table.hpp from the Unicode Character Database (Debian: package unicode-data).
cd "$(dirname "$0")/.." || exit 1
data=${1:-/usr/share/unicode}
{
  sed 's/#.*//' "$data/auxiliary/GraphemeBreakProperty.txt"
  sed 's/#.*//' "$data/emoji/emoji-data.txt" | grep Extended_Pictographic
} | tr -d ' ' | grep -vE '^$|;LVT?$' | sed -E 's/^([0-9A-F]+);/\1..\1;/' |
  while IFS='.;' read -r first _ last class; do echo "$((16#$first)) $((16#$last)) $class"; done | sort -n | awk '
  BEGIN {
    n = split("CR LF Control Extend ZWJ Regional_Indicator Prepend SpacingMark L V T Extended_Pictographic", names, " ")
    for (k = 1; k <= n; ++k) number[names[k]] = k
    print "// Break table for crdt/visible.cpp. Each number starts a range of one class: first code point * 16 + class."
    print "// tests/break_table.sh has written this from the Unicode Character Database 15.0. Hangul syllables are computed."
    print "#pragma once\n#include <cstdint>\n\nnamespace dunlin {\n\n// clang-format off\nconstexpr std::uint32_t break_table[] = {"
    end = 0; last = 0; line = "   "
  }
  function put(code, class,  text) {
    if (class == last) return
    last = class
    text = sprintf(" 0x%X,", code * 16 + class)
    if (length(line text) > 118) { print line; line = "   " }
    line = line text
  }
  { if ($1 > end) put(end, 0); put($1, number[$3]); end = $2 + 1 }
  END { put(end, 0); print line "\n};\n// clang-format on\n\n} // namespace dunlin" }' >crdt/break_table.hpp
