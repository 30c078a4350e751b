// JSON patch: describes how one JSON value differs from another, as the operations add, remove and replace of RFC 6902.
#pragma once
#include <boost/json/array.hpp>

namespace dunlin {

/// It takes time in proportion to the size of the values. Of an array, it keeps the elements at both ends.
boost::json::array json_patch(boost::json::value const& before, boost::json::value const& after);

} // namespace dunlin
