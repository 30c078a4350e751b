// Numbers: reads numbers as spreadsheets write them, such as 1,234.5 or 1.234,5 or 1 234,5.
#pragma once
#include "spelling.hpp"

namespace cli {

/// The decimal sign that this number proves, or 0. "1,234" proves none.
char decimal_sign_of(std::string_view text);
/// Returns the number with a decimal point, and without groups. Throws bad_cell.
std::string plain_number(std::string_view text, char decimal);

} // namespace cli
