// Created types: the names of the types that have the line dunlin.erased in some space of a node. Their erases win in
// all its spaces and shards, also in those that have only older objects.
// Threads  Any thread may use it.
#pragma once
#include <mutex>
#include <set>
#include <string>

namespace dunlin {

class created_types {
public:
    void add(std::string_view name) {
        std::lock_guard const lock(mutex_);
        names_.emplace(name);
    }
    bool contains(std::string_view name) const {
        std::lock_guard const lock(mutex_);
        return names_.contains(name);
    }

private:
    mutable std::mutex mutex_;
    std::set<std::string, std::less<>> names_;
};

} // namespace dunlin
