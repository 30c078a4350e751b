// Undeclared fields: fields of a struct that only other programs declare. This program keeps, joins, stores and relays
// them like its own.
//
// Their types come from the schema (crdt/type/kind_registry.hpp): they are the ordinary field types, but keep their
// values as bytes. Operations by name (operation.hpp) change these fields, and so does an erase of the whole struct.
//
// Each field has its own block of memory, with a header before the value. The first change of a field in a turn is
// reported to the struct.
#pragma once
#include "type_ops.hpp"
#include <string>
#include <vector>

namespace dunlin {

class undeclared_fields final : public owner {
public:
    struct item {
        std::uint32_t id;
        std::string const* name; // owned by the registry
        type_ops const* type;
        void* value;
        header& head() const { return static_cast<header*>(value)[-1]; }
    };
    /// `of` is the header of their struct. If it is null, the fields are detached and can only be read.
    explicit undeclared_fields(header* of = nullptr) : of_(of) {}
    undeclared_fields(undeclared_fields const&) = delete;
    undeclared_fields& operator=(undeclared_fields const&) = delete;
    ~undeclared_fields();
    /// Returns the value of the field with this id. Adds the field if it is missing.
    void* make(std::uint32_t id, std::string const& name, type_ops const& type);
    item const* find(std::uint32_t id) const;
    /// Undoes the changes of this turn that were not flushed.
    void rollback();
    /// Removes the fields in which nothing is left.
    void tidy();
    void keep_only(std::uint32_t id);
    auto begin() const { return items_.begin(); }
    auto end() const { return items_.end(); }

    void touched(header&) override {
        if (!of_->dirty) of_->up->touched(*of_);
        of_->dirty |= header::undeclared_left;
    }
    undo_log* undo(header&) override { return of_->up->undo(*of_); }
    undeclared_fields* unknown(header&, bool) override { return nullptr; }
    void rights_changed(header&) override { of_->up->rights_changed(*of_); }
    map_body* outermost(header&, void const*, encoder& path, type_ops const*& child) override {
        return of_->up->outermost(*of_, of_ + 1, path, child);
    }
    std::int64_t lease_ms(header&, std::uint32_t writer, std::uint64_t stamp) override {
        return of_->up->lease_ms(*of_, writer, stamp);
    }
    void announced(header&) override { of_->up->announced(*of_); }
    std::int64_t now_ms(header&) override { return of_->up->now_ms(*of_); }
    writers const* writer_ids(header&) override { return of_->up->writer_ids(*of_); }
    std::size_t path_bytes(header&) override { return of_->up->path_bytes(*of_); }

private:
    header* of_;
    std::vector<item> items_; // sorted by id
};

} // namespace dunlin
