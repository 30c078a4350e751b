#include "outline.hpp"
#include "../../net/system/crypto.hpp"
#include <algorithm>
#include <boost/container/small_vector.hpp>
#include <functional>

namespace dunlin::deciding {

namespace {
constexpr unsigned depth_max = 48; // a query has at most 32 levels

std::size_t terms_in(outline const& of) {
    auto sum = of.terms.size();
    for (auto const& part : of.parts) sum += terms_in(part);
    return sum;
}

outline& largest_test(outline& of) {
    auto* found = &of;
    for (auto& part : of.parts)
        if (auto& one = largest_test(part); one.terms.size() >= found->terms.size()) found = &one;
    return *found;
}

outline simplified(outline of) {
    if (of.is > outline::form::any) return of;
    for (auto& part : of.parts) part = simplified(std::move(part));
    return outline::combined(of.is, std::move(of.parts));
}

outline read_part(decoder& in, unsigned depth) {
    outline made{outline::form(in.u8())};
    if (made.is > outline::form::between || depth == depth_max) in.fail();
    if (made.is > outline::form::any) made.field = in.u32();
    for (auto n = in.count(); n && in.ok(); --n)
        made.is > outline::form::any ? void(made.terms.emplace_back(in.bytes()))
                                     : made.parts.push_back(read_part(in, depth + 1));
    if (made.is == outline::form::between ? made.terms.empty() : !std::ranges::is_sorted(made.terms)) in.fail();
    return made;
}
} // namespace

std::string short_term(bytes_view value) {
    if (value.size() <= term_prefix_bytes) return std::string(value);
    encoder out;
    out.raw(value.substr(0, term_prefix_bytes));
    out.u32(std::uint32_t(hash64(value)));
    return out.take();
}

outline outline::one_of(std::uint32_t field, std::span<std::string const> values) {
    outline made{form::one_of, field};
    for (auto const& value : values) made.terms.push_back(short_term(value));
    std::ranges::sort(made.terms);
    return made;
}

/// A bound that is cut includes all values that begin like it.
outline outline::between(std::uint32_t field, bytes_view least, std::optional<std::string> const& below) {
    if (least.empty() && !below) return {};
    outline made{form::between, field, {std::string(least.substr(0, term_prefix_bytes))}};
    if (below)
        made.terms.push_back(below->size() > term_prefix_bytes ? below->substr(0, term_prefix_bytes) + '\0' : *below);
    return made;
}

outline outline::combined(form how, std::vector<outline> parts) {
    if (std::erase_if(parts, std::mem_fn(&outline::takes_all)) && how == form::any) return {};
    return parts.size() == 1 ? std::move(parts.front()) : outline{how, 0, {}, std::move(parts)};
}

bool outline::passes(bytes_view term) const {
    if (is == form::one_of) return std::ranges::binary_search(terms, term, {}, [](bytes_view one) { return one; });
    term = term.substr(0, term_prefix_bytes);
    return term >= terms[0] && (terms.size() < 2 || term < terms[1]);
}

bool outline::may_meet(row terms_of_object) const {
    auto const part_may = [&](outline const& part) { return part.may_meet(terms_of_object); };
    if (is == form::all) return std::ranges::all_of(parts, part_may);
    if (is == form::any) return std::ranges::any_of(parts, part_may);
    auto const it = std::ranges::find(terms_of_object, field, &row::value_type::first);
    return it == terms_of_object.end() || passes(it->second);
}

bool outline::may_meet(bytes_view rows, std::uint64_t class_name, std::size_t& tests_left) const {
    boost::container::small_vector<row::value_type, 16> one;
    for (decoder classes(rows); classes.ok() && !classes.done();) {
        auto const name = classes.u64();
        decoder in(classes.bytes());
        if (name != class_name || !classes.ok()) continue;
        while (!in.done()) {
            one.resize(in.count());
            for (auto& [id, term] : one) id = in.u32(), term = in.bytes();
            if (!in.ok() || !tests_left || may_meet(row(one.data(), one.size()))) return true;
            --tests_left;
        }
        return false;
    }
    return true;
}

void outline::shorten() {
    while (terms_in(*this) > values_max) {
        largest_test(*this) = {};
        *this = simplified(std::move(*this));
    }
}

void outline::write(encoder& out) const {
    out.u8(std::uint8_t(is));
    if (is > form::any) out.u32(field);
    out.u(terms.size() + parts.size());
    for (auto const& term : terms) out.bytes(term);
    for (auto const& part : parts) part.write(out);
}

outline outline::read(decoder& in) { return read_part(in, 0); }

} // namespace dunlin::deciding
