#include "index_patches.hpp"
#include <algorithm>

namespace dunlin {

object_terms const& index_patches::patch::whole() const {
    if (edits.empty()) return terms;
    auto& values = terms.values;
    std::erase_if(values, [&](std::string const& value) { return edits.contains(value); });
    auto const kept = std::ssize(values);
    for (auto const& [value, is_there] : std::exchange(edits, {}))
        if (is_there) values.push_back(value);
    std::inplace_merge(values.begin(), values.begin() + kept, values.end());
    return terms;
}

bool index_patches::change(name const& of, std::uint64_t version, term_changes const& changes) {
    auto const it = all_.find(of);
    if (it == all_.end()) return false;
    auto& one = it->second;
    one.version = version;
    for (bool const is_there : {false, true})
        for (auto const& value : (is_there ? changes.added : changes.removed).values) {
            one.edits[value] = is_there;
            note_term(of, one, value, is_there);
        }
    growth_ += std::ssize(changes.added.values) - std::ssize(changes.removed.values);
    if (one.stored.is_doubtful())
        doubtful_bytes_ += 2 * (changes.added.bytes() - changes.added.filtered.size() - changes.removed.bytes() +
                                changes.removed.filtered.size());
    return true;
}

void index_patches::put(index_patch made, stored_terms stored) {
    name const of{made.hash, std::move(made.key)};
    take(of);
    lacking.erase(of);
    add(of, {made.version, std::move(made.terms), std::move(stored)});
}

void index_patches::saved(name const& of, stored_terms stored, std::uint64_t version) {
    constexpr std::size_t lacking_max = 1024;
    lacking.erase(of);
    if (auto old = take(of); old && version <= old->version)
        return add(of, {old->version, std::move(old->terms), std::move(stored)});
    if (!stored.is_doubtful()) return;
    lacking.insert(of);
    if (lacking.size() <= lacking_max) return;
    lacking.clear();
    searched_to = -1;
}

/// A patch that is equal to the stored terms must stay if a queued write may still change those.
void index_patches::add(name const& of, patch made) {
    if (!made.version && made.stored == stored_terms{stored_terms::stage::usable, made.terms}) return;
    account(of, all_.emplace(of, std::move(made)).first->second, true);
}

std::optional<index_patches::patch> index_patches::take(name const& of) {
    auto found = all_.extract(of);
    if (!found) return std::nullopt;
    account(of, found.mapped(), false);
    return std::move(found.mapped());
}

void index_patches::note_term(name const& of, patch const& one, std::string const& value, bool is_present) {
    auto const& stored = one.stored.terms;
    bool const is_stored = std::ranges::binary_search(stored.values, value);
    if (is_stored == is_present && (!is_stored || one.terms.ends_ms == stored.ends_ms))
        terms_.erase({of.second, value});
    else
        terms_[{of.second, value}] = {is_stored, is_present ? std::optional(one.terms.ends_ms) : std::nullopt};
}

void index_patches::account(name const& of, patch const& one, bool is_added) {
    constexpr std::size_t overhead = 300;
    auto const &now = one.whole(), &stored = one.stored.terms;
    std::vector<std::string> differing;
    if (now.ends_ms == stored.ends_ms)
        std::ranges::set_symmetric_difference(now.values, stored.values, std::back_inserter(differing));
    else
        std::ranges::set_union(now.values, stored.values, std::back_inserter(differing));
    for (auto const& value : differing)
        is_added ? note_term(of, one, value, std::ranges::binary_search(now.values, value))
                 : void(terms_.erase({of.second, value}));
    auto const grown = std::ssize(now.values) - std::ssize(stored.values);
    growth_ += is_added ? grown : -grown;
    if (one.stored.is_doubtful()) doubtful_bytes_ += (is_added ? 1 : SIZE_MAX) * (overhead + 2 * now.bytes());
    if (now.ends_ms == never_ms) return;
    if (is_added)
        by_end_.emplace(now.ends_ms, of);
    else
        by_end_.erase({now.ends_ms, of});
}

} // namespace dunlin
