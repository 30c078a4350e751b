// Real space: a space_body with all its parts, in virtual time. The fixture does the work of a node: it opens the file
// on a simulated disk, starts the space, and records what the space sends and which alarms it raises.
//
//   real::space a({.file = true}), b({.node = 2});
//   a.get<lamp>("k").on = true;
//   b.take(a.seal());
//   a.settle();  // the entry is on disk now
//   a.restart(); // as after a crash
//
// Nothing runs by itself: call settle() or advance(). The disk takes no time, but hold_disk() makes it stand still.
// Errors  std::logic_error if something that the fixture waits for does not happen.
#pragma once
#include <dunlin/crdt/object.hpp>
#include <dunlin/lib/node/file/file_content.hpp>
#include <dunlin/lib/sim/disk.hpp>
#include <dunlin/lib/sim/node_clock.hpp>
#include <dunlin/lib/space/core/entries/log_row.hpp>
#include <dunlin/lib/space/space_body.hpp>

namespace real {

using namespace dunlin;

inline writer_id writer_of(std::uint8_t node, std::uint32_t run = 1) {
    writer_id w;
    w.node.fill(node);
    w.run = run;
    w.nonce = 0x01020300u + node;
    return w;
}

struct options {
    std::uint8_t node = 1;
    bool file = false;
    std::function<void(space_setup&)> adjust = {};   // called at each start
    bool starts = true;                              // false: the test calls start()
    std::size_t queue_bytes = std::size_t(64) << 20; // the limit for the queue of the store
};

/// What the spaces of one node share.
struct machine {
    sim::world world{1};
    sim::process& program = world.make_process("program");
    sim::process& storage = world.make_process("storage");
    sim::node_clock clock{world, "node"};
    sim::generator chance{1};
    sim::disk disk{"disk", 1, &clock};
    std::unique_ptr<store> file;
    store_options file_options;
    std::size_t queue_bytes = 0;
    std::shared_ptr<file_content> found; // what the file held when it was opened
    store_summary summary;

    machine() {
        world.shuffle(false);
        file_options.path = "game.db";
        file_options.vfs = disk.vfs_name();
    }
    ~machine() {
        world.kill(program);
        world.kill(storage);
    }

    template <class F> void wait(F so) {
        if (!world.run_until(so, std::chrono::minutes(10))) throw std::logic_error("what a test waits for never comes");
    }
    /// Opens the file, also after it has failed.
    void open_file(bool with_entries) {
        auto no_time = [] { return std::chrono::nanoseconds(0); };
        any_io_executor on = storage.get_executor();
        if (!file) file = std::make_unique<store>(on, clock, make_inline_store_runner(on, clock, no_time), queue_bytes);
        found = std::make_shared<file_content>(with_entries);
        std::optional<boost::system::error_code> opened;
        file->open(file_options, found, [&](auto ec, store_summary const& s) {
            opened = ec;
            summary = s;
        });
        wait([&] { return opened.has_value(); });
        if (*opened) throw boost::system::system_error(*opened);
        found->checkpoint_row = summary.checkpoint_row;
    }
};

struct space {
    struct message {
        peer_number to;
        space_message content;
    };
    static constexpr peer_number peer = 99; // the link that take() and chunks() use

    std::shared_ptr<real::machine> host;
    sim::world& world = host->world;
    sim::node_clock& clock = host->clock;
    sim::disk& disk = host->disk;
    options with;
    std::string name = "main";
    writer_id writer = writer_of(with.node, 0);
    std::vector<message> sent;
    std::vector<std::string> alarms;
    int restarts_needed = 0;
    std::shared_ptr<space_body> body;

    explicit space(options o = {}) : host(std::make_shared<real::machine>()), with(std::move(o)) {
        if (with.starts) start();
    }
    /// Another space of the same node, with the same file.
    space(space& first, std::string its_name) : host(first.host), with(first.with), name(std::move(its_name)) {
        start();
    }
    space(space const&) = delete;
    ~space() {
        if (body) body->stop();
    }

    space_body* operator->() const { return body.get(); }
    space_state& state() const { return body->context().state; }
    store& file() const { return *host->file; }

    // ---- time
    /// Runs all that is ready, also in the store. Time stands still.
    void settle() { world.advance({}); }
    void advance(std::chrono::nanoseconds time) { world.advance(time); }
    template <class F> void wait(F so) { host->wait(std::move(so)); }
    /// The store does and answers nothing until release_disk().
    void hold_disk() { world.hold(host->storage); }
    void release_disk() {
        world.release(host->storage);
        settle();
    }

    // ---- life
    /// Begins the next run. `before` gets the new space before it has a writer, for example to declare types.
    void start(std::function<void(space_body&)> const& before = {}) {
        writer = writer_of(with.node, writer.run + 1);
        has_peer_ = false;
        sealed_ = 0;
        body = std::make_shared<space_body>(setup());
        if (before) before(*body);
        if (!with.file) return body->own(writer);
        auto held = host->found->take(file().intern(name_kind::space, name));
        body->recovery().found(held);
        for (auto& row : held.replay)
            each_series(row.spans, row.bytes, [&](auto, series const& s) { body->recovery().replay(row.row, s); });
        body->recovery().end_replay();
        body->own(writer);
        bool started = false;
        body->recovery().start([&] { started = true; });
        wait([&] { return started; });
        settle();
    }
    /// Ends the run like a killed process: the writes that are still queued are lost.
    void crash() {
        body->stop();
        body.reset();
        disk.leave();
        host->file.reset();
        if (host->storage.held()) world.release(host->storage);
        settle();
    }
    /// Ends the run like node::stop().
    void stop() {
        body->end_changes();
        settle();
        body->stop();
        bool closed = !host->file;
        if (!closed) file().stop([&] { closed = true; });
        wait([&] { return closed; });
        body.reset();
        host->file.reset();
    }
    void restart() {
        if (body) crash();
        start();
    }
    /// The next commit fails, and so do all writes that are queued. The disk works again afterwards.
    void fail_file() {
        disk.add(sim::disk_fault(sim::on_write, 1).for_good());
        file().write(meta_write{meta_run, std::string(1, char(++failures_))});
        if (host->storage.held()) world.release(host->storage);
        wait([&] { return file().state() == store_state::broken; });
        settle();
        disk.clear_faults();
        body->file().fail(store_errc::unknown_outcome);
    }
    /// Opens the failed file. The space is then in file_stage::rereading, until settle().
    void reopen_file() {
        host->open_file(false);
        body->recovery().reopened(host->found->take(file().find(name_kind::space, name)), host->summary);
    }

    // ---- objects
    template <class T> object_type& type() { return body->type_of(struct_of<T>(), true); }
    /// Loads the object if necessary. It stays pinned until the test unpins it.
    object& open(object_type& t, std::string const& key) {
        if (auto o = body->objects().local(t, key)) return *o;
        std::optional<boost::system::error_code> answer;
        object* opened = nullptr;
        body->open(t, key, [&](boost::system::error_code ec, object* o) {
            answer = ec;
            opened = o;
        });
        wait([&] { return answer.has_value(); });
        if (*answer) throw boost::system::system_error(*answer);
        return *opened;
    }
    template <class T> object& of(std::string const& key = "k") { return open(type<T>(), key); }
    template <class T> T& get(std::string const& key = "k") { return *static_cast<T*>(of<T>(key).value()); }
    /// Null if the object is not in memory.
    template <class T> object* find(std::string const& key = "k") { return body->find(type<T>(), key); }
    /// Calls f with the struct, and leaves the object unpinned. Returns the entries of the turn.
    template <class T, class F> series change(std::string const& key, F f) {
        auto& o = of<T>(key);
        f(*static_cast<T*>(o.value()));
        auto made = seal();
        body->unpin(o);
        return made;
    }
    /// Moves an object that is not pinned from memory to its row.
    template <class T> void evict(std::string const& key = "k") {
        settle();
        if (auto o = find<T>(key)) body->objects().evict(*o);
        settle();
        if (auto o = find<T>(key)) body->objects().evict(*o);
    }

    // ---- peers
    /// Ends the turn. Returns the entries of this run that no earlier call has returned, if they are still in memory.
    series seal() {
        body->seal();
        version_vector have;
        for (std::uint32_t slot = 0; slot < body->table().size(); ++slot)
            have.raise(slot, slot == body->self() ? sealed_ : body->known().applied()[slot]);
        sealed_ = number_of(writer);
        std::vector<series> made;
        auto budget = std::size_t(1) << 40;
        body->log().entries().collect(have, body->table(), budget, made);
        return made.empty() ? series() : made.front();
    }
    std::uint64_t number_of(writer_id const& w) const { return body->known().of(w).number; }
    /// Opens the link `peer`, to a node that has no entries of its own.
    void meet() {
        if (!std::exchange(has_peer_, true)) body->gossip().peer_up(peer, writer_of(peer).node, true);
    }
    void part() {
        if (std::exchange(has_peer_, false)) body->gossip().peer_down(peer);
    }
    void receive(space_message m) {
        meet();
        body->receive(peer, std::move(m));
    }
    /// Receives a push. Returns false if not all its entries were applied.
    bool take(series const& s) {
        receive(word::push{s});
        return number_of(s.writer) >= s.last();
    }
    /// Removes the sent messages of one kind, and returns them.
    template <class Word> std::vector<Word> take_sent() {
        std::vector<Word> all;
        std::erase_if(sent, [&](message& m) {
            auto w = std::get_if<Word>(&m.content);
            if (w) all.push_back(*w);
            return w != nullptr;
        });
        return all;
    }
    /// The state of the whole space, as a peer receives it.
    std::vector<word::state_chunk> chunks() {
        std::vector<word::state_chunk> all;
        for (word::state_pull next; all.empty() || !all.back().last;) {
            receive(next);
            settle();
            auto got = take_sent<word::state_chunk>();
            if (got.empty()) throw std::logic_error("no chunk");
            all.push_back(got.back());
            next.token = all.back().token;
            next.cursor = all.back().next;
        }
        return all;
    }
    /// Makes the space ask `peer` for its state. Then give() it the chunks.
    void ask_for_state() {
        meet();
        take_sent<word::state_pull>();
        body->gossip().want_state();
        body->gossip().schedule();
        std::vector<word::state_pull> asked;
        wait([&] { return !(asked = take_sent<word::state_pull>()).empty(); });
        first_cursor_ = asked.back().cursor;
    }
    void give(word::state_chunk c) {
        if (c.cursor.empty()) c.cursor = first_cursor_;
        receive(std::move(c));
    }
    /// Receives and joins a whole state.
    void take_state(std::vector<word::state_chunk> const& all) {
        ask_for_state();
        for (auto& c : all) {
            give(c);
            settle();
        }
    }
    void take_state(space& from) { take_state(from.chunks()); }

private:
    bool has_peer_ = false;
    std::uint64_t sealed_ = 0;
    int failures_ = 0;
    std::string first_cursor_;

    space_setup setup() {
        space_setup s;
        s.name = name;
        s.executor = host->program.get_executor();
        s.clock = &clock;
        s.chance = &host->chance;
        s.node = writer.node;
        s.send = [this](peer_number to, space_message&& m) { sent.push_back({to, std::move(m)}); };
        s.alarm = [this](node_alarm const& a) { alarms.push_back(a.text); };
        s.needs_restart = [this] { ++restarts_needed; };
        if (with.adjust) with.adjust(s);
        if (!with.file) return s;
        host->file_options.thresholds = s.thresholds;
        host->file_options.log_budget_bytes = s.log_bytes;
        host->queue_bytes = with.queue_bytes;
        if (!host->file) host->open_file(true);
        s.store = host->file.get();
        s.file = "game.db";
        return s;
    }
};

} // namespace real
