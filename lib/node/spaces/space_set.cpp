#include "space_set.hpp"
#include "../../../net/explain.hpp"
#include "../../log.hpp"
#include "../../rules.hpp"
#include "../../space/core/entries/log_row.hpp"
#include "../../space/core/object/programs.hpp"
#include "../../space/features/space_waits.hpp"
#include "../../space/turns/atomic_now.hpp"
#include "../context/environment.hpp"
#include "sibling_rings.hpp"

namespace dunlin {

/// A ref may keep its space for longer than the event loop exists.
static std::shared_ptr<space_body> make_space_body(space_setup setup) {
    auto const destroy = [life = life_of_context(setup.executor)](space_body* s) {
        if (life.expired()) return keep_until_exit(s);
        auto const threads = s->context().setup.threads; // any thread of a threaded_node may have the last handle
        thread_check::borrowed_lock const locked(*threads);
        delete s;
    };
    return {new space_body(std::move(setup)), destroy};
}

/// It is no alarm, because the variables that the program's handler uses may be gone already.
static void drop_space(space_body& s, bool is_quiet) {
    bool const was_running = !s.stopped();
    s.stop();
    if (was_running && !is_quiet && !s.context().is_forked() && s.turns().has_unsaved_changes())
        log_to_standard_error(
            severity::error,
            "a node has ended without stop(), so its last changes may not be saved; wait for stop() first",
            {{"space", s.name()}});
}

namespace {
/// Replays one row and posts the next one: there may be many rows, and the executor has other work too.
void replay_log(std::shared_ptr<space_body> const& s, std::shared_ptr<stored_space> const& held,
                std::function<void()> const& then) {
    if (s->stopped()) return; // a stopped space may no longer have its store
    if (held->replay.empty()) {
        s->recovery().end_replay(std::exchange(held->in_ring, {}));
        return then();
    }
    auto row = std::move(held->replay.front());
    held->replay.pop_front();
    each_series(row.spans, row.bytes, [&](std::uint32_t, series const& one) { s->recovery().replay(row.row, one); });
    boost::asio::post(s->executor(), [s, held, then] { replay_log(s, held, then); });
}
} // namespace

space_set::space_set(node_context& node, data_file& file)
    : program(std::make_shared<programs>()), node_(node), file_(file),
      siblings_(std::make_shared<sibling_rings>(node, file, open_)) {
    file.on_full = [this] { tell([](space_body& s) { s.objects().disk_is_full(); }); };
    file.on_reopened = [this](file_content& found, store_summary const& summary) {
        ended_.resume();
        for (auto const& [name, s] : open_) {
            auto held = found.take(file_.store()->find(name_kind::space, name));
            boost::asio::post(s->executor(),
                              [s = s, held = std::move(held), summary] { s->recovery().reopened(held, summary); });
        }
        if (!node_.state.has_ended()) node_.tasks.spawn(thaw_ring());
    };
}

/// Waits until each space has queued the entries that the reopened file lacks.
awaitable<void> space_set::thaw_ring() {
    auto const rewrite = [](body const& s, std::function<void(bool)> const& done) {
        s->recovery().after_reopening([s, done] { done(s->stopped() || !s->file().error()); });
    };
    auto const written = co_await ask<bool>(rewrite);
    if (file_.store() && std::ranges::all_of(written, [](auto const& one) { return one.second; }))
        file_.store()->thaw_ring();
}

void space_set::tell(std::function<void(space_body&)> const& f) const {
    for (auto const& [name, s] : open_) boost::asio::post(s->executor(), [s = s, f] { f(*s); });
}

awaitable<bool> space_set::all_are(std::function<bool(space_body&)> f) {
    auto const answers = co_await each(f);
    co_return std::ranges::all_of(answers, [](auto const& one) { return one.second; });
}

bool space_set::has_data() const {
    return !ended_.closed().empty() || std::ranges::any_of(open_, [this](auto const& one) {
        auto const& [name, s] = one;
        if (name.starts_with("dunlin")) return false;
        if (s->executor() == node_.executor) return s->known().size() || s->known().closed().closing();
        auto const it = figures_.find(name);
        return !file_.began_empty() ||
               (it != figures_.end() && it->second.shown.changes_made + it->second.shown.changes_received > 0);
    });
}

void space_set::use_detector(std::string const& user, bool is_needed) {
    detector_users_.erase(user);
    if (is_needed) detector_users_.insert(user);
    links->detect_failures(needs_detector());
}

/// Asks the largest spaces to evict, because all together are above options.node_memory.
void space_set::divide_memory() {
    constexpr std::chrono::milliseconds pause{10}; // this looks at all spaces, so it must not run for each object
    if (node_.state.has_ended()) return;
    if (!divide_timer_) divide_timer_ = node_.make_timer();
    divide_timer_->expires_after(pause, [this] {
        auto const size_of = [](auto& s) { return s->context().setup.memory_account->evictable(); };
        std::vector<std::size_t> sizes;
        sizes.reserve(open_.size());
        for (auto& [name, s] : open_) sizes.push_back(size_of(s));
        auto const share = memory_->divide(std::move(sizes));
        for (auto& [name, s] : open_)
            if (size_of(s) > share) boost::asio::post(s->executor(), [s = s] { s->objects().make_room(); });
    });
}

// ---- making a space

space_setup space_set::plain_setup(std::string const& name, any_io_executor executor) const {
    space_setup setup;
    setup.name = name;
    setup.executor = std::move(executor);
    setup.clock = &node_.seams.clock;
    setup.chance = &node_.seams.chance;
    setup.keep = node_.machine;
    setup.node = file_.id();
    return setup;
}

std::shared_ptr<space_body> space_set::make_space(std::string const& name, any_io_executor executor) {
    if (auto it = open_.find(name); it != open_.end()) return it->second;
    auto setup = plain_setup(name, executor);
    if (executor == node_.executor) setup.threads = node_.threads;
    setup.store = file_.store().get();
    if (file_.store()) setup.file = file_.name();
    setup.memory_bytes = node_.settings.memory();
    setup.memory_setting = setting_text("memory", std::to_string(node_.settings.memory()));
    setup.log_bytes = node_.settings.log_budget();
    setup.alone = is_alone_in(name);
    setup.is_shard = is_shard(name);
    setup.has_own_members = name != "main" && name != "dunlin";
    setup.expects_cluster = node_.waits_for_cluster();
    setup.has_folder = !node_.settings.folder().empty();
    setup.saves_at_members = node_.saves_at_members();
    setup.in_memory = node_.settings.in_memory();
    setup.is_disposable = node_.settings.disposable();
    setup.presence_timeout = node_.settings.presence_timeout();
    setup.release_after_crash = node_.settings.release_after_crash();
    setup.push_delay = node_.settings.push_delay();
    setup.sync_deadline = node_.settings.sync_deadline();
    if (node_.outside) setup.thresholds = node_.outside->thresholds;
    if (node_.outside && node_.outside->closes_runs)
        setup.closing = {node_.outside->closes_runs, node_.outside->closes_every, 16 * node_.outside->closes_runs};
    if (node_.outside) setup.comparing = node_.outside->comparing;
    setup.comparing_budget = comparing_budget_;
    setup.created = created_;
    setup.program = program;
    route_to_node(setup);
    auto s = make_space_body(std::move(setup));
    if (!file_.store()) s->own(writer_for(name));
    if (on_made) on_made(s);
    siblings_->opened(*s, ended_.closed().contains(name));
    std::lock_guard lock(mutex_);
    open_[name] = s;
    return s;
}

/// Sets the functions by which a space calls its node. The space may call them on another executor, and after the node
/// is gone.
void space_set::route_to_node(space_setup& setup) {
    auto& name = setup.name;
    auto& executor = setup.executor;
    auto on_node = [to = node_.executor, weak = node_.body](auto f) {
        boost::asio::post(to, while_alive(weak, std::move(f)));
    };
    if (file_.store())
        setup.run_has_ended = [this, on_node, store = std::weak_ptr(file_.store())](std::uint32_t run,
                                                                                    bool is_file_spoilt) {
            auto file = store.lock();
            if (file && is_file_spoilt) file->write(meta_write{meta_outdated, std::string(1, '\1')});
            on_node([this, run] { file_.note_run(run); });
        };
    if (auto limit = node_.settings.node_memory()) {
        if (!memory_)
            memory_ = std::make_shared<memory_pool>(limit, [this, on_node] { on_node([this] { divide_memory(); }); });
        setup.memory_account = std::make_shared<memory_pool::account>(memory_);
        setup.node_memory_setting = setting_text("node_memory", std::to_string(limit));
    }
    setup.needs_detector = [this, on_node, name](bool is) { on_node([this, name, is] { use_detector(name, is); }); };
    if (wants_note_of_job)
        setup.wants_note_of_job = [this, weak = node_.body] { return !weak.expired() && wants_note_of_job(); };
    setup.is_restored = [this, weak = node_.body] { return !weak.expired() && file_.may_be_restored(); };
    if (when_archived)
        setup.when_archived = [this, on_node, name, executor](std::chrono::nanoseconds patience,
                                                              ending_answer const& done) {
            auto const answer = [executor, done](error_code ec) {
                boost::asio::post(executor, [done, ec = owned_error(ec)] { done(ec); });
            };
            on_node([this, name, patience, answer] { when_archived(name, patience, answer); });
        };
    setup.needs_restart = [this, on_node] {
        on_node([this] {
            node_.state.worsen(node_health::needs_restart);
            file_.trust().spoil();
        });
    };
    setup.alarm = [this, on_node](node_alarm a) {
        on_node([this, a = std::move(a)] { node_.alarms.report(a, node_.seams.clock); });
    };
    setup.clean_up = [this, on_node, name] {
        on_node([this, name] {
            if (auto const it = open_.find(name); it != open_.end()) rules::begin_cleanup({it->second, node_.body});
        });
    };
    setup.needs_decisions = [this, on_node] { on_node([this] { on_unique_field(); }); };
    setup.on_long_log = [this, on_node] {
        on_node([this] {
            if (!node_.state.has_ended()) tell([](space_body& s) { s.checkpoints().log_is_long(); });
        });
    };
    setup.renew_links = [this, on_node, &clock = node_.seams.clock] {
        on_node([this, older_than = clock.steady_now()] { links->renew(older_than); });
    };
    if (executor == node_.executor) {
        // Otherwise a worker without requests would fall a whole ring behind.
        if (setup.has_folder) setup.after_push = [siblings = siblings_] { siblings->catch_up(); };
        setup.when_idle = node_.guarded([this, name](peer_number p) { links->when_idle(name, p); });
        setup.send = node_.guarded(
            [this, name](peer_number to, space_message&& content) { links->send(name, to, std::move(content)); });
    } else {
        setup.on_executor = [executor](std::function<void()> f) { boost::asio::post(executor, std::move(f)); };
        setup.on_figures = [this, on_node, name](space_figures&& f) {
            on_node([this, name, f = std::move(f)]() mutable {
                if (open_.contains(name)) figures_[name] = std::move(f);
            });
        };
        setup.when_idle = [this, on_node, name](peer_number p) {
            on_node([this, name, p] { links->when_idle(name, p); });
        };
        setup.send = [this, on_node, name](peer_number to, space_message&& content) {
            on_node([this, name, to, content = std::move(content)]() mutable {
                links->send(name, to, std::move(content));
            });
        };
    }
}

space_set::body space_set::stopped_space(std::string const& name, any_io_executor executor, error_code why) {
    auto s = make_space_body(plain_setup(name, std::move(executor)));
    s->own(file_.writer());
    s->context().stop_reason = why;
    s->stop();
    return s;
}

writer_id space_set::writer_for(std::string const& name) {
    auto const run = ended_.least_run(name);
    if (run <= file_.writer().run) return file_.writer();
    file_.note_run(run);
    return {file_.id(), run, std::uint32_t(node_.seams.chance.next())};
}

any_io_executor space_set::usual_executor(std::string const& name) const {
    return shard_executor ? shard_executor(name).value_or(node_.executor) : node_.executor;
}

// ---- opening

space space_set::named(std::string const& name, any_io_executor executor) {
    if (name.empty() || name.size() > 512 || !is_utf8(name) || name.starts_with("dunlin"))
        throw boost::system::system_error(node_errc::bad_name, "space '" + printable(name) + "'");
    std::unique_lock lock(mutex_);
    auto it = open_.find(name);
    if (it != open_.end()) {
        if (it->second->executor() != executor)
            throw_bad_call("space '" + name + "' has another executor: always name it with the same one, first " +
                           "before the node starts");
        return {it->second, node_.body};
    }
    lock.unlock();
    // The thread check comes only here, because any thread may look up a space that already exists.
    thread_check::scope inside(*node_.threads);
    if (auto const why = shut_out_.code(); why && node_.state.opens_spaces())
        return {stopped_space(name, executor, why), node_.body};
    outside_atomic const for_the_list_of_spaces;
    return {open(name, executor), node_.body};
}

space space_set::named_by_program(std::string const& name, any_io_executor executor) {
    {
        std::unique_lock lock(mutex_);
        bool const is_open = open_.contains(name);
        auto const mark = name.find_last_not_of("0123456789");
        bool const is_numbered = mark != name.npos && mark + 1 < name.size() && name[mark] == '#';
        if ((is_numbered && sharded_.contains(name.substr(0, mark))) || (!is_open && sharded_.contains(name)))
            throw boost::system::system_error(
                reworded(node_errc::bad_name, "'" + printable(name) + "' is " +
                                                  (sharded_.contains(name) ? "a sharded space" : "a shard") +
                                                  " in this program, and no ordinary space; use sharded()"));
        if (lost_.contains(name))
            throw boost::system::system_error(
                reworded(node_errc::no_holder, "the space '" + printable(name) +
                                                   "' was lost with its last holder; bring it back with `dunlin spaces "
                                                   "restore`, or give it up with `dunlin spaces drop`"));
        if (is_open && name != "main" && !of_program_.contains(name))
            boost::asio::post(node_.executor, node_.guarded([this, name] { links->named(name); }));
        auto const going = letting_go_.erase(name) ? open_.at(name) : nullptr;
        lock.unlock();
        if (going) going->ending().give_up();
        if (!is_open) {
            thread_check::scope const inside(*node_.threads);
            if (auto const why = holds(name) ? error_code() : links->refusal_of(name))
                throw boost::system::system_error(why);
        }
    }
    auto found = named(name, std::move(executor));
    std::lock_guard const lock(mutex_);
    if (open_.contains(name)) of_program_.insert(name);
    return found;
}

void space_set::note_sharded(std::string const& name) {
    std::lock_guard const lock(mutex_);
    sharded_.insert(name);
}

void space_set::note_loss(std::string const& name, bool is_lost) {
    std::lock_guard const lock(mutex_);
    is_lost ? void(lost_.insert(name)) : void(lost_.erase(name));
}

void space_set::note_restored(by_name<std::uint32_t> const& copies) {
    for (auto const& [name, count] : copies) {
        restored_[name] = count;
        links->restored(name);
    }
    if (!copies.empty()) save_restored();
}

/// One write covers many spaces.
void space_set::forget_restored(std::string const& name) {
    if (!restored_.erase(name) || std::exchange(is_restored_unsaved_, true)) return;
    boost::asio::post(node_.executor, node_.guarded([this] { save_restored(); }));
}

void space_set::save_restored() {
    is_restored_unsaved_ = false;
    encoder out;
    for (auto const& [name, copies] : restored_) {
        out.bytes(name);
        out.u(copies);
    }
    if (file_.store() && !file_.is_doubtful()) file_.store()->write(meta_write{meta_restored_spaces, out.take()});
}

bool space_set::is_of_program(std::string const& name) {
    std::lock_guard const lock(mutex_);
    return of_program_.contains(name);
}

space_set::body space_set::open(std::string const& name, any_io_executor executor) {
    if (auto const it = open_.find(name); it != open_.end()) return it->second;
    if (!node_.state.opens_spaces()) return stopped_space(name, executor, node_errc::stopped);
    return has_begun_ ? open_while_running(name, executor) : make_space(name, executor);
}

space_set::body space_set::open_while_running(std::string const& name, any_io_executor executor) {
    auto const& file = file_.store();
    bool const is_new_stay = !ended_.closed().contains(name);
    // The heads of a closed space would claim rows that the file may have lost.
    if (!is_new_stay && file_.is_doubtful())
        return stopped_space(name, std::move(executor), file_.about(store_errc::reopen_needed));
    if (open_.size() >= wire_bounds::held_spaces_max || (file && !file->intern(name_kind::space, name)))
        throw_bad_call("the node has no room for the space '" + printable(name) + "': close or drop other spaces");
    auto s = make_space(name, std::move(executor));
    if (file) start_space(s, ended_.take(name), is_new_stay && !is_alone_in(name), [] {});
    links->opened(s, is_new_stay);
    return s;
}

void space_set::close_for_node(std::string const& name) {
    if (open_.contains(name) && !is_of_program(name)) end(open_.at(name), std::nullopt, [](error_code) {});
}

void space_set::take_up(std::string const& name) {
    if (ended_.completes_drop(name)) return;
    try {
        named(name, usual_executor(name));
    } catch (boost::system::system_error const& e) {
        node_.alarm(
            {alarm_kind::membership, "a space that this node has held cannot be opened: " + std::string(e.what())});
    }
}

void space_set::begin() {
    make_space("dunlin", node_.executor);
    has_begun_ = true;
}

/// The copy keeps only the spaces that this node would have taken anyway. These are old, so they must catch up.
awaitable<void> space_set::adopt_copy(file_content& found) {
    auto& store = *file_.store();
    for (auto const& [number, name] : std::map(found.names)) {
        if (name.starts_with("dunlin")) continue;
        if (open_.contains(name) && !is_shard(name)) {
            store.write(meta_write{meta_never_synced + number, std::string(1, '\1')});
            found.never_synced.push_back(number);
        } else {
            store.rename_space(number, dropped_space_name(number, name));
            found.dropped.insert(found.names.extract(number));
        }
    }
    return file_.adopt_copy();
}

awaitable<void> space_set::start(file_content& found) {
    if (file_.is_copy()) co_await adopt_copy(found);
    if (auto const& order = file_.order())
        for (auto const& name : order->spaces) make_space(name, usual_executor(name));
    for (auto const& [number, name] : found.names)
        if (!found.is_closed(number)) make_space(name, usual_executor(name));
    for (auto const& [name, entries] : found.in_ring) make_space(name, usual_executor(name));
    first_syncs_.found(found.never_synced);
    ended_.found(found, open_);
    for (decoder in(found.restored_spaces); in.ok() && !in.done();) {
        std::string const name(in.bytes());
        if (auto const copies = std::uint32_t(in.u()); in.ok() && holds(name)) restored_[name] = copies;
    }
    begin();
    auto const start_one = [&](body const& s, std::function<void(bool)> const& done) {
        auto const number = file_.store()->intern(name_kind::space, s->name());
        auto held = found.take(number);
        if (auto const it = found.in_ring.find(s->name()); it != found.in_ring.end()) held.in_ring.swap(it->second);
        start_space(s, std::move(held), !file_.is_alone() && !found.names.contains(number), [done] { done(true); });
    };
    co_await gather<bool>(start_one);
    file_.store()->thaw_ring();
    // Peers must not get entries that were held back, before these are on disk. A full disk must not stop the start.
    if (!found.in_ring.empty()) co_await file_.save();
}

/// On its own executor, the space loads its heads, replays the log above the checkpoint row, and starts.
void space_set::start_space(std::shared_ptr<space_body> const& s, stored_space stored, bool needs_filling,
                            std::function<void()> done) {
    if (!is_shard(s->name())) first_syncs_.watch(s, needs_filling); // a shard has a mark of its own
    auto held = std::make_shared<stored_space>(std::move(stored));
    if (held->objects_hold)
        node_.alarm({"the file " + node_.settings.data() + " lacks the newest replication positions of space " +
                     s->name() + ", which an earlier release could not save: they are rebuilt from its log"});
    auto const& order = file_.order();
    auto const source = order && order->spaces.contains(s->name()) ? std::optional(order->source) : std::nullopt;
    bool const trusts = !needs_filling && node_.settings.trust_clean_stop() && file_.trust().has_stopped_cleanly();
    auto then = [s, me = writer_for(s->name()), trusts, waits = !file_.is_alone(), source, done = std::move(done)] {
        if (waits) s->context().setup.alone = false;
        s->context().setup.trusts_clean_stop = trusts;
        s->own(me);
        if (source) s->machine().refill_from(*source);
        s->recovery().start(done);
    };
    boost::asio::post(s->executor(), [s, held, then = std::move(then)] {
        if (s->stopped()) return;
        s->recovery().found(*held);
        replay_log(s, held, then);
    });
}

// ---- ending one space

void space_set::end(std::shared_ptr<space_body> const& s, std::optional<drop_options> drop, ending_answer done) {
    begin_ending(s, {drop || !file_.store(), drop.value_or(drop_options()), {}, {}, {}}, !drop, std::move(done));
}

void space_set::let_go(body const& s, std::set<node_id> const& witnesses, ending_answer done) {
    constexpr std::chrono::seconds patience{3}; // meanwhile the copy takes no entries
    if (s->executor() == node_.executor) {
        std::lock_guard const lock(mutex_);
        letting_go_.insert(s->name());
    }
    auto const ended = node_.guarded([this, name = s->name(), done = std::move(done)](error_code ec) {
        std::unique_lock lock(mutex_);
        letting_go_.erase(name);
        lock.unlock();
        done(ec);
    });
    auto const terms = drop_options().copies_left(witnesses.size()).deadline(patience);
    begin_ending(s, {true, terms, {}, {}, {}, witnesses}, false, ended);
}

void space_set::begin_ending(body const& s, space_ending::order what, bool is_close, ending_answer done) {
    thread_check::scope inside(*node_.threads);
    auto const it = open_.find(s->name());
    if (node_.state.has_ended()) return done(node_errc::stopped);
    if (it == open_.end() || it->second != s) return done(is_close ? error_code() : node_errc::closed);
    if (!node_.state.is(repair_stage::none))
        return done(
            reworded(node_errc::bad_call, "no space can be closed or dropped during a repair; try again later"));
    // The caller gets only the first answer.
    auto answer = [done = std::make_shared<ending_answer>(std::move(done))](boost::system::error_code ec) {
        if (auto once = std::exchange(*done, nullptr)) once(ec);
    };
    // The program may name a kept copy at any moment, and must not get one that has stopped.
    bool const is_at_once = what.witnesses && s->executor() == node_.executor;
    auto on_node = [to = node_.executor, is_at_once](auto f) {
        if (is_at_once) return f();
        boost::asio::post(to, std::move(f));
    };
    what.refused =
        what.late = [on_node, answer](boost::system::error_code ec) { on_node([answer, ec] { answer(ec); }); };
    bool const discards = what.drops && !what.terms.copies_left() && on_discarded;
    what.ended = [this, on_node, answer, discards, drops = what.drops, weak = node_.body,
                  &space = *s](stored_space held) {
        auto const last = space.known().of(space.context().writer()).number;
        bool const is_unsent =
            last && !space.gossip().contact().links() && !space.machine().copies(space.context().writer(), last);
        if (encoder heads; discards) space.known().write_whole(heads), held.heads = heads.take();
        on_node([this, answer, drops, discards, is_unsent, weak, name = space.name(),
                 run = space.context().writer().run, held = std::move(held)] {
            auto const alive = weak.lock();
            if (!alive || node_.state.has_ended()) return answer(node_errc::stopped);
            unlink(name, run);
            if (is_unsent) closed_unsent_.insert(name);
            if (drops) closed_unsent_.erase(name);
            if (drops) forget_restored(name);
            drops ? ended_.mark_dropped(name) : ended_.mark_closed(name, held);
            if (discards) on_discarded(name, held.heads);
            node_.tasks.spawn(await_mark(drops), answer);
        });
    };
    if (is_at_once) return s->ending().begin(std::move(what));
    boost::asio::post(s->executor(), [s, what = std::move(what)] { s->ending().begin(what); });
}

/// A full disk can hold a mark up for any time. That of a close may be lost without harm.
awaitable<void> space_set::await_mark(bool is_drop) {
    auto const ec = co_await file_.written(std::chrono::seconds(10));
    if (ec == node_errc::timed_out)
        throw boost::system::system_error(
            reworded(ec, "the space has ended, but the file cannot be written, so a restart may "
                         "bring the space back; check the free space of the disk"));
    if (ec && is_drop) throw boost::system::system_error(file_.about(ec));
}

void space_set::unlink(std::string const& name, std::uint32_t run) {
    ended_.run_has_ended(name, run);
    figures_.erase(name);
    links->closed(name);
    std::lock_guard lock(mutex_);
    of_program_.erase(name);
    letting_go_.erase(name);
    auto s = std::move(open_.extract(name).mapped());
    auto const executor = s->executor();
    boost::asio::post(executor, [s = std::move(s)] {}); // a space must be destroyed on its own executor
}

// ---- ending all

boost::system::error_code space_set::removed_error() const {
    return explained(node_errc::removed, !node_.has_file() ? "node " + hex_of(file_.id()) : file_.name());
}

void space_set::shut_out(error_code why) {
    shut_out_ = why;
    tell([why](space_body& s) {
        if (s.name() != "dunlin") s.runs().shut_out(why);
    });
}

void space_set::shut_out(std::string const& name, error_code why) {
    auto const it = open_.find(name);
    if (it == open_.end()) return;
    boost::asio::post(it->second->executor(), [s = it->second, why = owned_error(why)] {
        if (s->stopped() || s->is_shut_out()) return;
        s->context().setup.alarm({alarm_kind::setting, why.message(), severity::error});
        s->runs().shut_out(why);
    });
}

/// Gives up the spaces whose executor does not answer for ten seconds. The program may have ended its thread already.
awaitable<void> space_set::leave_silent() {
    auto const answer = [](body const&, auto const& done) { done(true); };
    auto const answered = co_await ask<bool>(answer, std::chrono::seconds(10));
    std::lock_guard const lock(mutex_);
    std::erase_if(open_, [&](auto const& one) {
        if (answered.contains(one.first) || one.second->executor() == node_.executor) return false;
        node_.alarm({"the node stops without space " + one.first +
                         ", whose executor does not run: its latest changes may be lost; let the executor run until "
                         "stop() has ended",
                     severity::error});
        silent_.push_back(one.second);
        return true;
    });
}

/// Makes each space queue its changes for the file, and refuse new ones. If the file has just been opened again, the
/// space first writes what the file lacks.
awaitable<void> space_set::end_changes() {
    auto const end_one = [](body const& s, std::function<void(bool)> const& done) {
        s->recovery().after_reopening([s, done] {
            boost::asio::post(s->executor(), [s, done] {
                s->end_changes();
                done(true);
            });
        });
    };
    co_await ask<bool>(end_one);
    if (file_.store() && file_.store()->is_ring_frozen()) co_await thaw_ring();
}

/// The log has all changes already, so it is safe to give up.
awaitable<void> space_set::finish_checkpoints() {
    constexpr std::chrono::seconds patience{10};
    auto const finish = [](space_body& s) { return s.checkpoints().finish_in_steps(); };
    for (auto const end = node_.now() + patience; node_.now() < end;) {
        bool const are_done = co_await all_are(finish);
        if (are_done) break;
        co_await node_.tasks.sleep(std::chrono::milliseconds(10));
    }
}

/// Waits until the spaces on other executors have stopped. drop() stops the others at once.
awaitable<void> space_set::stop() {
    auto const stop_one = [here = node_.executor](space_body& s) {
        if (s.executor() != here) s.stop();
        return true;
    };
    co_await all_are(stop_one);
}

void space_set::drop() {
    // A simulator destroys nodes on purpose, and a file that has failed has had its alarm.
    bool const is_quiet =
        !node_.machine || (!open_.empty() && file_.store() && file_.store()->state() != store_state::open);
    divide_timer_.reset();
    siblings_->stop();
    for (auto const& [name, s] : open_)
        if (s->executor() == node_.executor)
            drop_space(*s, is_quiet);
        else // the handler keeps the store alive, because the space may use it until it has stopped
            boost::asio::post(s->executor(), [s = s, world = node_.machine, file = file_.store(), is_quiet] {
                drop_space(*s, is_quiet);
            });
    open_.clear();
}

bool space_set::has_transactions() const {
    auto const main = open_.find("main");
    return main != open_.end() && main->second->types().registry.has_transactional_lines();
}

} // namespace dunlin
