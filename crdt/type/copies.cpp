#include "copies.hpp"
#include <boost/system/system_error.hpp>

namespace dunlin {

std::vector<std::uint32_t> write_copy(type_ops const& type, void const* from, encoder& state) {
    slot_set used;
    type.each_slot(from, used);
    std::vector<std::uint32_t> slots;
    boost::unordered_flat_map<std::uint32_t, std::uint32_t> indices;
    used.each([&](std::uint32_t s) {
        indices.emplace(s, std::uint32_t(slots.size()));
        slots.push_back(s);
    });
    state_writer out{state, indices, nullptr, true};
    type.encode(from, out);
    return slots;
}

bool read_copy(type_ops const& type, void* to, bytes_view state, std::span<std::uint32_t const> slots) {
    decoder in(state);
    state_reader l{in, slots, writers::none, nullptr, 0, true};
    type.decode(to, l);
    return in.finished();
}

void copy_field(type_ops const& type, void const* from, void* to) {
    encoder state;
    auto const slots = write_copy(type, from, state);
    read_copy(type, to, state.view(), slots);
}

void type_ops::freeze(void const* from, void* to, owner&) const { copy_field(*this, from, to); }

void field::refuse_move() {
    throw boost::system::system_error(crdt_errc::bad_operation,
                                      "a field cannot be moved out of its object, because the peers would keep its "
                                      "content; take a snapshot, and then clear the field");
}

void field_anchor::throw_erased() {
    throw_out_of_bound(
        "this element was erased, or its object was evicted from memory; keep a ref, and find the element again");
}

owner& owner_of_erased() {
    static refusing_owner one(field_anchor::throw_erased);
    return one;
}

std::shared_ptr<header> adopt_element(header* element, type_ops const& type, owner& refusing) {
    *element = {&refusing, 0, header::frozen};
    type.attach(element + 1, *element, 0);
    return {element, [&type](header* h) {
                type.destroy(h + 1);
                ::operator delete(h);
            }};
}

std::shared_ptr<header> make_element(type_ops const& type, owner& refusing) {
    auto* const element = new (::operator new(sizeof(header) + type.size())) header;
    type.make(element + 1);
    return adopt_element(element, type, refusing);
}

} // namespace dunlin
