// How programs and peers read the objects of a space (object_lister.hpp), and how peers read its log (catch_up.hpp).
#include "../schema/schema.hpp"
#include "space_body.hpp"
#include <boost/asio/post.hpp>

namespace dunlin {

// ---- for programs

void space_body::each_object(object_type* type, std::int64_t after, std::size_t limit, object_page done) {
    thread_check::scope inside(threads());
    if (auto why = ended(); why && why != shut_out_)
        return boost::asio::post(setup_.executor, [done = std::move(done), why] { done(why, {}, -1, true); });
    if (in_atomic()) // a page begins with the end of the running turn
        return boost::asio::post(setup_.executor, while_alive(weak_from_this(), [=, this, done = std::move(done)] {
                                     each_object(type, after, limit, done);
                                 }));
    lister_.list(type, after, limit, std::move(done));
}

boost::system::error_code space_body::rows_error() const {
    return !store_error_ && rows_mislead() ? make_error_code(node_errc::object_unknown) : store_error_;
}

std::vector<object_type*> space_body::all_types() const {
    std::vector<object_type*> all;
    for (auto& [name, type] : types_) all.push_back(type.get());
    return all;
}

// ---- for peers

bool space_body::can_read_objects() const { return !rebuilding() && !rows_mislead() && !store_error_; }

std::string space_body::schema_state() { return codec_.encode_for_peers(*schema_.get()); }

void space_body::read_log(std::uint64_t request, id_vector const& have, std::size_t budget_bytes) {
    catch_up_.read_log(request, have, budget_bytes);
}

void space_body::read_state(std::uint64_t request, std::uint64_t token, std::string const& cursor) {
    if (token == 0) seal();
    catch_up_.read_state(request, token, cursor);
}

void space_body::log_is_read(std::uint64_t request, log_range&& range) {
    post([this, request, kept = std::make_shared<log_range>(std::move(range))] {
        gossip_->log_read(request, std::move(*kept), now(), gossip_.out());
        gossip_.act();
    });
}

void space_body::state_is_read(std::uint64_t request, state_piece&& piece) {
    post([this, request, kept = std::make_shared<state_piece>(std::move(piece))] {
        gossip_->state_read(request, std::move(*kept), now(), gossip_.out());
        gossip_.act();
    });
}

/// Reads the states of the next objects, those with hashes above `after`.
void space_body::read_objects(std::int64_t after, std::function<void(state_page&&)> then) {
    lister_.list_states(after, setup_.thresholds.piece_objects, [this, then = std::move(then)](state_page&& page) {
        page.whole = page.whole && !is_unknown(*schema_.get());
        then(std::move(page));
    });
}

} // namespace dunlin
