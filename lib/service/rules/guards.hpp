// Guards: which unique values and which parents an object needs. All places ask here, and so do imports. Each place has
// its own protocol for getting them.
#pragma once
#include "../../space/features/cleanups.hpp"
#include "references.hpp"

namespace dunlin::rules {

/// The value of a field that is unique, paired, or a reference with a rule for erases.
struct guard {
    struct_ops::member const* member;
    std::string value, name{}; // see unique_name_in()

    guard(object const& o, struct_ops::member const& m);
    bool operator==(guard const&) const = default;

    /// An optional without a value takes none.
    bool takes_name() const { return member->rules->is_unique && !hash_of_name(*member, name).empty(); }
    bool is_reference() const { return !member->rules->cascade_from.empty(); }
    std::string parent_key() const { return target_key(*member, value); }
    /// Only a struct may write an empty key for "none" into a reference that is not optional, as in stored data of 0.4.
    bool needs_parent(struct_ops const& type) const {
        return is_reference() && (!parent_key().empty() || (member->type->kind() == "Rs" && !type.is_struct()));
    }
    [[noreturn]] void throw_taken(struct_ops const& type) const;
};

/// The key that this reference names, as a message may show it.
std::string shown_target(struct_ops::member const& m, std::string const& key);
/// Those of the fields that have a value, or a default.
std::vector<guard> guards_of(object const& o);
/// Writes the defaults of empty guarded fields, because others must see them. Throws bad_call for one that has no
/// default and is not optional, unless it `may_be_empty`.
void fill_guarded_fields(object& o, bool may_be_empty);

struct guard_of_row {
    std::size_t row;
    guard wanted;
};
/// For a check before several writes. Finds the first whose name an object or an earlier row has, or whose parent is
/// missing. Await it on the executor of `in`.
awaitable<std::optional<guard_of_row>> first_refused(space in, query_scope scope, struct_ops const& type,
                                                     std::vector<guard_of_row> all, bool needs_parents);

} // namespace dunlin::rules
