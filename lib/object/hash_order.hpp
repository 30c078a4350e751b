// Hash order: keeps the objects of one type that are in memory sorted by their hashes. Listings use this order, because
// it is the same on all nodes.
#pragma once
#include "object.hpp"
#include <boost/intrusive/set.hpp>

namespace dunlin {

struct by_hash {
    bool operator()(object const& a, object const& b) const { return a.hash < b.hash; }
    bool operator()(object const& a, std::uint64_t h) const { return a.hash < h; }
    bool operator()(std::uint64_t h, object const& b) const { return h < b.hash; }
};

using order_list =
    boost::intrusive::multiset<object, boost::intrusive::member_hook<object, order_hook, &object::place>,
                               boost::intrusive::compare<by_hash>, boost::intrusive::constant_time_size<false>>;
struct object_type::order {
    order_list list;
};

} // namespace dunlin
