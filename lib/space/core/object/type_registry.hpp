// Type registry: keeps the types of objects that a space knows. Some belong to structs of the program. Others are known
// only from the schema (schema.hpp).
//
// The registry also knows whether objects of a type may hold deadlines, ephemeral fields or bounded counters. It looks
// at any depth, because maps may hold structs. For fields that the program's struct lacks, it uses the schema.
//
// This class is about types of objects, not types of fields. To add a new CRDT, see docs/internals/adding_a_type.md.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../../../crdt/type/kind_registry.hpp"
#include "../../../../net/system/prefetch.hpp"
#include "created_types.hpp"
#include "object.hpp"
#include <map>
#include <set>

namespace dunlin {

class programs;

/// The part of the registry that is needed to read objects from bytes.
class type_source {
public:
    /// The type with this name. If it is new, it has the fields that the schema names.
    virtual object_type& named(std::string_view name) = 0;
    /// The registry that says which CRDT type (kind) each field has.
    virtual dunlin::kind_registry& kinds() = 0;

protected:
    ~type_source() = default;
};

class type_registry final : public type_source {
    using types = std::map<std::string, std::unique_ptr<object_type>, std::less<>>;

public:
    type_registry();

    using names = std::set<std::string, std::less<>>;

    object_type& named(std::string_view name) override { return make(name, nullptr); }
    /// Returns the type for a struct of the program, and creates it if necessary. An existing type is not changed.
    object_type& of(struct_ops const& ops) { return make(ops.name(), &ops); }
    /// Returns null if there is no type with this name.
    object_type* find(std::string_view name) const;
    /// From now on the objects of the type are made with the program's struct.
    void adopt(object_type& type, struct_ops const& ops);

    /// Learns a line of the schema (schema.hpp). Returns true if that is a valid line with the kind of a field.
    bool add_line(bytes_view line);
    std::uint64_t lines_added() const { return lines_added_; }
    bool may_have_ephemerals(object_type const& type) const {
        return type.ops->ephemeral_members() || with_ephemerals_.contains(type.name);
    }

    /// The names of the types that have bounded counters, according to the schema.
    names const& with_rights() const { return with_rights_; }
    /// True if some type has a text or a list. These keep markers of erased elements.
    bool has_markers() const { return has_markers_; }

    dunlin::kind_registry& kinds() override { return kinds_; }
    dunlin::kind_registry const& kinds() const { return kinds_; }
    void prefetch() const {
        if (last_found_) prefetch_all(*last_found_);
    }
    types::const_iterator begin() const { return types_.begin(); }
    types::const_iterator end() const { return types_.end(); }
    /// Call it before the first line.
    void share(std::shared_ptr<created_types> created, std::shared_ptr<programs> running);
    programs& cluster() const { return *programs_; }
    bool stays_erased(object_type const& type) const {
        return type.stays_erased || (created_ && created_->contains(type.name));
    }
    bool has_erased_lines() const { return !staying_erased_.empty(); }
    bool has_transactional_lines() const { return !transactional_.empty(); }
    bool is_transactional(std::string_view type) const {
        auto const* const known = find(type);
        return known ? known->is_transactional : is_transactional_elsewhere(type);
    }
    /// Replaces the types that the programs of other nodes declare as transactional. Unlike a line of the schema, such
    /// a declaration ends when its deployment is rolled back.
    void set_transactional_at_peers(names declared);

private:
    types types_;
    mutable object_type* last_found_ = nullptr; // most entries of a space name the same type
    std::uint64_t lines_added_ = 0;
    dunlin::kind_registry kinds_;
    /// The names of the types that have bounded counters, deadlines or ephemeral fields, according to the schema.
    names with_rights_, with_deadlines_, with_ephemerals_;
    names transactional_, transactional_at_peers_, staying_erased_;
    std::shared_ptr<created_types> created_;
    std::shared_ptr<programs> programs_;
    bool has_markers_ = false;
    std::map<std::string, names, std::less<>> holders_; // struct name -> the types that contain that struct

    bool is_transactional_elsewhere(std::string_view type) const {
        return transactional_.contains(type) || transactional_at_peers_.contains(type);
    }
    object_type& make(std::string_view name, struct_ops const* ops);
    void find_deadlines(object_type& type) const;
    std::vector<std::string> add_with_holders(std::string_view type, names& to) const;
};

} // namespace dunlin
