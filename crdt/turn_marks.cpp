#include "turn_marks.hpp"
#include "list_elements.hpp"
#include "map_rows.hpp"

namespace dunlin {

template <class Body> turn_marks::of_set turn_marks::changes_of_set(Body const& x, bool was_emptied) {
    of_set all{was_emptied};
    if (!x.rows_) return all;
    for (auto const at : x.rows_->changed) (x.shown(at) ? all.inserted : all.erased).push_back(x.bytes(at));
    return all;
}

turn_marks::of_set turn_marks::changes(set_body const& x) { return changes_of_set(x, x.rows_ && x.rows_->cleared); }

turn_marks::of_set turn_marks::changes(remove_wins_body const& x) {
    return changes_of_set(x, x.rows_ && x.rows_->forgotten);
}

std::vector<turn_marks::child> turn_marks::changes(map_body const& x) {
    std::vector<child> all;
    if (!x.rows_) return all;
    for (auto const at : x.rows_->changes)
        if (!x.rows_->was_only_looked_at(at)) all.push_back({&x.rows_->child, x.child_at(at), x.key(at)});
    return all;
}

void const* turn_marks::child_of(map_body const& x, bytes_view key) { return x.look(key); }

turn_marks::child turn_marks::child_of(list_body const& x, std::size_t at) { return {x.elements_->child, x.child(at)}; }

} // namespace dunlin
