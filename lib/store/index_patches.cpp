#include "index_patches.hpp"
#include <algorithm>

namespace dunlin {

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

void index_patches::account(name const& of, patch const& one, bool is_added) {
    constexpr std::size_t overhead = 300;
    auto const &now = one.terms, &stored = one.stored.terms;
    auto const note = [&](std::string const& value) {
        bool const is_stored = std::ranges::binary_search(stored.values, value);
        bool const is_present = std::ranges::binary_search(now.values, value);
        if (is_stored && is_present && now.ends_ms == stored.ends_ms) return;
        if (is_added)
            terms_[{of.second, value}] = {is_stored, is_present ? std::optional(now.ends_ms) : std::nullopt};
        else
            terms_.erase({of.second, value});
    };
    std::ranges::for_each(now.values, note);
    std::ranges::for_each(stored.values, note);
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
