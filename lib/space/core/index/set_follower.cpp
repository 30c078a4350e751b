#include "set_follower.hpp"
#include "../../../../crdt/type/index_values.hpp"
#include "../../../../net/system/rare_path.hpp"

namespace dunlin {

set_follower::set_follower(index_shape const& shape, std::size_t least)
    : shape_(shape), least_(least),
      has_set_(std::ranges::any_of(shape.fields, [](auto const& one) { return has_elements(*one.type); })) {}

std::optional<term_changes> set_follower::compare(object const& o) {
    auto const before = seen_.extract(o.key);
    auto const elements = indexed_elements(shape_, o, least_);
    if (!elements) return std::nullopt;
    std::vector<std::string> const one_empty(1);
    object_terms pattern;
    read_terms(shape_, o, pattern, &one_empty);
    if (pattern.values.empty() || !pattern.is_certain || o.is_over()) return std::nullopt;
    seen_.emplace(o.key, seen_set{*elements, pattern});
    if (!before || before.mapped().pattern != pattern) return std::nullopt;

    rare_path<"index: only some terms of a set change">();
    auto const [added, removed] = elements->difference(before.mapped().elements);
    term_changes found;
    read_terms(shape_, o, found.added, &added);
    read_terms(shape_, o, found.removed, &removed);
    return found;
}

} // namespace dunlin
