#include "new_cluster.hpp"
#include "../../crdt/bounded_counter.hpp"
#include "../../net/explain.hpp"
#include "../call/awaited.hpp"
#include "../decide/epoch.hpp"
#include "../decide/pause.hpp"
#include "../decide/space_values.hpp"
#include "../jobs/ended_job.hpp"
#include "../jobs/job_ids.hpp"
#include "../purge/file_purge.hpp"
#include "../shards/placement.hpp"
#include "../space/features/space_waits.hpp"
#include "../space/own_objects.hpp"

namespace dunlin {

namespace {
using restored_space = std::shared_ptr<space_body>;

/// Calls `change` with the object, and seals the turn.
awaitable<void> change_restored(restored_space in, object_type& type, std::string key,
                                std::function<void(object&)> change) {
    auto const make_room = [&](auto done) { in->waits().for_room(done); };
    co_await awaited(make_room);
    auto const open = [&](auto done) { in->open(type, key, done); };
    auto* const found = co_await awaited<object*>(open);
    change(*found);
    in->seal();
    in->unpin(*found);
}

template <class T> awaitable<void> change_own(restored_space in, std::string key, std::function<void(T&)> change) {
    return change_restored(in, in->type_of(struct_of<T>(), true), std::move(key),
                           [change](object& o) { change(*static_cast<T*>(o.value())); });
}

std::vector<bounded_counter*> counters_with_rights(object const& o) {
    std::vector<bounded_counter*> all;
    auto const add = [&](type_ops const* type, void const* field) {
        auto* const counter = static_cast<bounded_counter*>(const_cast<void*>(field));
        if (type == &bounded_counter::of() && counter->value() > 0) all.push_back(counter);
    };
    for (auto const& m : o.made_by()->members()) add(m.type, static_cast<char const*>(o.value()) + m.offset);
    if (o.undeclared())
        for (auto const& field : *o.undeclared()) add(field.type, field.value);
    return all;
}

/// Returns true if the space has any.
awaitable<bool> take_over_rights(restored_space in) {
    constexpr std::size_t page_objects = 512;
    std::vector<type_and_key> found;
    std::int64_t after = -1;
    auto const list_page = [&](auto done) {
        in->lister().list(nullptr, after, page_objects,
                          [&, done](auto ec, auto const& page, std::int64_t last, bool end) {
                              for (auto const& o : page)
                                  if (!counters_with_rights(*o).empty()) found.push_back({o->type(), o->key});
                              after = last;
                              done(ec, end);
                          });
    };
    for (bool is_end = in->types().registry.with_rights().empty(); !is_end;) is_end = co_await awaited<bool>(list_page);
    std::function<void(object&)> const take_over = [&](object& o) {
        in->objects().saver().changed_without_entry(o);
        for (auto* const counter : counters_with_rights(o)) counter->take_over();
    };
    for (auto const& one : found) co_await change_restored(in, *one.type, one.key, take_over);
    co_return !found.empty();
}

/// The last proposal may have been confirmed, so its writes stay. The first decider applies them.
void dismiss_voters(deciding::group_entry& group, std::chrono::milliseconds now) {
    constexpr std::uint64_t jump = std::uint64_t(1) << 32; // above all that the old cluster has done since
    decoder in(group.term.value());
    auto p = deciding::proposal::read(group.proposal.value()).value_or(deciding::proposal());
    p = {{deciding::term::read(in).number + jump, {}},
         p.index + jump,
         true,
         0,
         deciding::epoch_after(p.epoch, now),
         {},
         {},
         std::move(p.writes)};
    encoder term;
    p.term.write(term);
    group.term.raise(term.take());
    group.proposal.raise(p.bytes());
    group.foundings.clear();
}

struct ended_job {
    std::string key;
    job_order order;
    given_job_id given;
};

/// A job that was pushed anew since stays as it is.
void push_again(job_entry& job, ended_job const& was) {
    if (!job.order->serial) {
        if (was.order.period_ms > 0) return; // it was cancelled
        job.order = was.order;
        job.given = was.given;
    } else if (job.order->serial == was.order.serial) {
        job.progress = job_progress{was.order.serial, was.order.due_ms, was.order.due_ms, 0, false, {}};
    } else if (job.is_reminder() && !job.begun->serial) { // its function may have set the next time
        job.begun = was.order;
        job.progress = job_progress{was.order.serial, was.order.due_ms, was.order.due_ms, 0, false, {}};
    }
}

awaitable<void> repeat_ended_jobs(restored_space main) {
    auto const copy = [](ended_job_entry const& e) {
        return ended_job{e.key.value(), e.order.value(), e.given.value()};
    };
    auto const list = [&](auto done) { read_all<ended_job_entry>(main, copy, done); };
    auto const all = co_await awaited<std::map<std::string, ended_job>>(list);
    std::function<void(object&)> const erase = [&](object& o) { main->turns().erase(o); };
    for (auto const& note : all) {
        auto const& was = note.second;
        std::function<void(job_entry&)> const push = [&](job_entry& job) { push_again(job, was); };
        std::function<void(job_id_entry&)> const reopen = [&](job_id_entry& id) {
            for (auto* const use : {&id.first, &id.former})
                if (auto push_of_id = use->value(); push_of_id.serial == was.order.serial) {
                    push_of_id.is_done = false;
                    *use = push_of_id;
                }
        };
        auto const id_key = job_id_key(was.key.substr(0, was.key.find('/')), was.given.id);
        if (!was.given.id.empty()) co_await change_own(main, id_key, reopen);
        co_await change_own(main, was.key, push);
        co_await change_restored(main, main->type_of(struct_of<ended_job_entry>(), true), note.first, erase);
    }
}

awaitable<bool> renew_space(restored_space in, bool pauses_jobs) {
    std::function<void(deciding::group_entry&)> const dismiss = [&](auto& e) {
        dismiss_voters(e, in->context().setup.clock->wall_now());
    };
    std::function<void(deciding::pause_entry&)> const pause = [](auto& e) { e.paused = true; };
    if (in->name() == deciding::space_name) co_await change_own(in, "group", dismiss);
    if (in->name() == "main" && pauses_jobs) co_await change_own(in, deciding::pause_key, pause);
    if (in->name() == "main") co_await repeat_ended_jobs(in);
    co_return co_await take_over_rights(in);
}

awaitable<bool> mark_as_whole(restored_space in, backup_contents sharded) {
    auto const start = [&](auto done) { in->waits().for_start(done); };
    co_await awaited(start);
    std::function<void(sharding::whole_copies&)> const mark = [&](auto& e) {
        e.stays.clear();
        e.stays[hex_of(in->context().setup.node)] = sharding::restored_stay;
    };
    auto const shard = read_shard_name(in->name());
    if (shard && sharded.contains(shard->first) && sharded.at(shard->first).whole.contains(shard->second))
        co_await change_own(in, "copies", mark);
    if (in->name() != "dunlin") co_return true;
    for (auto const& one : sharded) {
        std::function<void(sharding::shards_entry&)> const found = [count = one.second.count,
                                                                    copies = one.second.copies](auto& e) {
            e.count = count;
            if (copies) e.copies = copies;
            for (std::uint32_t k = 0; k < count; ++k) e.shards.insert(k);
        };
        co_await change_own(in, "/" + one.first, found);
    }
    co_return true;
}

/// Runs `work` on the executor of each open space. Returns true if it has returned true for some.
awaitable<bool> in_each_space(node_parts node, std::function<awaitable<bool>(restored_space)> work) {
    using result = std::pair<std::exception_ptr, bool>;
    auto const begin = [work](restored_space const& s, auto const& done) {
        boost::asio::co_spawn(s->executor(), work(s),
                              [done](std::exception_ptr const& e, bool is) { done(result(e, is)); });
    };
    auto const results = co_await node.spaces.ask<result>(begin);
    for (auto const& one : results)
        if (one.second.first) std::rethrow_exception(one.second.first);
    co_return std::ranges::any_of(results, [](auto const& one) { return one.second.second; });
}
} // namespace

awaitable<bool> renew_for_new_cluster(node_parts node, bool pauses_jobs) {
    auto const renew = [pauses_jobs](restored_space const& s) { return renew_space(s, pauses_jobs); };
    return in_each_space(node, renew);
}

awaitable<void> cut_log_of_restored(node_parts node) {
    try {
        co_await purge_file(node, 0);
    } catch (purge_obstacle const& e) {
        throw boost::system::system_error(
            reworded(node_errc::backup_failed, "the new node cannot be made, because " + e.why));
    }
}

awaitable<void> adopt_restored_shards(node_parts node, backup_contents sharded) {
    for (auto const& [name, shards] : sharded)
        for (auto const k : shards.whole) node.spaces.open_for_node(sharding::space_of_shard(name, k));
    auto const mark = [sharded](restored_space const& s) { return mark_as_whole(s, sharded); };
    if (!sharded.empty()) co_await in_each_space(node, mark);
}

} // namespace dunlin
