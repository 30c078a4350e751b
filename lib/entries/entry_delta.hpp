// Entry delta: the objects that an entry changes, by name, each with its struct's delta.
//
//   delta := n x { u type | bytes key | bytes struct delta }
//   type  := 0 and bytes name, when the entry first names the type; later, its position among the named types + 1
//
// The schema object comes first: it names the fields of the objects that follow.
#pragma once
#include "../../crdt/bytes/codec.hpp"
#include <boost/container/small_vector.hpp>

namespace dunlin {

struct object_delta {
    bytes_view type, key, delta;
};

/// Calls f(object_delta) -> bool for each object. False if f returned false or the bytes are not a delta.
template <class F> bool each_object_delta(bytes_view delta, F f) {
    decoder in(delta);
    boost::container::small_vector<bytes_view, 4> types;
    while (in.ok() && !in.done()) {
        auto t = in.u();
        if (t == 0) {
            types.push_back(in.bytes(512));
            t = types.size();
        }
        if (t > types.size()) return false;
        object_delta one{types[t - 1], in.bytes(512), in.bytes()};
        if (!in.ok() || one.type.empty() || one.key.empty() || !f(one)) return false;
    }
    return in.ok();
}

} // namespace dunlin
