// Watched type: lists the objects of a type in any space, reports their changes, and reads them.
// Threads  Used only on the executor of the scope.
#pragma once
#include "../../sharded.hpp"
#include "../../watch.hpp"

namespace dunlin::service {

class watched_type {
public:
    watched_type(query_scope in, std::string type) : in_(std::move(in)), type_(std::move(type)) {}

    /// The next keys. After the last ones, is_listed() is true until list_again().
    awaitable<std::vector<std::string>> list_more();
    bool is_listed() const { return listed_.cursor.end; }
    void list_again() { listed_ = {}; }
    awaitable<void> begin_watch();
    awaitable<std::optional<changed_object>> next_change();
    /// Appends the object, or `null`. The watches of one space share that text.
    awaitable<void> append(std::string key, std::string& out);

private:
    query_scope const in_;
    std::string const type_;
    struct {
        page_cursor cursor;
        std::string key; // shards are listed by key
    } listed_;
    std::optional<object_watch> of_space_;
    shard_watch of_shards_;
};

awaitable<std::optional<change_record>> next_of(object_watch& changes);

} // namespace dunlin::service
