// Entry delta: reads the part of an entry that says which objects the entry changes, and how.
//
// For each changed object, this part has the type, the key, and the delta of the object's struct. In the notation of
// crdt/bytes/codec.hpp, the bytes are:
//
//   delta := n x { u type | bytes key | bytes struct delta }
//
// When the entry names a type for the first time, `type` is 0 and is followed by the name (`bytes`). Later, `type` is
// the position of that name among the names so far, counted from 1.
//
// If the entry changes the schema object, that object comes first, because it names the fields of the other objects.
#pragma once
#include "../../../../crdt/bytes/codec.hpp"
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
