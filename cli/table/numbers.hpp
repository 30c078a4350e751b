// Numbers: reads numbers as spreadsheets write them, such as 1,234.5 or 1.234,5 or 1 234,5.
#pragma once
#include "spelling.hpp"

namespace cli {

/// The decimal sign that this number proves, or 0. "1,234" proves none.
char decimal_sign_of(std::string_view text);
/// Returns the number with a decimal point, and without groups. Throws bad_cell.
std::string plain_number(std::string_view text, char decimal);

/// The digits of a plain number times 10^power. Empty if that has a fraction, or more than 20 digits.
std::string whole_digits(std::string const& plain, int power);
/// The double that is printed as this plain number, with as many digits. If there is none, it throws bad_cell, unless
/// it may round.
double double_of(std::string const& plain, bool rounds);

} // namespace cli
