#include "store_names.hpp"
#include <algorithm>
#include <utility>

namespace dunlin {

void store_names::add(name_kind kind, std::uint32_t number, bytes_view bytes) {
    auto& table = of(kind);
    table.last = std::max(table.last, number);
    auto& added = table.names[number];
    if (find(kind, added.bytes) == number) table.numbers.erase(added.bytes);
    added.bytes = bytes;
    added.is_erased = false;
    table.numbers.emplace(bytes, number);
}

/// `number` comes from a damaged row, so it may be wrong. New names get numbers above the reserved one. So a number
/// that is far too large is ignored: reserving it would leave few numbers for new names.
void store_names::reserve(name_kind kind, std::uint32_t number) {
    auto& last = of(kind).last;
    if (number > last && number - last <= name_number_max && number <= greatest_number(kind)) last = number;
}

std::uint32_t store_names::intern(name_kind kind, bytes_view bytes, bool& fresh) {
    auto number = find(kind, bytes);
    bool const reuses = kind == name_kind::space && !free_spaces_.empty();
    fresh = !number && (reuses || last(kind) < greatest_number(kind));
    if (fresh) {
        number = reuses ? free_spaces_.back() : last(kind) + 1;
        if (reuses) free_spaces_.pop_back();
        add(kind, number, bytes);
    }
    if (!number) return 0;
    auto& found = of(kind).names.at(number);
    found.is_used = true;
    if (std::exchange(found.is_erased, false)) fresh = true;
    return number;
}

std::uint32_t store_names::find(name_kind kind, bytes_view bytes) const {
    auto it = of(kind).numbers.find(std::string(bytes));
    return it == of(kind).numbers.end() ? 0 : it->second;
}

bytes_view store_names::name(name_kind kind, std::uint32_t number) const {
    auto it = of(kind).names.find(number);
    return it == of(kind).names.end() ? bytes_view() : bytes_view(it->second.bytes);
}

std::vector<name_write> store_names::rows_missing_in(numbers_in_file const& file) const {
    std::vector<name_write> rows;
    for (auto kind : {name_kind::space, name_kind::type, name_kind::writer})
        for (auto& [number, one] : of(kind).names)
            if (!one.is_erased && !file.contains({kind, number})) rows.push_back({kind, number, one.bytes});
    return rows;
}

void store_names::keep_writer(std::uint32_t number) {
    auto& names = of(name_kind::writer).names;
    if (auto it = names.find(number); it != names.end()) it->second.is_used = true;
}

std::vector<std::uint32_t> store_names::take_unused_writers() {
    keep_writer(last(name_kind::writer));
    std::vector<std::uint32_t> unused;
    for (auto& [number, one] : of(name_kind::writer).names)
        if (!one.is_used && !std::exchange(one.is_erased, true)) unused.push_back(number);
    std::sort(unused.begin(), unused.end());
    return unused;
}

} // namespace dunlin
