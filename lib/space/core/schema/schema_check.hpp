// Schema check: finds what a program would hide or misread of the values that a schema describes. A node refuses such
// a type, and check_types() reports it before a deployment (docs/guides/changes.md).
//
// What the schema has had before passes, so a rollback does, and a script with fewer fields. The exception is a name
// that has two kinds for no declared reason.
#pragma once
#include "../../../../crdt/type/hidden_field.hpp"
#include "../../../../crdt/type/program_structs.hpp"
#include "../object/programs.hpp"
#include "stored_type.hpp"

namespace dunlin {

struct schema_check {
    set<std::string> const& lines;
    programs const& cluster;
    std::string prefix{}; // see sharded_prefix()
    /// True if the program has the type instead of the stored one of that name, or at least lacks that.
    std::function<bool(struct_ops const&, std::string const&)> may_replace = has_replaced;
    /// A new type counts as renamed if it shares most fields with such a type. One that the program may never use, such
    /// as a base class, must have the same fields, and three or more.
    bool is_unused = false;

    std::vector<hidden_field> of(struct_ops const& type) const;
};

/// The error for a type whose objects are in another space than the one that it names. "main" stands for no home.
std::string moved_text(struct_ops const& type, std::string const& from, std::string const& to);
/// One line for each.
std::string text_of(std::vector<hidden_field> const& all);

} // namespace dunlin
