// Log row: reads the entries in one row of the log in the file.
//
// The bytes of a row are a list of series, possibly from several spaces. A series holds consecutive entries of one
// writer. The row's spans list the space, the writer and the entry numbers of these series, in the same order.
#pragma once
#include "../../../../net/wire/entry.hpp"
#include "../../../store/store_rows.hpp"

namespace dunlin {

/// Calls f(space, series) for each series. Returns false if the bytes do not match the spans.
template <class F> bool each_series(std::vector<entry_span> const& spans, bytes_view bytes, F f) {
    decoder in(bytes);
    for (auto& r : spans)
        for (auto next = r.first; next <= r.last;) {
            series s;
            if (!s.read(in) || s.first != next || s.count == 0) return false;
            f(r.space, s);
            next = s.last() + 1;
        }
    return in.finished();
}

} // namespace dunlin
