#include "own_changes.hpp"

namespace dunlin::transacting {

void own_changes::note(private_copy& one) {
    auto const [it, is_new] = places_.try_emplace(&one, all_.size());
    if (is_new) all_.push_back(&one);
    if (indexed_by_) stale_.insert(it->second);
}

void own_changes::index(std::size_t place) {
    auto& one = *all_[place];
    if (!one.type.ops->has_layout_of(indexed_by_->type()) && one.type.ops != &indexed_by_->type())
        return void(without_terms_.insert(place));
    for (auto const* const o : std::array<object const*, 2>{&one.before(), &one.get()})
        for (auto const& field : indexed_by_->fields())
            if (field.is_heard && o->live()) {
                auto term = indexed_by_->term_of(field, *o);
                term ? void(terms_.emplace(field.id, std::move(*term), place)) : void(without_terms_.insert(place));
            }
    one.report_again();
}

/// Returns false if the index cannot tell, or has more than `most`.
bool own_changes::find(outline const& where, std::size_t most, std::vector<std::size_t>& to) const {
    auto const size = to.size();
    auto const by_part = [&](outline const& part) { return find(part, most, to); };
    if (where.is == outline::form::all) return std::ranges::any_of(where.parts, by_part);
    bool is_whole = where.is == outline::form::any ? std::ranges::all_of(where.parts, by_part)
                                                   : std::ranges::any_of(indexed_by_->fields(), [&](auto const& one) {
                                                         return one.id == where.field && one.is_heard;
                                                     });
    auto const beginnings = std::span(where.terms).first(where.is == outline::form::between ? 1 : where.terms.size());
    for (auto const& first : beginnings)
        for (auto it = terms_.lower_bound({where.field, first, 0}); is_whole && it != terms_.end(); ++it) {
            auto const& [id, term, place] = *it;
            if (id != where.field || (where.is == outline::form::between ? !where.passes(term) : term != first)) break;
            to.push_back(place);
            is_whole = to.size() <= most;
        }
    if (!is_whole) to.resize(size);
    return is_whole;
}

/// Of several conditions, it takes the first that has few copies.
std::vector<private_copy*> own_changes::candidates(class_terms const& terms, outline const& where) {
    if (std::exchange(indexed_by_, &terms) != &terms) {
        terms_.clear();
        without_terms_.clear();
        for (std::size_t place = 0; place < all_.size(); ++place) stale_.insert(place);
    }
    for (auto const place : std::exchange(stale_, {})) index(place);
    std::vector<std::size_t> places;
    for (std::size_t most = 4; !find(where, most, places); most *= 8)
        if (most > all_.size()) return all_;
    places.insert(places.end(), without_terms_.begin(), without_terms_.end());
    std::ranges::sort(places);
    std::vector<private_copy*> found;
    for (auto const place : std::span(places.begin(), std::unique(places.begin(), places.end())))
        found.push_back(all_[place]);
    return found;
}

} // namespace dunlin::transacting
