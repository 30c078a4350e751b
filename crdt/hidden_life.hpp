// Hidden life: a whole struct that holds a life which its object does not show (erase_wins.hpp). Only deltas and states
// of other nodes change it.
#pragma once
#include "erase_wins.hpp"
#include "type/struct.hpp"

namespace dunlin {

class hidden_life final : public owner {
public:
    hidden_life(struct_ops const& type, writers const* table)
        : type_(type), table_(table), block_((sizeof(header) + type.size()) / sizeof(std::uint64_t) + 1) {
        auto* const head = new (block_.data()) header;
        head->up = this;
        type.make(value());
        type.attach(value(), *head, 0);
    }
    hidden_life(hidden_life const&) = delete;
    hidden_life& operator=(hidden_life const&) = delete;
    virtual ~hidden_life() { type_.destroy(value()); }

    struct_ops const& type() const { return type_; }
    void* value() { return reinterpret_cast<header*>(block_.data()) + 1; }
    std::uint64_t id() {
        auto const* const life = type_.life_in(value());
        return life ? life->shown() : 0;
    }

    void touched(header& /*of*/) override {}
    undo_log* undo(header& /*of*/) override { return nullptr; }
    undeclared_fields* unknown(header& of, bool make) override {
        if (!undeclared_ && make) undeclared_ = std::make_unique<undeclared_fields>(&of);
        return undeclared_.get();
    }
    writers const* writer_ids(header& /*of*/) override { return table_; }

private:
    struct_ops const& type_;
    writers const* table_;
    std::vector<std::uint64_t> block_;
    std::unique_ptr<undeclared_fields> undeclared_;
};

} // namespace dunlin
