// Node spaces: opens spaces while the node runs, closes them, and drops them.
//
// The space itself does the first part of a close or a drop (lib/space/space_ending.hpp). Then the node takes it off
// the links, and marks it in the file:
//
//   closed    The mark names the last row of the log. It counts only as long as the space has written nothing later.
//   dropped   The space loses its name in the file. Only then are its rows deleted, and its entry in the directory is
//             erased. Rows that were missing under whole heads would spread as erases.
#include "../../net/explain.hpp"
#include "../call/while_alive.hpp"
#include "node_links.hpp"
#include <boost/asio/post.hpp>

namespace dunlin {

// ---- opening

std::shared_ptr<space_body> node_body::open_while_running(std::string const& name, any_io_executor executor) {
    bool const is_new_stay = !ended_.closed.contains(name);
    // The heads of a closed space would claim rows that the file may have lost.
    if (!is_new_stay && (file_is_doubtful_ || store_->state() == store_state::broken))
        return ended_space(name, std::move(executor), about_data(store_errc::reopen_needed));
    if (spaces_.size() >= wire_bounds::held_spaces_max || (store_ && !store_->intern(name_kind::space, name)))
        throw_bad_call("the node has no room for the space '" + printable(name) + "': close or drop other spaces");
    ended_.dropped_before.erase(name);
    ended_.unlisted_soon.erase(name);
    auto s = make_space(name, std::move(executor));
    if (store_) {
        auto closed = ended_.closed.extract(name);
        auto held = closed ? std::move(closed.mapped()) : stored_space();
        held.number = store_->find(name_kind::space, name);
        if (closed) store_->write(meta_write{meta_closed_space + held.number, {}});
        first_syncs_.watch(s, is_new_stay && !is_alone_in(name));
        start_space(s, std::move(held), [] {});
    }
    if (links_) links_->take_space(s, is_new_stay);
    if (cluster_)
        boost::asio::post(s->executor(), [s, view = *cluster_] {
            s->gossip().members_are(view.absent.size(), view.others.size());
            s->features().closer.cluster_is(view);
        });
    return s;
}

writer_id node_body::writer_for(std::string const& space) {
    auto const run = ended_.least_run(space);
    if (run <= writer_.run) return writer_;
    note_run(run);
    return {id_, run, std::uint32_t(seams_->chance.next())};
}

bool node_body::is_alone_in(std::string const& space) const {
    return alone() && !(links_ && links_->has_other_holders(space));
}

bool node_body::holds(std::string const& space) const {
    return spaces_.contains(space) || ended_.closed.contains(space);
}

void node_body::take_up(std::string const& space) {
    if (ended_.unlisted_soon.contains(space)) return;
    if (ended_.dropped_before.erase(space)) return links_->directory().release(space);
    try {
        space_named(space, usual_executor(space));
    } catch (boost::system::system_error const& e) {
        alarm({alarm_kind::membership, "a space that this node has held cannot be opened: " + std::string(e.what())});
    }
}

// ---- closing and dropping

void node_body::end_space(std::shared_ptr<space_body> const& s, std::optional<drop_options> drop, ending_answer done) {
    thread_check::scope inside(*threads_);
    auto const it = spaces_.find(s->name());
    if (stopped_) return done(node_errc::stopped);
    if (it == spaces_.end() || it->second != s) return done(drop ? node_errc::closed : boost::system::error_code());
    if (repair_.is_under_way())
        return done(
            reworded(node_errc::bad_call, "no space can be closed or dropped during a repair; try again later"));
    // The caller gets only the first answer.
    auto answer = [done = std::make_shared<ending_answer>(std::move(done))](boost::system::error_code ec) {
        if (auto once = std::exchange(*done, nullptr)) once(ec);
    };
    auto on_node = [to = executor_](auto f) { boost::asio::post(to, std::move(f)); };
    space_ending::order what{drop || !store_, drop.value_or(drop_options()), {}, {}, {}};
    what.refused =
        what.late = [on_node, answer](boost::system::error_code ec) { on_node([answer, ec] { answer(ec); }); };
    what.ended = [on_node, answer, drops = what.drops, weak = weak_from_this(), &space = *s](stored_space held) {
        on_node([answer, drops, weak, name = space.name(), run = space.context().writer().run, held = std::move(held)] {
            auto self = weak.lock();
            if (!self || self->stopped_) return answer(node_errc::stopped);
            self->unlink_space(name, run);
            auto const marked = self->with_deadline(answer);
            drops ? self->mark_dropped(name, marked) : self->mark_closed(name, held, marked);
        });
    };
    boost::asio::post(s->executor(), [s, what = std::move(what)] { s->ending().begin(what); });
}

/// A full disk can hold a mark up for any time. Call the result at most once.
node_body::ending_answer node_body::with_deadline(ending_answer done) {
    constexpr std::chrono::seconds patience{10};
    auto const it = await_marks_.insert(await_marks_.end(), {std::move(done), seams_->clock.make_timer(executor_)});
    it->deadline->expires_after(patience, [it] {
        it->done(reworded(node_errc::timed_out, "the space has ended, but the file cannot be written, so a restart may "
                                                "bring the space back; check the free space of the disk"));
    });
    return while_alive(weak_from_this(), [this, it](boost::system::error_code ec) {
        if (await_marks_.empty()) return; // drop() has answered
        it->done(ec);
        await_marks_.erase(it);
    });
}

void node_body::unlink_space(std::string const& name, std::uint32_t run) {
    ended_.run_has_ended(name, run);
    figures_.elsewhere.erase(name);
    if (links_) links_->close_space(name);
    std::lock_guard lock(spaces_mutex_);
    auto s = std::move(spaces_.extract(name).mapped());
    auto const executor = s->executor();
    boost::asio::post(executor, [s = std::move(s)] {}); // a space must be destroyed on its own executor
}

void node_body::mark_closed(std::string const& name, stored_space const& held, ending_answer const& done) {
    ended_.closed[name] = held;
    encoder row;
    row.u(held.as_of);
    // The objects are saved already. If the mark is lost, the next start merely opens the space.
    store_->write(meta_write{meta_closed_space + held.number, row.take()}, [done](auto&) { done({}); });
}

void node_body::mark_dropped(std::string const& name, ending_answer const& done) {
    if (!store_) {
        if (links_) links_->directory().release(name);
        return done({});
    }
    for (auto& stored : {name, stored_space::staging_prefix + name})
        if (auto number = store_->find(name_kind::space, stored)) {
            store_->rename_space(number, dropped_space_name(number, name));
            ended_.unmarked.numbers.push_back(number);
        }
    ended_.unlisted_soon.insert(name);
    ended_.unmarked.names.push_back(name);
    when_marked(done);
}

/// Goes on with the drops so far, when their new names are on disk. If the file fails, the store writes these names
/// again once it is open, and resume_ended() repeats this call.
void node_body::when_marked(ending_answer const& done) {
    auto marked = [this, drops = std::exchange(ended_.unmarked, {})](write_result const& r) {
        if (r.error) {
            std::ranges::copy(drops.names, std::back_inserter(ended_.unmarked.names));
            std::ranges::copy(drops.numbers, std::back_inserter(ended_.unmarked.numbers));
            return;
        }
        for (auto number : drops.numbers) ended_.uncleared.push_back({number, r.row});
        clear_dropped();
        for (auto& name : drops.names)
            if (ended_.unlisted_soon.erase(name) && links_ && !holds(name)) links_->directory().release(name);
    };
    store_->write(checkpoint_write{0}, [weak = weak_from_this(), marked, done](write_result const& r) {
        auto const self = weak.lock();
        if (self) marked(r);
        done(self && r.error ? self->about_data(r.error) : r.error);
    });
}

/// Deletes the rows of dropped spaces, a few in each transaction.
void node_body::clear_dropped() {
    if (!store_ || stopped_ || ended_.is_clearing) return;
    for (; !ended_.cleared.empty() && ended_.cleared.front().last_row < store_->first_row(); ended_.cleared.pop_front())
        store_->reuse_space_number(ended_.cleared.front().number);
    if (ended_.uncleared.empty()) return;
    ended_.is_clearing = true;
    auto const number = ended_.uncleared.front().number;
    first_syncs_.forget(number);
    store_->write(
        clear_write{number, {meta_file_runs + number, meta_closed_space + number, meta_never_synced + number}},
        while_alive(weak_from_this(), [this](write_result const& r) {
            ended_.is_clearing = false;
            if (r.error) return; // resume_ended() goes on when the file is open again
            if (!r.has_more) {
                ended_.cleared.push_back(ended_.uncleared.front());
                ended_.uncleared.pop_front();
            }
            clear_dropped();
        }));
}

// ---- the file

/// Makes the spaces of the file, except those that were closed or dropped.
void node_body::make_stored_spaces(file_content& found) {
    for (auto& [number, name] : found.names)
        if (!spaces_.contains(name) && found.is_closed(number)) {
            auto& held = ended_.closed[name] = found.take(number);
            held.rows = {};
            held.replay = {};
        } else {
            make_space(name, usual_executor(name));
        }
    for (auto& [number, name] : found.dropped) {
        auto const held = found.take(number);
        ended_.uncleared.push_back({number, held.rows.empty() ? 0 : held.rows.back().row});
        if (!holds(name)) ended_.dropped_before.insert(name);
    }
    std::ranges::sort(ended_.uncleared, {}, &ended_spaces::leftover::last_row);
    resume_ended();
}

/// Called when the file was opened. The store does not know yet that no ended space needs the log.
void node_body::resume_ended() {
    auto const release = [this](std::uint32_t number) {
        store_->write(checkpoint_write{checkpoint_write::all_queued, number});
    };
    for (auto& [name, held] : ended_.closed) {
        held.refusals = 0;
        release(held.number);
    }
    for (auto& one : ended_.cleared) release(one.number);
    if (!ended_.unmarked.names.empty()) when_marked([](auto) {});
    clear_dropped();
}

// ---- memory

/// Asks the largest spaces to evict, because all together are above options.node_memory.
void node_body::divide_memory() {
    constexpr std::chrono::milliseconds pause{10}; // this looks at all spaces, so it must not run for each object
    if (stopped_) return;
    if (!divide_timer_) divide_timer_ = seams_->clock.make_timer(executor_);
    divide_timer_->expires_after(pause, [this] {
        auto const size_of = [](auto& s) { return s->context().setup.memory_account->evictable(); };
        std::vector<std::size_t> sizes;
        sizes.reserve(spaces_.size());
        for (auto& [name, s] : spaces_) sizes.push_back(size_of(s));
        auto const share = memory_->divide(std::move(sizes));
        for (auto& [name, s] : spaces_)
            if (size_of(s) > share) boost::asio::post(s->executor(), [s = s] { s->objects().make_room(); });
    });
}

} // namespace dunlin
