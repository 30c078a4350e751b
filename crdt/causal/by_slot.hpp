// By slot: a vector with one element for each writer.
#pragma once
#include <boost/container/small_vector.hpp>

namespace dunlin {

/// Most spaces have few writers. Their elements then lie inside the owner, so reading one is no further cache miss.
constexpr std::size_t few_writers = 8;

template <class T> using by_slot = boost::container::small_vector<T, few_writers>;

} // namespace dunlin
