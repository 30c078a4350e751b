#include "program_structs.hpp"
#include "struct.hpp"
#include <algorithm>
#include <map>
#include <mutex>

namespace dunlin {

namespace {
struct listed_structs {
    std::mutex mutex;
    std::map<std::string_view, std::vector<program_struct const*>> by_name;
    bool are_hidden = false;
};

/// It is never destroyed, because nodes may outlive main().
listed_structs& the_listed_structs() {
    static auto& all = *new listed_structs;
    return all;
}
} // namespace

struct_listing::struct_listing(program_struct one) : one_(one) {
    auto& all = the_listed_structs();
    std::lock_guard const locked(all.mutex);
    all.by_name[one_.name].push_back(&one_);
}

struct_listing::~struct_listing() {
    auto& all = the_listed_structs();
    std::lock_guard const locked(all.mutex);
    auto entry = all.by_name.extract(one_.name);
    std::erase(entry.mapped(), &one_);
    if (entry.mapped().empty()) return;
    entry.key() = entry.mapped().front()->name; // the text of our name may be unloaded
    all.by_name.insert(std::move(entry));
}

std::vector<program_struct> program_structs() {
    auto& all = the_listed_structs();
    std::lock_guard const locked(all.mutex);
    std::vector<program_struct> found;
    for (auto const& [name, structs] : all.by_name)
        if (!all.are_hidden && structs.size() == 1 && !name.starts_with("dunlin")) found.push_back(*structs.front());
    return found;
}

bool has_replaced(struct_ops const& type, std::string_view other) {
    auto& all = the_listed_structs();
    std::lock_guard const locked(all.mutex);
    auto const found = all.by_name.find(type.name());
    if (all.are_hidden || found == all.by_name.end() || all.by_name.contains(other)) return false;
    return type.is_struct() || std::ranges::count(found->second, &type, &program_struct::dynamic);
}

bool names_home(std::string_view type, std::string_view home) {
    auto& all = the_listed_structs();
    std::lock_guard const locked(all.mutex);
    auto const found = all.by_name.find(type);
    return found != all.by_name.end() &&
           std::ranges::any_of(found->second, [&](auto const* one) { return one->home && one->home == home; });
}

void hide_program_structs(bool hides) {
    auto& all = the_listed_structs();
    std::lock_guard const locked(all.mutex);
    all.are_hidden = hides;
}

} // namespace dunlin
