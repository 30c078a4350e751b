// Outline: what the decider knows of a query, and of the objects that a commit changes. It compares bytes, so it needs
// no type, index or shard. The bytes are (notation: crdt/bytes/codec.hpp):
//
//   rows    := {8 name of a class, bytes {row}}         the old and the new state of each changed object
//   row     := u n, n x {4 id of a field, bytes term}
//   outline := u8 form, (all, any: u n, n x outline | one_of, between: 4 id of a field, u n, n x bytes term)
//
// A missing term passes every test, and a class without rows meets every outline. So programs of different versions
// cause extra conflicts, and never miss one.
#pragma once
#include "../../crdt/bytes/codec.hpp"
#include <optional>
#include <span>
#include <vector>

namespace dunlin::deciding {

constexpr std::size_t term_prefix_bytes = 12;
/// The first bytes of a sortable value, and a hash of it if it is longer.
std::string short_term(bytes_view value);

struct outline {
    enum class form : std::uint8_t { all, any, one_of, between };
    static constexpr std::size_t values_max = 256;
    using row = std::span<std::pair<std::uint32_t, bytes_view> const>;

    form is = form::all;
    std::uint32_t field = 0;
    std::vector<std::string> terms{}; // sorted. For `between`: the least, and the first that is too great, if any
    std::vector<outline> parts{};

    ///@{
    /// These take sortable values.
    static outline one_of(std::uint32_t field, std::span<std::string const> values);
    static outline between(std::uint32_t field, bytes_view least, std::optional<std::string> const& below);
    ///@}
    /// `how` is all or any.
    static outline combined(form how, std::vector<outline> parts);

    bool takes_all() const { return is == form::all && parts.empty(); }
    /// For one_of and between.
    bool passes(bytes_view term) const;
    bool may_meet(row terms_of_object) const;
    /// True if some row of the class may meet it, or if more than `tests_left` would have to be tested.
    bool may_meet(bytes_view rows, std::uint64_t class_name, std::size_t& tests_left) const;
    /// Leaves out the largest tests until it has at most values_max terms.
    void shorten();

    void write(encoder& out) const;
    static outline read(decoder& in);
};

} // namespace dunlin::deciding
