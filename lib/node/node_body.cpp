#include "node_body.hpp"
#include "../archive/node_archive.hpp"
#include "../backup/node_backup.hpp"
#include "../decide/decider.hpp"
#include "../leave/leave.hpp"
#include "../purge/node_purge.hpp"
#include "../repair/repair.hpp"
#include "../shards/sharded_spaces.hpp"
#include "../shards/stand_in.hpp"
#include "../space/features/rights.hpp"
#include "../space/features/space_waits.hpp"
#include "../tool/tool_server.hpp"
#include "context/settings_check.hpp"
#include "membership/probation_rule.hpp"
#include "membership/space_keeper.hpp"
#include "node_program.hpp"

namespace dunlin {

struct node_body::all_features {
    node_decisions decisions;
    node_backup backup;
    node_purge purge;
    node_repair repair;
    sharding::shard_cleaner shard_cleaner;
    space_keeper keeper;
    node_leave leave;
    node_program program;
    std::unique_ptr<node_archive> archive;

    explicit all_features(node_body& node)
        : decisions(node.parts, [&node](done_handler h) { node.start(std::move(h)); }),
          backup(node.parts, [&node] { return node.shard_figures(); }), purge(node.parts),
          repair(node.parts, node.sharded_), shard_cleaner(node.parts), keeper(node.parts),
          leave(node.parts, decisions, node.sharded_, shard_cleaner, keeper), program(node.parts),
          archive(node.context.settings.archive().empty() ? nullptr : std::make_unique<node_archive>(node.parts)) {}
};

node_body::node_body(any_io_executor executor, options const& o, std::optional<surroundings> outside)
    : context(std::move(executor), o, std::move(outside)), features_(std::make_unique<all_features>(*this)),
      decisions(features_->decisions), backup(features_->backup), purge(features_->purge), repair(features_->repair),
      shard_cleaner(features_->shard_cleaner), keeper(features_->keeper), leave(features_->leave),
      program(features_->program), archive(features_->archive.get()) {
    file.on_failed = [this](boost::system::error_code ec) { file_failed(ec); };
    members.on_change = [this] { members_changed(); };
    spaces.on_unique_field = [this] { decisions.foresee(); };
    context.commits = [this] { return spaces.has_transactions() ? decisions.feed() : nullptr; };
    decisions.keep_space = [this](std::string const& space) { return keeper.keep_commits(space); };
    if (archive && archive->writes()) purge.on_ended = [this] { archive->begin_renewal(false); };
    members.on_shards = [this] { shards_changed(); };
    members.voters = [this] { return decisions.figures().value_or(decision_stats()).voters; };
}

node_body::~node_body() { drop(); }

/// The handler is posted, so that it does not run inside a call of the program.
void node_body::answer(done_handler handler, owned_error const& ec) const {
    boost::asio::post(context.executor, [h = std::move(handler), ec]() mutable { std::move(h)(ec); });
}

void node_body::members_changed() {
    if (members.links()) members.links()->probation.wake();
    decisions.wake();
    purge.wake();
    keeper.wake();
    shards_changed();
}

void node_body::stand_in_if_needed() {
    if (!context.state.is(node_stage::running) || !context.has_file() || !members.links() || !members.view().is_founded)
        return;
    for (auto const& [name, records] : members.catalog().all())
        if (!keeps_sharded(name) && !spaces.holds(name) &&
            sharding::must_stand_in(records, members.view(), file.id(), context.settings.disposable()))
            sharded_spaces().stand_in(name);
}

void node_body::shards_changed() {
    members.news.notify();
    stand_in_if_needed();
    if (sharded_) sharded_->wake();
    shard_cleaner.wake();
    program.wake();
}

health_stats node_body::health() const {
    if (!context.state.is(node_stage::running)) return {false, false, false, false};
    return {file.can_save(), spaces.at("main")->synced() && !decisions.is_catching_up(), decisions.are_answered(),
            members.is_founded()};
}

readiness node_body::probed_readiness() const {
    auto const own = parts.readiness();
    if (own != readiness::ready) return own;
    if (!stopping_.empty()) return readiness::stopping;
    // An old machine may stop as soon as this one is ready, and only a member can be its heir.
    if (context.has_file() && file.began_empty() && !file.is_alone() && members.links() &&
        !members.links()->roster.linked().empty() && !members.is_member(file.id()))
        return readiness::awaiting_cluster;
    auto const among_peers = members.links() ? members.links()->health.standing() : own;
    return among_peers == readiness::ready && sharded_ ? sharded_->standing() : among_peers;
}

/// Otherwise the rights of a node without a file would end with it. If it saves at members, it waits for their disks.
static awaitable<boost::system::error_code> bequeath_rights(node_parts node) {
    using namespace std::chrono_literals;
    enum class outcome { done, no_heir, unconfirmed };
    bool const waits = node.context.saves_at_members();
    auto const give = [waits](std::shared_ptr<space_body> const& s, std::function<void(outcome)> const& done) {
        auto const gift = s->features().rights.bequeath();
        if (!waits || gift == dot()) return done(outcome::done);
        if (!gift) return done(outcome::no_heir);
        s->waits().for_copies(
            *gift, 1, 5s, [done](boost::system::error_code ec) { done(ec ? outcome::unconfirmed : outcome::done); });
    };
    for (auto const until = node.context.now() + 5s;;) {
        auto const outcomes = co_await node.spaces.ask<outcome>(give);
        auto worst = outcome::done;
        for (auto const& one : outcomes) worst = std::max(worst, one.second);
        if (worst == outcome::done) co_return boost::system::error_code();
        if (worst == outcome::unconfirmed || node.context.now() > until) break;
        co_await node.context.tasks.sleep(10ms);
    }
    co_return reworded(node_errc::timed_out,
                       "the node has stopped, but no member has confirmed that it has taken its rights of bounded "
                       "counters, so perhaps nobody can spend them; check that the server runs");
}

static bool serves_probation(node_body const& node) {
    return node.probed_readiness() == readiness::ready &&
           !is_cut_off_from_proven(node.members.view(), node.context.expected_machines(), node.members.voters);
}

// ---- starting

/// What needs no wait is done in this call. So the id is known after it, and a node without a file has started.
void node_body::start(done_handler handler) {
    thread_check::scope const inside(*context.threads);
    auto& state = context.state;
    if (is_forked()) return answer(std::move(handler), node_errc::forked);
    if (state.has_ended() || !stopping_.empty()) return answer(std::move(handler), node_errc::stopped);
    if (state.is(node_stage::running)) return answer(std::move(handler), {});
    starting_.push_back(std::move(handler));
    if (starting_.size() > 1) return;
    if (state.is(node_stage::failed))
        return finish_start(
            reworded(node_errc::stopped,
                     "this node has failed to start and cannot go on, create a new one: " + failure_.message()));
    state.enter(node_stage::starting);
    try {
        if (!spaces.has_begun()) { // otherwise the last attempt has failed at the port
            if (!context.outside)
                for (auto const& text : environment_warnings()) context.alarm({alarm_kind::setting, text});
            check_settings(context.settings);
            file.check_path();
            members.keys().read();
            if (context.has_file()) {
                file.identity().read();
                return context.tasks.spawn(start_from_file());
            }
            spaces.begin();
            if (archive) archive->start_without_file();
        }
        members.start();
    } catch (boost::system::system_error const& e) { return finish_start(e.code()); }
    finish_start({});
}

awaitable<void> node_body::start_from_file() {
    boost::system::error_code ec;
    try {
        auto const found = co_await file.open();
        co_await spaces.start(*found);
        if (archive) archive->recall_drops(found->unarchived_drops);
        if (!(archive && archive->writes()) && !found->archived.empty()) node_archive::note_drops_without_it(parts);
        if (archive) co_await start_archive(std::move(found->archived));
        members.start();
    } catch (boost::system::system_error const& e) { ec = e.code(); }
    finish_start(ec);
}

/// The spaces may have a part of the archive afterwards, so this node cannot try again.
awaitable<void> node_body::start_archive(std::string saved) {
    try {
        co_await archive->start(std::move(saved));
    } catch (boost::system::system_error const& e) {
        context.state.enter(node_stage::failed);
        failure_ = e.code();
        throw;
    }
}

/// The node runs meanwhile, because it may need the schema of its peers. Only a program in doubt waits for the result.
void node_body::check_program() {
    constexpr auto language = node_program::language::cpp;
    auto waiting = program.may_refuse(language) ? std::exchange(starting_, {}) : std::vector<done_handler>();
    context.tasks.spawn(program.check(language), [all = std::move(waiting)](boost::system::error_code ec) mutable {
        for (auto& handler : all) std::move(handler)(ec);
    });
}

/// Without `join`, a space waits for nobody. But the file may say that it is lost.
static awaitable<void> read_directory(node_parts node) {
    std::function const is_read = [&] { return node.members.links()->lines.directory().is_current(); };
    co_await node.members.news.wait(is_read, std::chrono::seconds(2));
}

void node_body::finish_start(boost::system::error_code ec) {
    if (!context.state.is(node_stage::failed)) context.state.enter(ec ? node_stage::created : node_stage::running);
    if (ec) {
        file.identity().take_back(ec);
        // A program may ignore the result of start().
        if (ec != node_errc::stopped && !context.alarms.on_alarm)
            context.alarm({alarm_kind::setting, "the node did not start: " + ec.message(), severity::error});
    } else {
        context.started_at = context.now();
        node_alarm event{alarm_kind::event, "the node has started", severity::note};
        event.fields = {{"run", std::to_string(file.writer().run)},
                        {"file", context.settings.data()},
                        {"address", members.address()}};
        context.alarm(std::move(event));
        if (auto* const links = members.links()) {
            keeper.start();
            tools_ = std::make_shared<tool_server>(*this, links->mesh);
            links->health.start([this] { return health(); }, [this] { return decisions.hears_decider(); });
            links->probation.start([this] { return serves_probation(*this); });
            spaces.tell([](space_body& s) { s.waits().begin_first_wait(); });
        }
        if (file.order()) context.tasks.spawn(repair.refill());
        program.start();
        if (!program_structs().empty()) check_program();
        members_changed();
        if (auto const& heir = file.heir(); heir && members.links()) members.links()->departures.remove_self(*heir);
        if (members.links() && context.has_file() && file.is_alone() && !file.began_empty())
            return context.tasks.spawn(read_directory(parts),
                                       [all = std::exchange(starting_, {})](boost::system::error_code failed) mutable {
                                           for (auto& handler : all) std::move(handler)(failed);
                                       });
    }
    for (auto& handler : std::exchange(starting_, {})) answer(std::move(handler), ec);
}

/// A running node goes on in memory. But one that has not read its file to the end cannot go on.
void node_body::file_failed(boost::system::error_code ec) {
    spaces.tell([ec](space_body& s) { s.file().fail(ec); });
    if (!context.state.is(node_stage::starting)) return;
    context.state.enter(node_stage::failed);
    spaces.tell(&space_body::stop);
    context.tasks.interrupt();
    context.tasks.spawn(give_up_start(ec));
}

awaitable<void> node_body::give_up_start(boost::system::error_code why) {
    failure_ = co_await file.give_up(why);
    finish_start(failure_);
}

// ---- stopping

/// The usual texts of these errors promise further attempts, which a node that stops does not make.
static std::string lost_at_stop(boost::system::error_code why, std::string const& file) {
    bool const is_full = why == store_errc::disk_full;
    return "the node stops, and its last changes could not be saved: " + file + ": " +
           (is_full ? "the disk or its budget is full; make room" : "the file has failed; check the disk") +
           " before the next start";
}

/// Each new leader counts leases from its election. So in a quick rollout, that of a crashed member would never end.
static bool must_outlast_lease(node_body const& node) {
    auto const* const links = node.members.links();
    if (!links || !node.context.settings.disposable() || !node.context.state.is(node_stage::running)) return false;
    auto const since = node.context.seams.clock.wall_now() - deciding::decider::lease_time - std::chrono::seconds(2);
    auto const has_just_crashed = [&, stopped = links->departures.stopped()](node_id const& n) {
        return !stopped.contains(n) && links->departures.was_heard_since(n, since);
    };
    return std::ranges::any_of(node.members.view().absent, has_just_crashed) &&
           node.decisions.figures().value_or(decision_stats()).decider == node.file.id();
}

/// Returns true if a job or periodic work is running.
static bool announce_stop(node_body& node) {
    bool const has_duties = node.decisions.begin_stop();
    if (node.members.links() && node.context.state.is(node_stage::running))
        node.members.links()->health.announce_stop();
    return has_duties;
}

void node_body::prepare_stop() {
    thread_check::scope const inside(*context.threads);
    if (is_forked() || !context.state.is(node_stage::running) || !members.links() || !stopping_.empty()) return;
    if (leave.expect_end()) context.tasks.spawn(begin_end());
}

void node_body::prepare_restart() {
    thread_check::scope const inside(*context.threads);
    leave.expect_restart();
}

static awaitable<void> outlast_lease(node_body& node) {
    using namespace std::chrono_literals;
    for (auto const until = node.context.now() + 7s; must_outlast_lease(node) && node.context.now() < until;)
        co_await node.context.tasks.sleep(50ms);
}

awaitable<void> node_body::begin_end() {
    auto waiting = outlast_lease(*this);
    co_await std::move(waiting);
    co_await leave.while_serving();
}

void node_body::stop(done_handler handler) {
    thread_check::scope const inside(*context.threads);
    auto& state = context.state;
    if (is_forked()) return answer(std::move(handler), node_errc::forked);
    if (state.is(node_stage::stopped)) return answer(std::move(handler), failure_);
    stopping_.push_back(std::move(handler));
    if (stopping_.size() > 1) return;
    if (members.links()) members.links()->probation.stop();
    auto const go_on = [this, &state](boost::system::error_code) {
        if (state.has_ended()) return;
        bool const may_have_changes = !state.is(node_stage::starting) && !state.is(node_stage::failed);
        state.enter(sharded_ ? node_stage::draining : node_stage::stopping);
        context.tasks.interrupt(); // ends a start, a backup, a purge, a repair and a removal
        context.tasks.spawn(shut_down(may_have_changes));
    };
    if (must_outlast_lease(*this)) return context.tasks.spawn(end_service(false), context.guarded(go_on));
    bool const has_duties = announce_stop(*this);
    bool const has_work = has_duties || leave.has_work_at_stop() || (sharded_ && sharded_->must_hand_over()) ||
                          (archive && (archive->may_begin_generation() || archive->has_ended_jobs()));
    if (!has_work) return go_on({});
    context.tasks.spawn(end_service(has_duties), context.guarded(go_on));
}

/// The node runs meanwhile, because jobs may open spaces and call shards.
awaitable<void> node_body::end_service(bool has_duties) {
    using namespace std::chrono_literals;
    // Most platforms kill a program 30 s after they have told it to stop.
    auto const deadline = context.now() + std::max<std::chrono::nanoseconds>(20s, context.settings.stop_grace());
    co_await outlast_lease(*this);
    if (announce_stop(*this) || has_duties) co_await decisions.end_duties();
    if (archive) co_await archive->await_ended_jobs();
    if (leave.has_work_at_stop()) {
        co_await decisions.release_names();
        co_await leave.before_stop(std::max<std::chrono::nanoseconds>(deadline, context.now() + 5s));
    }
    if (sharded_) co_await sharded_->hand_over();
    if (archive) co_await archive->await_generation();
}

/// Each wait for peers or for the program has its own limit. The deadline is for a disk or a thread that hangs.
awaitable<void> node_body::shut_down(bool may_have_changes) {
    auto const deadline = context.make_timer();
    auto const give_up = context.guarded([this] {
        halt(reworded(node_errc::timed_out, "the disk or the thread of a space hangs, so the node has stopped without "
                                            "it; the latest changes may not be saved"));
        context.alarm({failure_.message(), severity::error});
    });
    if (sharded_) co_await sharded_->stop();
    if (context.state.is(node_stage::draining)) context.state.enter(node_stage::stopping);
    deadline->expires_after(std::chrono::minutes(2), give_up); // a disk that is only slow must be able to finish
    co_await leave.after_last_calls();
    co_await decisions.stop();
    boost::system::error_code stranded;
    if (!context.has_file() && members.links()) stranded = co_await bequeath_rights(parts);
    co_await spaces.leave_silent();
    program.stop();
    members.leave();
    boost::system::error_code unsaved;
    for (int attempt = 0; attempt < 2; ++attempt) { // the file may fail during the first
        if (may_have_changes) co_await file.mend();
        co_await spaces.end_changes();
        if (context.state.has_started() && context.settings.trust_clean_stop())
            file.trust().mark_clean_stop(file.highest_run());
        unsaved = co_await file.save();
        if (!unsaved || unsaved == store_errc::disk_full) break;
    }
    if (unsaved) context.alarm({lost_at_stop(unsaved, file.name()), severity::error});
    if (archive) co_await archive->finish();
    co_await members.stop();
    if (!unsaved && context.has_file()) co_await spaces.finish_checkpoints();
    co_await file.close();
    co_await spaces.stop();
    context.alarm({alarm_kind::event, "the node has stopped", severity::note});
    auto const alive = shared_from_this(); // a function of the program may own the node, and halt() destroys it
    halt(stranded);
    file.drop();
}

/// Ends all parts but the file, whose end may wait for the disk.
void node_body::halt(boost::system::error_code for_stop) {
    if (context.state.is(node_stage::stopped)) return;
    thread_check::scope const inside(*context.threads);
    context.state.enter(node_stage::stopped);
    failure_ = for_stop;
    tools_.reset();
    context.tasks.close();
    if (archive) archive->halt();
    if (sharded_) sharded_->drop();
    shard_cleaner.stop();
    decisions.drop();
    members.drop();
    spaces.drop();
    for (auto& handler : std::exchange(stopping_, {})) answer(std::move(handler), for_stop);
    for (auto& handler : std::exchange(starting_, {})) answer(std::move(handler), node_errc::stopped);
}

void node_body::drop() {
    halt(node_errc::stopped);
    file.drop();
}

// ---- shards

sharding::sharded_spaces& node_body::sharded_spaces() {
    if (!sharded_) sharded_ = std::make_shared<sharding::sharded_spaces>(parts, shard_offers);
    return *sharded_;
}

std::vector<sharded_stats> node_body::shard_figures() const {
    std::vector<sharded_stats> all;
    if (sharded_)
        for (auto const& [name, keeper] : sharded_->keepers()) all.push_back(keeper->stats());
    return all;
}

bool node_body::names_sharded(std::string_view name) const {
    if (!sharded_) return false;
    auto const it = sharded_->keepers().find(std::string(name));
    if (it == sharded_->keepers().end() || it->second->stands_in()) return false;
    auto const refusal = it->second->refusal();
    return !refusal || refusal != node_errc::bad_name || !spaces.holds(it->first);
}

bool node_body::keeps_sharded(std::string const& name) const { return sharded_ && sharded_->keepers().contains(name); }

std::shared_ptr<sharding::address const> node_body::sharded_address(std::string_view name) {
    if (!names_sharded(name)) return nullptr;
    auto const it = sharded_->keepers().find(std::string(name));
    return std::make_shared<sharding::address const>(
        sharding::address{weak_from_this(), context.executor, it->first, it->second->options().shards()});
}

} // namespace dunlin
