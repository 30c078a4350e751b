#include "index_keys.hpp"
#include "store_format.hpp"
#include <algorithm>

namespace dunlin {

namespace {
encoder key_in(std::int64_t ix, index_part part, std::size_t more_bytes = 0) {
    encoder out;
    if (more_bytes) out.buffer().reserve(more_bytes + 4);
    out.u(std::uint64_t(ix));
    out.u8(std::uint8_t(part));
    return out;
}

void write_object_terms(encoder& out, object_terms const& terms) {
    out.u(std::uint64_t(terms.ends_ms ^ never_ms));
    out.bytes(terms.filtered);
    out.u(terms.values.size());
    for (auto const& value : terms.values) out.bytes(value);
}

object_terms read_object_terms(decoder& in) {
    object_terms terms;
    terms.ends_ms = std::int64_t(in.u()) ^ never_ms;
    terms.filtered = in.bytes();
    for (auto n = in.count(); n && in.ok(); --n) terms.values.emplace_back(in.bytes());
    return terms;
}
} // namespace

void row_terms::add(std::uint64_t definition, object_terms const& terms) {
    if (!indexes++) bytes.buffer().reserve(100);
    bytes.u64(definition);
    auto const size_at = bytes.size();
    bytes.u8(0);
    bytes.u8(terms.is_certain ? 1 : 0);
    write_object_terms(bytes, terms);
    bytes.patch(size_at, bytes.size() - size_at - 1);
}

std::optional<object_terms> row_terms::of(std::uint64_t definition) const {
    for (decoder all(bytes.view()); !all.done();) {
        bool const is_wanted = all.u64() == definition;
        decoder in(all.bytes());
        if (!is_wanted) continue;
        bool const is_certain = in.u8();
        auto terms = read_object_terms(in);
        terms.is_certain = is_certain;
        return terms;
    }
    return std::nullopt;
}

std::string index_prefix(std::int64_t ix) {
    encoder out;
    out.u(std::uint64_t(ix));
    return out.take();
}

std::string index_prefix(std::int64_t ix, index_part part) { return key_in(ix, part).take(); }

std::string term_key(std::int64_t ix, bytes_view value, bytes_view key) {
    auto out = key_in(ix, index_part::terms, value.size() + key.size() + 8);
    for (auto zero = value.find('\0'); zero != bytes_view::npos; zero = value.find('\0')) {
        out.raw(value.substr(0, zero + 1));
        out.u8(1);
        value.remove_prefix(zero + 1);
    }
    out.raw(value);
    out.raw({"\0\0", 2});
    out.raw(key);
    return out.take();
}

std::string doubtful_key(std::int64_t ix, std::uint64_t hash, bytes_view key) {
    auto out = key_in(ix, index_part::doubtful);
    write_object_hash(out, hash);
    out.raw(key);
    return out.take();
}

std::string end_key(std::int64_t ix, std::int64_t ends_ms, std::uint64_t hash, bytes_view key) {
    auto out = key_in(ix, index_part::ends);
    out.i(ends_ms);
    write_object_hash(out, hash);
    out.raw(key);
    return out.take();
}

index_key::index_key(bytes_view bytes) {
    decoder in(bytes);
    ix = std::int64_t(in.u());
    auto const part = index_part(in.u8());
    if (part == index_part::ends) ends_ms = in.i();
    if (part != index_part::terms) hash = read_object_hash(in);
    key = in.raw(in.left());
    if (part != index_part::terms) return;
    for (auto zero = key.find('\0'); zero != bytes_view::npos && zero + 1 < key.size(); zero = key.find('\0')) {
        bool const is_last = !key[zero + 1];
        value = key.substr(0, is_last ? zero : zero + 1);
        if (!is_last || !unescaped_.empty()) value = unescaped_.append(value);
        key.remove_prefix(zero + 2);
        if (is_last) return;
    }
}

object_terms object_indexes::take(std::int64_t ix) {
    auto const it = std::ranges::find(by_ix, ix, [](auto const& one) { return one.first; });
    if (it == by_ix.end()) return {};
    auto terms = std::move(it->second);
    by_ix.erase(it);
    return terms;
}

std::string object_indexes::encode() const {
    encoder out;
    out.buffer().reserve(128);
    out.bytes(key);
    for (auto const& [ix, terms] : by_ix) {
        out.u(std::uint64_t(ix));
        write_object_terms(out, terms);
    }
    return out.take();
}

std::optional<object_indexes> object_indexes::decode(bytes_view bytes) {
    decoder in(bytes);
    object_indexes found{std::string(in.bytes())};
    while (!in.done()) {
        auto const ix = std::int64_t(in.u());
        found.by_ix.emplace_back(ix, read_object_terms(in));
    }
    return in.ok() ? std::optional(std::move(found)) : std::nullopt;
}

} // namespace dunlin
