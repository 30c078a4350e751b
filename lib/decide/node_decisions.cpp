#include "node_decisions.hpp"
#include "../../net/explain.hpp"
#include "../receipt.hpp"
#include "../space/own_objects.hpp"
#include "commit_feed.hpp"

namespace dunlin {

namespace {
/// Runs on the executor of the space. It does not fail if waiting again would not help.
void save_own_changes(std::shared_ptr<space_body> const& s, std::function<void(bool)> const& done) {
    auto const& setup = s->context().setup;
    if (s->context().ended()) return done(true);
    s->turns().try_seal();
    auto const last = s->last_own_entry();
    if (!last || (s->log().is_saved(last) && !setup.is_disposable && !setup.saves_at_members)) return done(true);
    receipt(s, last).saved([weak = std::weak_ptr(s), done](boost::system::error_code ec) {
        auto const alive = weak.lock();
        done(!ec || !alive || alive->context().ended() || !alive->file().exists());
    });
}

void save_all_spaces(node_parts const& node, bool with_main, std::function<void(bool)> const& done) {
    struct progress {
        std::size_t left = 1;
        bool are_saved = true;
    };
    auto const all = std::make_shared<progress>();
    std::function<void(bool)> const end_one = [all, done](bool is_saved) {
        all->are_saved = all->are_saved && is_saved;
        if (!--all->left) done(all->are_saved);
    };
    for (auto const& [name, s] : node.spaces.all()) {
        if ((name == "main" && !with_main) || name.starts_with("dunlin")) continue;
        ++all->left;
        if (s->executor() == node.context.executor) {
            save_own_changes(s, end_one);
            continue;
        }
        auto const report = [to = node.context.executor, end_one](bool is_saved) {
            boost::asio::post(to, [end_one, is_saved] { end_one(is_saved); });
        };
        boost::asio::post(s->executor(), [body = s, report] { save_own_changes(body, report); });
    }
    end_one(true);
}
} // namespace

std::shared_ptr<deciding::decisions_body> const& node_decisions::body() {
    thread_check::scope const inside(*node_.context.threads);
    if (decisions_) return decisions_;
    auto on_start = node_.context.guarded([this](boost::system::error_code failed) {
        if (failed) decisions_->refuse_waiting(failed);
    });
    auto start_node = node_.context.guarded([this, on_start] {
        if (!node_.context.state.has_started()) start_node_(on_start);
    });
    decisions_ =
        std::make_shared<deciding::decisions_body>(node_.spaces.open("main", node_.context.executor), start_node);
    decisions_->save_changes = [this, weak = node_.context.body](bool with_main, auto const& done) {
        weak.expired() ? done(true) : save_all_spaces(node_, with_main, done);
    };
    decisions_->on_commits = {[this](deciding::commit_batch const* added) { feed()->log_changed(added); },
                              [this](deciding::commit_batch const& batch) { feed()->proposed_alone(batch); }};
    decisions_->leave(is_leaving_);
    if (node_.context.state.has_ended()) decisions_->refuse(node_errc::stopped);
    // The program may be inside an atomic, where no space can be opened.
    boost::asio::post(node_.context.executor, node_.context.guarded([this] { wake(); }));
    return decisions_;
}

std::shared_ptr<deciding::commit_feed> const& node_decisions::feed() {
    auto const find = [this](std::string const* name) {
        auto const& all = node_.spaces.all();
        std::vector<std::shared_ptr<space_body>> found;
        for (auto [it, end] = name ? all.equal_range(*name) : std::pair(all.begin(), all.end()); it != end; ++it)
            found.push_back(it->second);
        return found;
    };
    auto const keep = [this](std::string const& space) {
        deciding::kept_copies found{keep_space(space)};
        if (auto const* const directory = found.disks_due ? &node_.members.links()->lines.directory() : nullptr)
            for (auto const& [n, stay] : directory->holders(space))
                if (!directory->is_filled(n, space)) found.unfilled.insert(n);
        return found;
    };
    if (!feed_) feed_ = std::make_shared<deciding::commit_feed>(body(), deciding::commit_feed::host{find, keep});
    return feed_;
}

void node_decisions::foresee() {
    if (!std::exchange(are_foreseen_, true)) wake();
}

void node_decisions::wake() {
    if (!node_.context.state.is(node_stage::running)) return;
    auto* const links = node_.members.links();
    // A lone node waits for its first call, because it may be about to meet its cluster.
    bool const begins = are_foreseen_ && node_.members.is_founded() && node_.members.view().members.size() > 1;
    // Every member with a file takes part once any node has begun, because it may have to vote.
    if (links && node_.context.has_file() &&
        (begins || node_.context.settings.voters() || !links->lines.directory().holders(deciding::space_name).empty()))
        body();
    if (!decisions_) return;
    if (!links) return decide_alone();
    deciding::cluster_facts facts;
    auto const& view = node_.members.view();
    auto& e = facts.electorate;
    if (node_.context.settings.voters()) e.voters = node_.context.settings.voters();
    e.members = view.members;
    e.disks = view.disks;
    e.zones = links->roster.zones();
    e.displaced = links->roster.displaced();
    // A leader counts silence from its election, and leaders change quickly while machines are replaced.
    auto const long_ago = node_.context.seams.clock.wall_now() - deciding::voter_choice::silence;
    for (auto const& n : view.absent)
        if (links->roster.disposable().contains(n) ||
            (node_.file.began_empty() && !links->departures.was_heard_since(n, long_ago)))
            e.displaced.insert(n);
    e.stopped = links->departures.stopped();
    e.on_probation = view.on_probation;
    e.has_disposable = !links->roster.disposable().empty();
    for (auto const& n : e.stopped)
        if (links->roster.disposable().contains(n) && !view.ending.contains(n)) e.restarting.insert(n);
    e.is_restored = node_.file.cluster().value_or(0) != 0;
    for (auto const& n : view.members)
        if (!view.without_address.contains(n)) e.candidates.insert(n);
    facts.awaits_member = !node_.file.is_alone() && !(view.is_known && node_.members.is_founded());
    if (!node_.members.is_founded()) facts.founding_obstacle = [links] { return links->roster.founding().obstacle(); };
    e.is_known = view.is_known && view.members.contains(node_.file.id()) && !facts.awaits_member;
    for (auto const& p : links->roster.nodes()) facts.names[p.node] = node_.members.name_of(p.node);
    decisions_->cluster_is(std::move(facts));
    begin();
}

/// Operators open the old file of a member in this way. That must not send its e-mails again.
void node_decisions::decide_alone() {
    if (!node_.members.view().is_known || decisions_->has_begun()) return;
    auto counted = [this](boost::system::error_code failed, std::map<std::string, bool> const& removed) {
        if (node_.context.state.has_ended() || decisions_->has_begun()) return;
        if (failed) return decisions_->refuse(failed);
        if (!removed.empty() || !node_.members.view().absent.empty())
            return decisions_->refuse(reworded(
                node_errc::no_majority, "the data file belongs to a cluster, and this node neither listens nor "
                                        "joins, so it must not decide alone; set DUNLIN_LISTEN and DUNLIN_JOIN"));
        decisions_->cluster_is({{true, {node_.file.id()}, {node_.file.id()}, 1}, {}, false});
        begin();
    };
    read_all<removed_entry>(
        node_.spaces.at("dunlin"), [](removed_entry const&) { return true; }, node_.context.guarded(counted));
}

void node_decisions::begin() {
    if (decisions_->has_begun()) return;
    try {
        auto const space = node_.spaces.open(deciding::space_name, node_.context.executor);
        auto& file = node_.file;
        deciding::voter_file const own{file.trust().sound_until(), [&file](bool is) { file.trust().mark_sound(is); },
                                       [&file] { return file.can_save(); }};
        space->stopped() ? decisions_->refuse(node_errc::stopped) : decisions_->begin(space, own);
    } catch (boost::system::system_error const& e) { decisions_->refuse(e.code()); }
}

bool node_decisions::begin_stop() { return decisions_ && decisions_->begin_stop(); }

awaitable<void> node_decisions::end_duties() {
    if (decisions_) co_await decisions_->end_duties(node_.context.tasks, node_.context.settings.stop_grace());
}

awaitable<void> node_decisions::release_names() {
    if (decisions_) co_await decisions_->release_names(node_.context.tasks);
}

bool node_decisions::can_pass_vote() const {
    auto const* const links = node_.members.links();
    if (!decisions_ || !links) return false;
    deciding::node_set sound;
    for (auto const& [n, flags] : links->mesh.health_of_peers()) sound.insert(n);
    for (auto const& n : links->health.unable_to_save()) sound.erase(n);
    for (auto const& n : links->departures.stopped()) sound.erase(n);
    return decisions_->can_pass_vote(sound);
}

awaitable<void> node_decisions::stop() {
    if (decisions_) co_await decisions_->stop(node_.context.tasks);
}

void node_decisions::drop() {
    if (decisions_) decisions_->drop();
    if (feed_) feed_->drop();
}

void node_decisions::set_leaving(bool is) {
    if (std::exchange(is_leaving_, is) != is && decisions_) decisions_->leave(is);
}

bool node_decisions::has_handed_over() const { return !decisions_ || decisions_->has_left(); }
bool node_decisions::are_answered() const { return !decisions_ || decisions_->are_answered(); }
bool node_decisions::hears_decider() const { return decisions_ && decisions_->hears_decider(); }
bool node_decisions::is_catching_up() const { return decisions_ && decisions_->is_catching_up(); }

std::optional<decision_stats> node_decisions::figures() const {
    if (!decisions_) return std::nullopt;
    auto figures = decisions_->stats();
    // Another space may have found the file outdated. The restart then begins empty, so nobody may rely on this disk.
    figures.is_ready = figures.is_ready && node_.readiness() != readiness::needs_restart;
    if (auto const* const commits = decisions_->commits())
        for (auto const& [space, one] : commits->backlogs())
            figures.backlogs.push_back({space, one.bytes, missing_holders(space)});
    return figures;
}

std::string node_decisions::missing_holders(std::string const& space) const {
    auto* const links = node_.members.links();
    if (!links) return {};
    auto missing = node_.members.view().absent;
    for (auto const& one : links->mesh.links())
        if (one.suspected) missing.insert(one.node);
    std::string names;
    for (auto const& n : missing)
        if (!space_directory::lists(space) || links->lines.directory().holders(space).contains(n))
            names += (names.empty() ? "" : ", ") + node_.members.name_of(n);
    return names;
}

std::uint64_t node_decisions::next_job_stamp() {
    constexpr int counter_bits = 16;
    return last_job_stamp_ = std::max(last_job_stamp_ + 1, std::uint64_t(node_.context.seams.clock.wall_now().count())
                                                               << counter_bits);
}

} // namespace dunlin
