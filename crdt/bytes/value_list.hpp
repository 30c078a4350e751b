// Lists: encodes a std::vector<T> of values as bytes that every program can keep and pass on. T may be a list itself.
// The kind of such a value is `y`.
//
// A list begins with four fixed bytes and the kind of its elements. The elements follow up to the end, each as
// put_value writes it:
//   list := 0xFF '[' 0xFF ']', u8 kind, n x value
//
// JSON shows such bytes as a list. Other bytes are not mistaken for a list: no text contains 0xFF, and only one hash in
// 10^11 begins like this. Bytes that are not a list of T read as an empty vector: they may be damaged, or come from a
// program with another element type. The exact bytes are kept and passed on.
//
// Bounds  Like any value, a list has at most 1 MiB of bytes. It may take at most 64 MiB in memory, and be nested at
//         most 32 levels deep.
#pragma once
#include "value.hpp"

namespace dunlin {

constexpr std::size_t list_memory_max = std::size_t(64) << 20;

void open_list(encoder& out, char kind);
/// Reads the start of a list and returns the kind of its elements. Returns 0 if the bytes are not a list.
char list_kind(decoder& in);
/// True if a value nests too deep. A struct can contain a list of itself, so malicious bytes could nest without end.
bool nests_too_deep(char kind, bytes_view value, unsigned depth = 0);

template <class T>
requires(value<T> && !raw_byte<T>) struct value_codec<std::vector<T>> {
    static constexpr char kind = 'y';
    using view = std::vector<T>;
    using inside = T;

    static void put(encoder& out, std::vector<T> const& x) {
        open_list(out, value_codec<T>::kind);
        std::for_each(x.begin(), x.end(), [&](T const& one) {
            encoder bytes;
            value_codec<T>::put(bytes, one);
            put_value(out, value_codec<T>::kind, bytes.view());
        });
    }
    static fit get(bytes_view b, std::vector<T>& x) {
        x.clear();
        decoder in(b);
        if (list_kind(in) != value_codec<T>::kind || nests_too_deep(kind, b)) return fit::none;
        auto worst = fit::exact;
        while (in.ok() && !in.done() && (x.size() + 1) * sizeof(T) <= list_memory_max) {
            T one{};
            worst = std::max(worst, value_codec<T>::get(cut_value(in, value_codec<T>::kind), one));
            x.push_back(std::move(one));
        }
        if (!in.finished()) {
            x.clear();
            return fit::none;
        }
        if (worst != fit::exact) return std::min(worst, fit::nearest);
        // Encode the list again. If that gives other bytes, return fit::part, so that the caller keeps the original.
        encoder again;
        put(again, x);
        return again.view() == b ? fit::exact : fit::part;
    }
};

} // namespace dunlin
