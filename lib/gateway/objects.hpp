// Objects: answers the requests below /v1. With them, clients read, change and watch the objects of all spaces of the
// node:
//
//   GET    /v1                  returns the names of the spaces
//   GET    /v1/SPACE            returns the names of the types in the space
//   GET    /v1/SPACE/TYPE       returns a page of keys; see also ordered.hpp and type_requests.hpp
//   GET    /v1/SPACE/TYPE/KEY   returns an object
//   PATCH  /v1/SPACE/TYPE/KEY   changes the object in one atomic
//   DELETE /v1/SPACE/TYPE/KEY   erases the object
//   GET    ...?watch            sends the present state, and then each change
//
// SPACE may be a sharded space. A request for one object then travels to a holder (forwarding.cpp).
// Threads  It runs on the node's executor. If a space has its own executor, the work on that space runs there.
#pragma once
#include "../../net/wire/dictionary.hpp"
#include "../any_objects.hpp"
#include "../shards/offers.hpp"
#include "feed.hpp"
#include "options.hpp"
#include "ordered.hpp"
#include "response.hpp"
#include "shared_save.hpp"
#include "target.hpp"
#include <boost/unordered/unordered_flat_map.hpp>
#include <deque>

namespace dunlin::web {

/// Refuses dunlin's own spaces and types, except the jobs if the options serve them. They hold copies of the objects of
/// all users, with their secret fields, and the addresses of peers. `type` may be empty.
refusal check_names(gateway_options const& o, std::string_view space, std::string_view type);

class objects {
public:
    objects(std::shared_ptr<node_body> node, gateway_options const& o) : node_(std::move(node)), options_(o) {}

    /// Answers the request at once if it does not have to wait. `is_free` is false if the program must allow it first.
    outcome begin(request const& q, target& t, bool is_free, response& a);
    /// `who` is null if the program does not authorize requests.
    awaitable<void> finish(request const& q, target& t, std::shared_ptr<applicant const> who, response& a);
    /// Returns the feed for a watch. On failure, throws, or returns null and writes the error to `a`.
    std::unique_ptr<feed> watch(target& t, std::string_view tokens, std::shared_ptr<applicant const> const& who,
                                response& a);
    /// Serves the watches and the texts of this node's shards to other gateways, as long as the result exists.
    std::shared_ptr<sharding::offers const> offer_to_gateways() const;
    void add(served_index index) { indexes_.push_back(std::move(index)); }
    std::deque<served_index> const& indexes() const { return indexes_; }

private:
    struct served_space {
        std::string name;
        any_objects all;
        std::shared_ptr<shared_save> saving;
        bool is_here; // the space runs on the node's executor
    };
    /// A request that has to wait, and its answer.
    struct call {
        served_space& s;
        request const& q;
        target& t;
        response& a;
        std::shared_ptr<permit> asks; // null if the program does not authorize requests
        earlier_changes earlier;
    };

    std::shared_ptr<node_body> node_;
    gateway_options const& options_;
    boost::unordered_flat_map<std::string, std::shared_ptr<served_space>, name_hash, std::equal_to<>> spaces_;
    std::size_t spaces_kept_ = 0; // how many were left when the closed ones were last forgotten
    std::deque<served_index> indexes_;

    /// Null if the space is not open. Keep the result while you wait, because the space may be closed meanwhile.
    std::shared_ptr<served_space> find(std::string_view space);
    /// Like find(), but not a shard: it could get keys of other shards, and the program knows it by another name.
    std::shared_ptr<served_space> find_for_client(std::string_view space);
    bool check(request const& q, target const& t, response& a) const;
    bool read_now(served_space& s, target const& t, response& a) const;
    outcome change_now(served_space& s, request const& q, target& t, response& a) const;
    std::unique_ptr<feed> feed_of_type(query_scope const& in, target& t, std::shared_ptr<permit> const& asks) const;
    static std::unique_ptr<feed> feed_of_object(any_objects const& in, target& t, earlier_changes const& earlier);

    awaitable<void> name_spaces(target& t, std::shared_ptr<permit> asks, response& a) const;
    awaitable<void> answer(call& c) const;
    /// For all requests but those for one object.
    awaitable<void> answer_about_many(query_scope in, target& t, std::shared_ptr<permit> asks,
                                      earlier_changes const& earlier, response& a) const;
    awaitable<void> name_types(query_scope in, target& t, std::shared_ptr<permit> asks, response& a) const;
    awaitable<void> list(query_scope in, target& t, std::shared_ptr<permit> asks, response& a) const;
    /// `json` is null if there is no such object.
    static void show_found(std::string json, target const& t, bool is_synced, response& a);
    static awaitable<void> read(call& c);
    /// The read of a text is the first report of its feed.
    static awaitable<void> show_first_report(std::unique_ptr<feed> from, response& a);
    awaitable<void> change(call& c) const;
    /// Asks the program for a change, or for an edit of the `text`. Returns whether the answer may show the object.
    static awaitable<bool> ask_for_change(permit& asks, request const& q, std::optional<std::string> const& text);

    // forwarding.cpp
    awaitable<void> forward(sharding::address to, request const& q, target& t, std::shared_ptr<permit> asks,
                            response& a) const;
    struct forwarded;
    awaitable<void> ask_holder(forwarded const& f, response& a) const;
    static std::unique_ptr<feed> forwarded_feed(sharding::address const& to, target& t, earlier_changes const& earlier);
    static awaitable<void> stream_feed(space here, std::string arguments, sharding::sink send);
};

} // namespace dunlin::web
