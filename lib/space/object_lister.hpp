// Object lister: reads pages of objects (object_pages.hpp) for programs and for peers, at times when the rows of the
// file can be read.
//
//   list() ─▶ a state is being joined: waits ─▶ rows are read ─▶ with the objects in memory ─▶ answered
//
// Each listing is answered exactly once, also if the space stops.
// Threads  the executor of the space.
#pragma once
#include "../index/indexes.hpp"
#include "../object/object_rows.hpp"
#include "object_pages.hpp"
#include <map>

namespace dunlin {

/// What the lister needs from its space.
class lister_host {
public:
    virtual void end_running_turn() = 0;
    /// Why the rows cannot be read; empty: they can.
    virtual boost::system::error_code rows_error() const = 0;
    /// A state is being joined: the rows hold more than the version vector says.
    virtual bool rebuilding() const = 0;
    virtual void make_room() = 0;
    /// The row of the object cannot be read.
    virtual void now_unknown(object_type& type, std::string const& key) = 0;
    /// Only the state of a peer can bring what is missing here.
    virtual void want_state() = 0;

protected:
    ~lister_host() = default;
};

class object_lister {
public:
    /// `rows`: null if there is no file.
    object_lister(lister_host& host, object_pages pages, object_rows* rows)
        : host_(host), pages_(std::move(pages)), rows_(rows) {}

    /// The next objects of one type or of all (null). Cold objects come as copies. Erased ones are included.
    void list(object_type* type, std::int64_t after, std::size_t limit, object_page done);
    /// The same for a peer, as bytes.
    void list_states(std::int64_t after, std::size_t limit, std::function<void(state_page&&)> then);
    /// Returns the handlers that still wait for a page. The caller must answer them.
    std::vector<object_page> stop();

private:
    struct request {
        std::uint64_t number;
        object_type* type;
        std::int64_t after;
        std::size_t limit;
    };
    lister_host& host_;
    object_pages pages_;
    object_rows* rows_;
    std::map<std::uint64_t, object_page> waiting_;
    std::uint64_t requests_ = 0;

    void read(request const& r);
    void complete(request const& r, list_page const& rows);
    void fail(request const& r, boost::system::error_code why);
};

} // namespace dunlin
