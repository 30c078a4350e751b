#include "undeclared_fields.hpp"
#include <algorithm>

namespace dunlin {

namespace {
void free_field(undeclared_fields::item& x) {
    x.type->destroy(x.value);
    ::operator delete(&x.head());
}
} // namespace

undeclared_fields::~undeclared_fields() {
    for (auto& x : items_) free_field(x);
}

void* undeclared_fields::make(std::uint32_t id, std::string const& name, type_ops const& type) {
    auto it = std::ranges::lower_bound(items_, id, {}, &item::id);
    if (it != items_.end() && it->id == id) return it->value;
    auto h = new (::operator new(sizeof(header) + type.size())) header;
    h->up = this;
    type.make(h + 1);
    if (of_) type.attach(h + 1, *h, 0);
    return items_.insert(it, item{id, &name, &type, h + 1})->value;
}

undeclared_fields::item const* undeclared_fields::find(std::uint32_t id) const {
    auto it = std::ranges::lower_bound(items_, id, {}, &item::id);
    return it != items_.end() && it->id == id ? &*it : nullptr;
}

void undeclared_fields::rollback() {
    for (auto& x : items_) {
        x.type->rollback(x.value);
        x.head().dirty = 0;
    }
    tidy();
}

void undeclared_fields::tidy() {
    std::erase_if(items_, [](item& x) {
        if (!x.type->vacant(x.value)) return false;
        free_field(x);
        return true;
    });
}

void undeclared_fields::keep_only(std::uint32_t id) {
    std::erase_if(items_, [id](item& x) {
        if (x.id != id) free_field(x);
        return x.id != id;
    });
}

} // namespace dunlin
