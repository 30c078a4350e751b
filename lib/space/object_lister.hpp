// Object lister: reads pages of objects (object_pages.hpp) for programs and for peers. It decides when the rows of the
// file may be read for a page.
//
// If a peer's state is being joined, list() first waits for the end of the join. Then it reads the rows, adds the
// objects that are in memory, and answers. Each request is answered exactly once, even if the space stops.
// Threads  Used only on the executor of the space.
#pragma once
#include "../index/indexes.hpp"
#include "../object/row_access.hpp"
#include "object_pages.hpp"
#include <map>

namespace dunlin {

/// What the lister needs from its space, in addition to page_host.
class lister_host : public page_host {
public:
    virtual void end_running_turn() = 0;
    /// The reason why the rows cannot be read, or no error if they can be read.
    virtual boost::system::error_code rows_error() const = 0;
    /// True while a state is being joined or the file is being read again. The rows must not be listed then.
    virtual bool rebuilding() const = 0;
    /// Calls f when a row was written, an object was loaded or a state was joined.
    virtual void when_rows_have_moved(std::function<void()> f) = 0;
    virtual void make_room() = 0;
    /// Called when the row of the object cannot be read.
    virtual void now_unknown(object_type& type, std::string const& key) = 0;
    /// Asks a peer for its state, because some object cannot be read here.
    virtual void want_state() = 0;

protected:
    ~lister_host() = default;
};

class object_lister {
public:
    object_lister(lister_host& host, row_access& rows, cold_objects const& cold, object_codec const& codec)
        : host_(host), rows_(codec.has_file() ? &rows : nullptr), pages_(host, cold, codec) {}

    /// Lists the next objects of one type, or of all types if `type` is null. Cold objects are returned as copies.
    /// Erased objects are included.
    void list(object_type* type, std::int64_t after, std::size_t limit, object_page done);
    /// Like list(), but for a peer: returns the states of the objects as bytes.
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
    row_access* rows_; // null if there is no file
    object_pages pages_;
    std::map<std::uint64_t, object_page> waiting_;
    std::uint64_t requests_ = 0;

    void read(request const& r);
    void complete(request const& r, list_page const& rows);
    void fail(request const& r, boost::system::error_code why);
};

} // namespace dunlin
