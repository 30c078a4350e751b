#include "index_audit.hpp"
#include "../../net/system/rare_path.hpp"

namespace dunlin {

std::uint64_t index_audit::hash_of_term(bytes_view value, bytes_view key, std::int64_t ends_ms) const {
    lasting_hash hash;
    hash.bytes(value);
    return layout_ == index_layout::terms ? hash.bytes(key).number(ends_ms).value() : hash.value();
}

void index_audit::read_object(bytes_view key, object_terms const& terms) {
    terms_ += terms.values.size();
    for (auto const& value : terms.values) sum_ += hash_of_term(value, key, terms.ends_ms);
}

void index_audit::read_term(bytes_view value, bytes_view key, std::int64_t number) {
    sum_ -= hash_of_term(value, key, number ^ never_ms) * (layout_ == index_layout::terms ? 1 : std::uint64_t(number));
}

void index_audit::written(std::uint64_t hash, bytes_view key, object_terms const& old, object_terms const& now) {
    bool const is_object_read = std::int64_t(hash) <= objects_to;
    auto const key_of_term = layout_ == index_layout::terms ? key : bytes_view();
    std::pair<bytes_view, bytes_view> const next(next_term.value, next_term.key);
    for (auto const* const terms : {&old, &now})
        for (bytes_view const value : terms->values) {
            auto const sign = terms == &now ? 1 : UINT64_MAX;
            auto const change = sign * hash_of_term(value, key, terms->ends_ms);
            if (rare_path<"index: a write meets the audit of its object">(is_object_read)) {
                terms_ += sign;
                sum_ += change;
            }
            if (rare_path<"index: a write meets the audit of its term">(std::pair(value, key_of_term) < next))
                sum_ -= change;
        }
}

} // namespace dunlin
