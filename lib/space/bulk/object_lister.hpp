// Object lister: reads pages of objects (object_pages.hpp) for programs and for peers. It decides when the rows of the
// file may be read for a page.
//
// If a peer's state is being joined, list() first waits for the end of the join. Then it reads the rows, adds the
// objects that are in memory, and answers. Each request is answered exactly once, even if the space stops.
// Threads  Used only on the executor of the space.
#pragma once
#include "../turns/space_turns.hpp"
#include "object_pages.hpp"
#include <map>

namespace dunlin {

/// Receives a page of objects in the order of their hashes. `last`: the hash of the last one. `end`: none follows.
using object_page = std::function<void(boost::system::error_code, std::vector<std::shared_ptr<object>> const&,
                                       std::int64_t last, bool end)>;

class object_lister {
public:
    object_lister(space_context& context, space_file const& file, space_types const& types, gossip_runner& gossip,
                  space_objects& objects, space_turns& turns)
        : context_(context), file_(file), gossip_(gossip), objects_(objects), turns_(turns), pages_(types, objects) {}

    /// Lists the objects with hashes above `after`, of one type, or of all types if `type` is null. Cold objects are
    /// returned as copies. Erased objects are included. Without a file, `done` may be called from here.
    void list(object_type* type, std::int64_t after, std::size_t limit, object_page done);
    using page_taker = std::function<void(boost::system::error_code, objects_page const&)>;
    /// Like list(), but in the order of the keys.
    void list(object_type& type, key_range range, std::size_t limit, page_taker done);
    /// Like the first list(), but brings the cold objects into memory, so that `done` can pin them.
    void open(object_type& type, std::int64_t after, std::size_t limit, page_taker done);
    /// Like list(), but for a peer: returns the states of the objects as bytes.
    void list_states(std::int64_t after, std::size_t limit, std::function<void(state_page&&)> then);
    /// Answers the calls of list() that still wait.
    void stop();

private:
    struct request {
        std::uint64_t number;
        object_type* type;
        std::int64_t after;
        std::size_t limit;
        std::optional<key_range> by_key;
        bool opens = false;
    };
    space_context& context_;
    space_file const& file_;
    gossip_runner& gossip_;
    space_objects& objects_;
    space_turns& turns_;
    object_pages pages_;
    std::map<std::uint64_t, page_taker> waiting_;
    std::uint64_t requests_ = 0;

    void begin(request r, page_taker done);
    void read(request const& r);
    void complete(request const& r, list_page const& rows);
    void answer(request const& r, objects_page const& page);
    void open_page(request const& r, list_page const& rows);
    void fail(request const& r, boost::system::error_code why);
};

} // namespace dunlin
