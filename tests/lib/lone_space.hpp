// Lone space: a space in memory without a node. It has a given writer and a clock that stands still, so its output is
// the same in every run. The test passes entries and states in and out, using the real protocol messages.
//
//   seal()          ends the turn, and returns its entry from the log as a series of one
//   take(series)    receives a push from a peer: it passes the replication machine, is checked, and is joined
//   take_state(of)  exchanges state_pull and state_chunk until the other space's state is received and joined
//   pieces()        returns the state of this space as a peer would receive it
//
// Errors  std::logic_error if the space does not follow the protocol.
#pragma once
#include <boost/asio/io_context.hpp>
#include <dunlin/crdt/object.hpp>
#include <dunlin/lib/space/core/schema/schema.hpp>
#include <dunlin/lib/space/listing.hpp>

namespace lone {

using namespace dunlin;

class still_clock final : public dunlin::clock {
    struct bell final : timer {
        void expires_after(std::chrono::nanoseconds, std::function<void()>) override {}
        void cancel() override {}
    };

public:
    std::chrono::milliseconds wall{1'700'000'000'000};
    std::chrono::nanoseconds steady_now() const override { return std::chrono::hours(1); }
    std::chrono::milliseconds wall_now() const override { return wall; }
    std::unique_ptr<timer> make_timer(any_io_executor) override { return std::make_unique<bell>(); }
};
class same_chance final : public chance {
public:
    void fill(std::span<std::uint8_t> bytes) override { std::fill(bytes.begin(), bytes.end(), std::uint8_t(7)); }
};

inline writer_id writer_of(std::uint8_t n) {
    writer_id w;
    w.node.fill(n);
    w.run = n;
    w.nonce = 0x01020300u + n;
    return w;
}

struct space {
    boost::asio::io_context io;
    still_clock clock;
    same_chance chance;
    std::vector<space_message> sent;
    std::vector<std::string> alarms;
    std::shared_ptr<space_body> body;
    writer_id writer;
    bool has_peer = false;

    explicit space(std::uint8_t n) : space(writer_of(n)) {}
    explicit space(writer_id const& w) : writer(w) {
        space_setup s;
        s.name = "main";
        s.executor = io.get_executor();
        s.clock = &clock;
        s.chance = &chance;
        s.node = w.node;
        s.send = [this](peer_number, space_message&& m) { sent.push_back(std::move(m)); };
        s.alarm = [this](std::string const& text) { alarms.push_back(text); };
        body = std::make_shared<space_body>(std::move(s));
        body->own(w);
    }
    ~space() { body->stop(); }
    space(space const&) = delete;

    void poll() {
        io.restart();
        io.poll();
    }

    template <class T> object& of(std::string const& key = "k") {
        return *body->objects().local(body->type_of(struct_of<T>(), true), key);
    }
    template <class T> T& get(std::string const& key = "k") { return *static_cast<T*>(of<T>(key).value()); }
    template <class T> void erase(std::string const& key = "k") { body->turns().erase(of<T>(key)); }
    object* find(std::string const& type, std::string const& key = "k") {
        auto t = body->find_type(type);
        return t ? body->find(*t, key) : nullptr;
    }

    /// Ends the turn and returns its entry. The turn must have a change.
    series seal() {
        body->seal();
        auto& e = body->log().entries().at(body->log().entries().next_position() - 1);
        series s;
        s.writer = body->table().id(e.at.slot());
        s.first = e.at.number();
        s.first_stamp = e.stamp;
        s.prior = e.prior;
        s.add(e.body);
        return s;
    }
    std::uint64_t number_of(writer_id const& w) const { return body->known().of(w).number; }

    /// Receives the series from a peer that is none of its writers. Returns false if not all entries were applied.
    bool take(series const& s) {
        meet();
        body->receive(peer, word::push{s});
        return number_of(s.writer) >= s.last();
    }

    /// Returns the state of the whole space, in the chunks that a peer would receive.
    std::vector<word::state_chunk> chunks() {
        std::vector<word::state_chunk> all;
        for (word::state_pull next; all.empty() || !all.back().last;) {
            all.push_back(chunk(next));
            next.token = all.back().token;
            next.cursor = all.back().next;
        }
        return all;
    }
    std::vector<std::string> pieces() {
        std::vector<std::string> all;
        for (auto& c : chunks()) all.push_back(std::move(c.bytes));
        return all;
    }
    /// Receives a state. Returns false if a chunk was refused, and then nothing is joined.
    bool take_state(std::vector<word::state_chunk> const& given) {
        if (!begin_transfer()) throw std::logic_error("no state is asked for");
        for (auto& c : given)
            if (!give(c) && !c.last) return false;
        return joined();
    }
    bool take_state(space& from) { return take_state(from.chunks()); }
    /// Makes the replication machine ask for a state now. The chunks that are given next are the answer.
    bool begin_transfer() {
        meet();
        asked_ += std::chrono::minutes(1);
        finished_.reset();
        actions out;
        body->machine().want_state();
        body->machine().tick(std::chrono::hours(1) + asked_, chance, out);
        for (auto& a : out)
            if (auto s = std::get_if<event::send>(&a))
                if (auto p = std::get_if<word::state_pull>(&s->content)) {
                    begun_ = p->cursor;
                    return true;
                }
        return false;
    }
    /// Delivers one chunk, and returns the space's request for the next one. There is no request after the last chunk
    /// or after a refused one.
    std::optional<word::state_pull> give(word::state_chunk c) {
        bool last = c.last;
        // Only the chunk that answers the first request has no cursor. It gets the cursor that this space asked with.
        if (c.cursor.empty()) c.cursor = begun_;
        sent.clear();
        body->receive(peer, std::move(c));
        poll();
        for (auto& m : sent)
            if (auto p = std::get_if<word::state_pull>(&m); p && !last) return *p;
        if (last) // a space sends its heads as soon as it has joined a state
            finished_ =
                std::any_of(sent.begin(), sent.end(), [](auto& m) { return std::holds_alternative<word::heads>(m); });
        return {};
    }
    /// Disconnects the peer, which ends its unfinished transfer.
    void part() {
        if (std::exchange(has_peer, false)) body->gossip().peer_down(peer);
    }
    bool joined() const { return finished_ && *finished_; }

    std::string digest() {
        std::string all;
        digest_objects(body, [&](auto ec, std::string d) { all = ec ? ec.message() : d; });
        return all;
    }
    std::string state(object const& o) { return encode_object(o, body->table(), full_names(body->table())); }
    std::string heads() {
        encoder out;
        body->known().write(out);
        return out.take();
    }

private:
    static constexpr peer_number peer = 1;
    std::chrono::nanoseconds asked_{};
    std::string begun_; // the cursor in the first request of the running transfer
    std::optional<bool> finished_;

    void meet() {
        if (std::exchange(has_peer, true)) return;
        body->gossip().peer_up(peer, writer_of(99).node, true);
    }
    word::state_chunk chunk(word::state_pull const& next) {
        meet();
        sent.clear();
        body->receive(peer, next);
        poll();
        for (auto& m : sent)
            if (auto c = std::get_if<word::state_chunk>(&m)) return std::move(*c);
        throw std::logic_error("no chunk");
    }
};

} // namespace lone
