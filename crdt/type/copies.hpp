// Copies: fields outside of a live object. They belong to a snapshot, or a loop keeps them after their erase.
#pragma once
#include "type_ops.hpp"

namespace dunlin {

/// Encodes a field as the program sees it. Returns the slots of the writers, by their numbers in the state.
std::vector<std::uint32_t> write_copy(type_ops const& type, void const* from, encoder& state);
bool read_copy(type_ops const& type, void* to, bytes_view state, std::span<std::uint32_t const> slots);
void copy_field(type_ops const& type, void const* from, void* to);

/// Answers each change by calling a function that throws. It has no state, so all threads can share it.
class refusing_owner final : public owner {
public:
    explicit constexpr refusing_owner(void (*refuse)()) noexcept : refuse_(refuse) {}

    void touched(header&) override { refuse_(); }
    undo_log* undo(header&) override { return nullptr; }
    undeclared_fields* unknown(header&, bool) override { return nullptr; }
    owner* read_only() override { return this; }

private:
    void (*refuse_)();
};

owner& owner_of_erased();

/// Takes over an element of a map or a list: a header, with a value of this type behind it.
std::shared_ptr<header> adopt_element(header* element, type_ops const& type, owner& refusing);
std::shared_ptr<header> make_element(type_ops const& type, owner& refusing);

} // namespace dunlin
