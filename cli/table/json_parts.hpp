// JSON parts: cuts JSON into the texts of its parts, without reading these. So a file of any size needs little memory,
// and each number keeps its digits.
// Boost.JSON cannot do that: it refuses the NaN and Infinity of Django's dumpdata before version 1.83.
// Errors  runtime_error. Whoever uses a part finds what is wrong inside of it.
#pragma once
#include "records.hpp"
#include <istream>
#include <string>
#include <vector>

namespace cli {

/// Reads the objects of a file that has objects, or lists of them, in any layout. One has at most 512 MiB.
class json_objects {
public:
    /// Begins at the start of the stream.
    explicit json_objects(std::istream& in);
    /// Returns false at the end. Throws bad_row.
    bool next(std::string& object);
    /// Where the last object began. Only an object in a list has a row.
    place at() const { return at_; }
    std::uint64_t bytes_read() const { return bytes_; }

private:
    std::streambuf& in_;
    std::uint64_t line_ = 1, bytes_ = 0;
    place at_;
    bool is_in_list_ = false;
    int last_sign_ = 0; // the last bracket or comma outside of the objects, or the } that has ended one

    int take();
    void read_object(std::string& object);
    [[noreturn]] void refuse(int sign);
};

/// The names of the members of an object, and the texts of their values.
std::vector<std::pair<std::string, std::string_view>> json_members(std::string_view object);
/// The content of a JSON string.
std::string json_string(std::string_view text);

} // namespace cli
