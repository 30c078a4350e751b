// Applying: carries a named operation (operation.hpp) through structs and maps to the field that it changes.
//
// A struct takes the next name of the path as the name of a field. A map takes it as a key. The field at the end of the
// path chooses the operation and reads the argument. Only then does it call reach() to get the value that it changes.
//
// So everything is checked before anything is created or changed. All functions that fail throw bad_operation.
#pragma once
#include "../json/value_from_json.hpp"
#include "operation.hpp"
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>

namespace dunlin {

class kind_registry;
struct field_description;
struct field_rules;
struct logical_type;

/// Describes a C++ type for the code that reads its values from JSON: a sample value, and a test of whether a value
/// fits the type. `Access` is value_access or ephemeral_access.
template <class Access> value_hint hint_of(Access const& access) {
    if (!access.is_declared) return {};
    auto any = ::operator new(access.size);
    access.make(any);
    std::shared_ptr<void> scratch(any, [destroy = access.destroy](void* v) {
        destroy(v);
        ::operator delete(v);
    });
    encoder like;
    access.put(any, like);
    return {like.take(),
            [scratch, get = access.get](bytes_view value) { return get(scratch.get(), value) <= fit::whole; }};
}

inline value_hint hint_of(value_type_test type) {
    return type.holds ? value_hint{type.sample(), type.holds} : value_hint();
}

class applying {
    operation const& what_;
    std::size_t done_ = 0; // how many names of the path were taken
    std::function<void*()> reach_;

    field_description const* described_ = nullptr; // of the last field on the path
    std::string_view type_, field_;
    std::uint32_t id_ = 0;
    field_rules const* rules_ = nullptr;
    std::size_t keys_taken_ = 0; // below that field
    std::size_t secret_at_ = 0;  // how many names lead to a secret field

    std::string read(char kind, boost::json::value const& from, value_hint const& of, logical_type const* as) const;
    void check(logical_type const& as, bytes_view bytes) const;
    std::string own_value(char kind, boost::json::value const& from, value_hint const& of) const;
    void check_for_peers(bytes_view bytes, std::optional<std::size_t> key_level) const;
    bool is_checked() const { return !what_.is_verbatim && what_.name != "erase"; }
    std::string place(std::size_t names) const;

public:
    kind_registry const* const kinds; // the types of undeclared fields; null if there are no such fields

    applying(operation const& what, void* value, kind_registry const* k)
        : what_(what), reach_([value] { return value; }), kinds(k) {}

    bool at_end() const { return done_ == what_.path.size(); }
    /// Takes the next name of the path.
    std::string const& next() { return what_.path[done_++]; }
    /// Goes down one step of the path. If reach() returned `v` before this call, it returns below(v) afterwards.
    template <class F> void go_on(F below) {
        reach_ = [above = std::move(reach_), below = std::move(below)] { return below(above()); };
    }
    /// Called by a struct for the field that the path names. Both pointers may be null.
    void enter(std::string_view type, std::string_view field, std::uint32_t id, field_description const* described,
               field_rules const* rules);
    /// That of the values of the field. Null if it is not known.
    logical_type const* value_type() const;
    /// True if a value of this kind is to keep the members that it lacks (kept_members.hpp).
    bool keeps_members(char kind) const;
    /// Null unless the operation is one of a backfill, for the field that the path has reached.
    operation const* backfill() const {
        bool const is = what_.name == fill_operation || what_.name == convert_operation;
        return what_.is_verbatim && at_end() && is ? &what_ : nullptr;
    }
    /// True if the operation empties the field that the path has reached.
    bool empties() const { return what_.is_verbatim && at_end() && what_.name == empty_operation; }
    /// True if a program replaces all that this field holds.
    bool replaces() const { return empties() || (what_.is_verbatim && at_end() && what_.name == "set"); }
    /// True if a program at another node assigns a single value.
    bool is_by_program() const { return replaces() && what_.bytes; }
    /// Returns the value to change. This creates the missing map elements on the path, so call it only after all
    /// checks.
    void* reach() const { return reach_(); }

    /// The index of the operation's name in `names`. `type` is for the error message, such as "a counter".
    std::size_t choose(char const* type, std::initializer_list<char const*> names) const;
    boost::json::value const& argument() const { return what_.argument; }
    bool keeps_zero() const { return what_.keeps_zero; }
    void no_argument() const;
    std::int64_t integer() const;
    /// Reads a position or a count.
    std::size_t position(boost::json::value const& from) const;
    bool yes_or_no() const;
    /// Encodes the operation's argument as a value of this kind. The second overload encodes `from` instead.
    std::string value(char kind, value_hint const& of = {}) const { return value(kind, what_.argument, of); }
    std::string value(char kind, boost::json::value const& from, value_hint const& of) const;
    /// Converts `from` to the bytes that a set stores for an element, or a map for a key.
    std::string element(char kind, boost::json::value const& from, value_hint const& of) const;
    /// The same without regard to what the program's type can hold. Returns nothing instead of failing.
    std::optional<std::string> element_as_written(char kind, boost::json::value const& from, bytes_view like) const;
    /// Converts a map key from the name that JSON shows for it to the bytes that the map stores.
    std::string key(char kind, std::string_view name, value_type_test type = {}) const;

    /// The same for the next name of the path.
    std::string next_key(char kind, value_type_test type);
    [[noreturn]] void fail(std::string const& problem) const;
};

} // namespace dunlin
