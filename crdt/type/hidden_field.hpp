// Hidden field: a stored field that a program would hide or misread.
#pragma once
#include <string>

namespace dunlin {

struct hidden_field {
    std::string type, field; // the latter is empty for a whole type
    std::string advice;      // says what is wrong, and which line to add
};

} // namespace dunlin
