// Description reader: reads the words in which C++, Python, `dunlin serve` and the stored schema describe a field.
//
//   description := {"key" value ","} value {[","] attribute | rule} ["=" JSON]
//   value       := name ["<" value ">" | "<" member value {"," member value} ">"] {attribute}
//   attribute   := min X | max X | above X | below X | min_length N | max_length N | places N | target TYPE
//                | choices "(" [name ":"] X {"," [name ":"] X} ")" | uuid | digits | json | date | duration | model X
//   rule        := required | secret | factory | unique | cascade
//
// X is a value in JSON. A string needs quotes only if it has other signs than those of words and numbers. An attribute
// of an optional is about the value in it.
// Errors  bad_struct
#pragma once
#include "description.hpp"

namespace dunlin {

class description_reader {
public:
    /// `where` names the field in errors.
    description_reader(std::string_view text, std::string where);

    /// Reads the whole text.
    field_description description();

protected:
    std::string_view rest_;
    std::optional<std::string_view> default_; // as JSON

    std::string const& where() const { return where_; }
    [[noreturn]] void fail(std::string const& problem) const;
    bool take(char sign);
    void expect(char sign);
    /// The text up to the next of these signs.
    std::string word(std::string_view ends = "<>, ");
    bool take_word(std::string_view wanted);
    logical_type value(unsigned depth = 0);
    /// Reads an attribute of the value, or one of required, secret and factory, if that comes next.
    bool take_rule(field_description& of);

private:
    std::string const where_;

    bool take_attribute(logical_type& whole);
    std::string token();
    std::string bytes_of(logical_type const& as, std::string const& text) const;
    std::size_t count();
    void read_choices(logical_type& of);
};

} // namespace dunlin
