#include "node_archive.hpp"
#include "../decide/space_values.hpp"
#include "../node/context/settings_check.hpp"
#include "retention.hpp"

namespace dunlin {

using namespace std::chrono_literals;
using namespace archiving;

namespace {
constexpr char const* archive_cause = "the archive";

/// A wrong address is refused by check_settings(), before any request.
std::shared_ptr<archiving::bucket> bucket_of(node_context const& node) {
    if (node.outside && node.outside->archive) return node.outside->archive;
    try {
        return open_bucket(bucket_address::read(node.settings.archive()), node.seams.clock);
    } catch (boost::system::system_error const&) { return nullptr; }
}

std::function<std::vector<cluster_key>()> key_reader_of(node_context const& node) {
    return [&node, path = absolute_path(node.settings.archive_key_file())] {
        auto const& file = node.settings.archive_key_file();
        if (node.outside && !node.outside->archive_key.empty())
            return std::vector{cluster_key::parse(node.outside->archive_key)};
        if (file.empty())
            throw failure("it needs a key; make one with `dunlin key new FILE`, and set DUNLIN_ARCHIVE_KEY_FILE");
        try {
            return cluster_key::read_all(path);
        } catch (boost::system::system_error const& e) {
            throw failure(explained(e.code(), setting_text("archive_key_file", file) + remark_on(path, e)).message());
        }
    };
}
} // namespace

node_archive::node_archive(node_parts node)
    : node_(node), tasks_(node.context.executor, node.context.seams.clock),
      files_(tasks_, node.context.seams.clock, node.context.seams.chance, bucket_of(node.context),
             key_reader_of(node.context)),
      peers_(std::make_shared<archive_peers>(node, tasks_, hash_of_address(node.context.settings.archive()))),
      parts_{node, tasks_, files_, *peers_}, wake_(node.context, tasks_) {
    files_.is_patient = false;
    connect_parts();
    if (parts_.uploads()) node.file.store()->keep_log(UINT64_MAX);
}

void node_archive::connect_parts() {
    generation_.on_change = [this] { generation_changed(); };
    outbox_.on_segment = [this](std::uint64_t weight) { weight_ += weight; };
    shipper_.on_progress = [this] { waits_.look(has_base()); };
    peers_->on_status = [this](node_id const& n) { heard_of(n); };
    peers_->on_message = std::bind_front(&node_archive::take_message, this);
    node_.spaces.on_made = [this](space_set::body const& s) {
        if (s->name() == "dunlin") s->features().attach(peers_);
        if (!node_.context.settings.archive_read_only()) shipper_.follow(s);
    };
    node_.spaces.on_discarded = [this](std::string const& name, bytes_view stored_heads) {
        writers table;
        heads known(table);
        if (decoder in(stored_heads); known.read_whole(in)) shipper_.discarded(name, extent::of(known));
    };
    node_.spaces.when_archived = std::bind_front(&node_archive::wait, this);
    if (!node_.context.settings.archive_read_only())
        node_.spaces.wants_note_of_job = [this] { return jobs_.expect_note(); };
    if (!node_.context.has_file()) return;
    node_.context.archive_gate = {[this] { return may_found(); }, [this] { return restore_ == restore_stage::partial; },
                                  [this] { return founding_obstacle(); }};
}

// ---- state

std::string node_archive::about(std::string const& problem) const {
    return "the archive '" + printable(node_.context.settings.archive()) + "': " + problem;
}

std::string node_archive::problem() const {
    if (!generation_.refusal().empty()) return generation_.refusal();
    if (!outbox_.problem().empty()) return outbox_.problem();
    if (!problem_.empty() || !generation_.base() || generation_.base()->lacking.empty()) return problem_;
    return "it lacks the space '" + printable(*generation_.base()->lacking.begin()) +
           "'; start its holders, with DUNLIN_ARCHIVE";
}

std::string node_archive::founding_obstacle() const {
    auto const restores = [](auto const& peer) { return peer.second.founding == founding_stage::restores; };
    if (!problem_.empty()) return about(problem_);
    if (restore_ == restore_stage::partial || peers_->own().founding == founding_stage::restores)
        return "this node is restoring the archive";
    return std::ranges::any_of(peers_->all(), restores) ? "another node is restoring the archive" : "";
}

/// A new member may only lack the roster, which says that the archive is its cluster's.
bool node_archive::is_refused() const {
    return !generation_.refusal().empty() && (generation_.id() || node_.members.view().members.size() <= 1);
}

/// A node without a file knows the archive only from its peers.
bool node_archive::has_base() const {
    auto const has = [this](auto const& peer) {
        return peer.second.base_mark && peer.second.generation_id == generation_.id();
    };
    return parts_.uploads() ? generation_.base() && base_check_ == base_check::passed
                            : std::ranges::any_of(peers_->all(), has);
}

archive_stats node_archive::figures() const {
    auto const why = problem();
    auto const* const base = generation_.base();
    return {node_.context.settings.archive(), std::chrono::duration<double>(shipper_.lag()).count(),
            why.empty() ? why : about(why),   generation_.newest() ? generation_.newest()->generation : 0,
            base ? base->name.time : 0ms,     files_.requests()};
}

std::vector<node_id> node_archive::members_without() const {
    std::vector<node_id> found;
    if (!node_.members.links() || !parts_.uploads()) return found;
    for (auto const& peer : node_.members.links()->roster.linked())
        if (node_.members.is_member(peer.first) && !peers_->uploaders().contains(peer.first))
            found.push_back(peer.first);
    return found;
}

void node_archive::announce() {
    peers_->announce([this](peer_status& own) {
        auto const* const newest = generation_.newest();
        own.generation_id = newest ? newest->id : 0;
        own.mark = newest ? newest->number : 0;
        own.base_mark = generation_.base() ? generation_.base()->name.mark : 0;
        own.weight = weight_;
        own.uploads = parts_.uploads();
        own.takes_uploads = has_base() && own.uploads && !is_stopping_ && outbox_.problem().empty();
        own.makes_base = is_making_base_;
    });
}

void node_archive::generation_changed() {
    if (auto const* const base = generation_.base();
        base && std::exchange(weight_since_, base->name.mark) != weight_since_) {
        weight_ = 0;
        next_deletion_ = std::min(next_deletion_, base->name.time + node_.context.settings.archive_keep());
    }
    shipper_.generation_changed();
    if (is_refused()) waits_.fail_all(reworded(node_errc::archive_failed, about(generation_.refusal())));
    announce();
    wake_.set();
}

/// True if an earlier run had another archive or none, so that only a new base can tell its drops.
bool node_archive::may_lack_drop() const {
    return saved_generation_ && (!*saved_generation_ || *saved_generation_ != generation_.id());
}

void node_archive::save() {
    constexpr std::size_t bytes_each_second = 10'000;
    if (may_lack_drop()) return; // the next start must know that too
    if (!parts_.uploads() || !generation_.id() || std::exchange(saved_version_, shipper_.version()) == saved_version_)
        return;
    encoder out;
    for (auto const one : {generation_.id(), weight_since_, weight_}) out.u(one);
    shipper_.write(out);
    next_save_ = parts_.now() + 10s + std::chrono::seconds(out.size() / bytes_each_second);
    if (node_.file.store() && !node_.file.is_doubtful())
        node_.file.store()->write(meta_write{meta_archived, out.take(), true});
}

// ---- peers and callers

void node_archive::heard_of(node_id const& peer) {
    auto const found = peers_->all().find(peer);
    if (found == peers_->all().end()) return wake_.set();
    auto const& told = found->second;
    if (told.generation_id == generation_.id() && told.base_mark == weight_since_)
        weight_ = std::max(weight_, told.weight);
    if (!parts_.uploads() && told.generation_id) {
        generation_.recall(told.generation_id);
        shipper_.generation_changed();
    } else if (generation_.is_behind(told) && !std::exchange(must_refresh_, true)) {
        wake_.set();
    }
}

void node_archive::take_message(node_id const& from, topic what, std::string const& bytes,
                                archive_peers::answerer answer) {
    if (what == topic::archived) return shipper_.take_archived(bytes);
    if (what == topic::tell_archived) return shipper_.tell_archived(from, bytes);
    if (!parts_.uploads()) return answer(std::nullopt);
    if (what == topic::upload) return outbox_.take_from_sibling(bytes, answer);
    if (what == topic::survey) return answer(bases_.survey());
    if (what == topic::make_base)
        return tasks_.spawn(bases_.make_for_peer(bytes),
                            [answer](boost::system::error_code ec, std::string const& made) {
                                answer(ec ? std::nullopt : std::optional(made));
                            });
    if (what != topic::flush) return answer(std::nullopt);
    waits_.add({}, false, 10s,
               [answer](auto failed) { answer(failed ? std::nullopt : std::optional<std::string>("")); });
    waits_.look(has_base());
}

void node_archive::wait(std::string const& space, nanoseconds patience, archive_waits::handler done) {
    if (node_.context.settings.archive_read_only())
        return done(
            reworded(node_errc::archive_failed, about("this node only reads it, because of DUNLIN_ARCHIVE_READ_ONLY")));
    if (is_refused()) return done(reworded(node_errc::archive_failed, about(generation_.refusal())));
    auto const* const links = node_.members.links();
    bool const has_decisions =
        node_.spaces.holds(deciding::space_name) || (links && links->lines.has_other_holders(deciding::space_name));
    bool const has_causes_elsewhere = has_decisions || !node_.members.catalog().all().empty();
    waits_.add(has_causes_elsewhere ? std::string() : space, has_causes_elsewhere, patience, std::move(done));
    if (shipper_.has_archived(UINT64_MAX, space)) waits_.look(has_base());
}

// ---- bases

bool node_archive::is_first_uploader() const {
    return std::ranges::none_of(peers_->all(), [this](auto const& peer) {
        return peer.first < node_.file.id() && peer.second.uploads && peer.second.generation_id == generation_.id();
    });
}

/// A restore should read no more of the log than of the base. And what was erased must leave the archive some day.
bool node_archive::is_base_due() const {
    auto const& state = node_.context.state;
    auto const makes_one = [](auto const& peer) { return peer.second.makes_base; };
    if (!generation_.newest() || is_making_base_ || !state.is(node_health::sound) || !state.is(repair_stage::none) ||
        !node_.members.view().is_known || std::ranges::any_of(peers_->all(), makes_one))
        return false;
    auto const* const base = generation_.base();
    if (base && (shipper_.needs_base() || base_check_ == base_check::failed) && outbox_.problem().empty()) return true;
    if (!base) return is_first_uploader() || is_stopping_;
    if (is_stopping_ || !is_first_uploader()) return false;
    if (node_.members.catalog().is_current() && base->shard_copies != parts_.shard_copies()) return true;
    auto const age = parts_.wall_now() - base->name.time;
    auto const is_back = [&](auto const& peer) { return base->absent.contains(segment_name::tag_of(peer.first)); };
    return weight_ >= std::max<std::uint64_t>(parts_.limits().archive_base_bytes, base->bytes_of_spaces()) ||
           (weight_ && age >= std::min<milliseconds>(24h, node_.context.settings.archive_keep())) ||
           (!base->lacking.empty() && age >= 10s && std::ranges::any_of(peers_->all(), is_back)) ||
           (!generation_.is_described_well() && age >= 10s);
}

awaitable<bool> node_archive::make_base(bool renews_all, bool forgets_lost) {
    auto const end = [](node_archive* self) { self->is_making_base_ = false; };
    std::unique_ptr<node_archive, decltype(end)> const until_the_end(this, end);
    is_making_base_ = true;
    node_.file.store()->keep_log(UINT64_MAX);
    announce();
    try {
        bool const is_made = co_await bases_.make(renews_all || base_check_ == base_check::failed, forgets_lost);
        if (is_made) {
            base_check_ = base_check::passed;
            saved_generation_.reset();
            outbox_.open();
        }
        co_return is_made;
    } catch (failure const& e) { throw failure(std::string("no new base can be made, because ") + e.what()); }
}

void node_archive::begin_renewal(bool deletes_older) {
    if (!writes()) throw std::runtime_error(about("this node does not write to it; ask a member"));
    ++renewals_;
    tasks_.spawn(renew(deletes_older));
}

awaitable<void> node_archive::renew(bool deletes_older) {
    try {
        co_await make_new_base(deletes_older);
        renewal_problem_.clear();
    } catch (failure const& e) { renewal_problem_ = about(e.what()); }
    --renewals_;
}

/// What was erased must not be in a segment that follows the base. So all nodes first upload what they have.
awaitable<void> node_archive::make_new_base(bool deletes_older) {
    auto const flushed = std::make_shared<std::optional<boost::system::error_code>>();
    waits_.add({}, true, 1min, [flushed](auto ec) { *flushed = ec; });
    auto const is_busy = [this] {
        return is_making_base_ || std::ranges::any_of(peers_->all(), [](auto const& p) { return p.second.makes_base; });
    };
    for (auto const until = parts_.now() + 1min; !*flushed || is_busy();) {
        if (!*flushed && parts_.now() > until)
            throw failure(problem().empty() ? "it lacks recent changes; see `dunlin health`" : problem());
        co_await tasks_.sleep(100ms);
    }
    bool const is_made = co_await make_base(true, deletes_older);
    if (!is_made || !generation_.base()) throw failure("another node has begun a base meanwhile; try again");
    if (!deletes_older) co_return;
    auto const base = *generation_.base();
    if (!base.absent.empty())
        throw failure("some member has not taken part in the new base, so nothing was deleted; see `dunlin health`");
    co_await bases_.check(base);
    co_await delete_before(files_, base.name);
}

static awaitable<std::exception_ptr> exception_of(awaitable<void> work) {
    try {
        co_await std::move(work);
    } catch (...) { co_return std::current_exception(); }
    co_return nullptr;
}

/// Lets a procedure of the node wait for one of the archive.
awaitable<void> node_archive::run(awaitable<void> work) {
    auto const begin = [&](auto done) { tasks_.spawn(exception_of(std::move(work)), done); };
    auto const ended = co_await node_.context.tasks.call<error_and<std::exception_ptr>>(begin);
    if (ended.first) throw procedures::interrupted();
    try {
        if (ended.second) std::rethrow_exception(ended.second);
    } catch (failure const& e) {
        throw boost::system::system_error(reworded(node_errc::archive_failed, about(e.what())));
    }
}

awaitable<std::optional<milliseconds>> node_archive::earliest_time() {
    std::vector<manifest_name> all;
    try {
        all = co_await files_.manifests();
    } catch (failure const& e) { throw std::runtime_error(about(e.what())); }
    co_return all.empty() ? std::nullopt : std::optional(all.front().time);
}

awaitable<bool> node_archive::keeps_versions() {
    try {
        co_return co_await files_.keeps_versions();
    } catch (failure const& e) { throw std::runtime_error(about(e.what())); }
}

// ---- work

/// If the base is unusable, the one that another node makes meanwhile is checked too.
awaitable<void> node_archive::check_base() {
    for (int k = 0; k < 25 && base_check_ == base_check::due && !shipper_.has_seen_all(); ++k)
        co_await tasks_.sleep(20ms);
    auto const* const base = generation_.base();
    if (!base || base_check_ == base_check::passed || base->name.mark == unusable_base_) co_return;
    auto const mark = base->name.mark;
    bool is_usable = false;
    if (!may_lack_drop()) is_usable = co_await bases_.is_base_usable();
    base_check_ = is_usable ? base_check::passed : base_check::failed;
    if (!is_usable) unusable_base_ = mark;
    if (is_usable) outbox_.follow(bases_.last_segment());
    outbox_.open();
    waits_.look(has_base());
}

awaitable<void> node_archive::take_step() {
    if (node_.context.has_file() && (!node_.members.is_founded() || restore_ == restore_stage::partial))
        co_return co_await restore_as_founder();
    if (!parts_.uploads() || !node_.context.state.has_started()) co_return;
    if (!generation_.id() && !node_.members.view().is_known) co_return; // the roster is still being read
    if (std::exchange(must_refresh_, false) || !generation_.newest()) co_await generation_.refresh();
    co_await check_base();
    if (is_base_due()) {
        co_await make_base(false, false);
        next_try_ = parts_.now() + milliseconds(is_stopping_ ? 0 : 1000 + node_.context.seams.chance.below(2000));
    }
    auto const now = parts_.wall_now();
    waits_.look(has_base());
    if (!has_base() || is_stopping_ || now < next_deletion_ || !is_first_uploader()) co_return;
    milliseconds const kept_time = node_.context.settings.archive_keep();
    co_await generation_.refresh(); // another cluster may keep more
    auto const next = co_await delete_old_files(files_, now, kept_time);
    next_deletion_ = std::max(next, now + std::min<milliseconds>(10min, kept_time / 4));
}

awaitable<void> node_archive::work() {
    for (nanoseconds pause = 1s;;) {
        try {
            bool const has_news = must_refresh_ && !generation_.refusal().empty();
            if (parts_.now() >= next_try_ || has_news) {
                co_await take_step();
                // Before the founding, a step may have left the work to a peer.
                if (node_.members.is_founded() || restore_ == restore_stage::done) problem_.clear();
                pause = 1s;
            }
        } catch (procedures::interrupted const&) { co_return; } catch (std::runtime_error const& e) {
            auto const* const with_code = dynamic_cast<boost::system::system_error const*>(&e);
            problem_ = with_code ? with_code->code().message() : e.what();
            next_try_ =
                parts_.now() + std::exchange(pause, std::min<nanoseconds>(2 * pause, generation_.base() ? 5min : 30s));
        }
        announce();
        nanoseconds const rest = is_stopping_ ? 50ms : 500ms;
        co_await wake_.wait(rest);
    }
}

/// This goes on while work() makes a base.
awaitable<void> node_archive::watch() {
    constexpr nanoseconds usual_lag_max = 3s;
    for (std::string shown;;) {
        co_await tasks_.sleep(1s);
        announce();
        waits_.look(has_base());
        if (parts_.now() >= next_save_) save();
        auto const makes_base = [](auto const& peer) { return peer.second.makes_base; };
        bool const is_needed =
            shipper_.lag() > usual_lag_max || is_making_base_ || std::ranges::any_of(peers_->all(), makes_base);
        if (parts_.uploads()) node_.file.store()->keep_log(is_needed ? UINT64_MAX : parts_.limits().archive_log_bytes);
        auto const now = problem();
        bool const is_serious = !generation_.refusal().empty() || !node_.members.is_founded() || shipper_.lag() > 1min;
        if (std::exchange(shown, now).empty() && now.empty()) continue;
        if (now.empty())
            node_.context.alarm(end_of_alarm(alarm_kind::file, archive_cause));
        else
            node_.context.alarm({about(now), is_serious ? severity::error : severity::warning, archive_cause});
    }
}

// ---- life

void node_archive::begin_work(bytes_view saved) {
    decoder in(saved);
    if (!in.done()) {
        generation_.recall(in.u());
        saved_generation_ = generation_.id();
        weight_since_ = in.u();
        weight_ = in.u();
    }
    shipper_.start(in);
    announce();
    tasks_.spawn(shipper_.run());
    tasks_.spawn(outbox_.run());
    tasks_.spawn(work());
    tasks_.spawn(watch());
    if (!node_.context.settings.archive_read_only()) tasks_.spawn(jobs_.run());
}

/// No generation has the id 0, so save() never writes these numbers.
void node_archive::note_drops_without_it(node_parts node) {
    node.spaces.on_discarded = [&file = node.file](std::string const&, bytes_view) {
        encoder out;
        for (int k = 0; k < 3; ++k) out.u(0);
        if (file.store() && !file.is_doubtful()) file.store()->write(meta_write{meta_archived, out.take(), true});
    };
}

void node_archive::start_without_file() { begin_work({}); }

awaitable<void> node_archive::start(std::string saved) {
    if (node_.file.is_alone()) co_await run(restore_alone());
    begin_work(restore_ == restore_stage::none ? bytes_view(saved) : bytes_view());
}

bool node_archive::may_begin_generation() const {
    auto const* const links = node_.members.links();
    return parts_.uploads() && node_.context.state.is(node_stage::running) && restore_ != restore_stage::partial &&
           !generation_.id() && problem().empty() && !(links && links->roster.founding().is_newcomer());
}

awaitable<void> node_archive::await_generation() {
    for (auto const until = parts_.now() + 5s; may_begin_generation() && parts_.now() < until;) {
        next_try_ = {};
        wake_.set();
        co_await node_.context.tasks.sleep(20ms);
    }
}

awaitable<void> node_archive::await_ended_jobs() {
    if (problem().empty()) co_await jobs_.until_erased(3s);
}

/// A store that is known to fail gets one more chance.
awaitable<void> node_archive::finish() {
    is_stopping_ = true;
    if (!parts_.uploads() || !node_.context.state.has_started() || !node_.members.is_founded() ||
        restore_ == restore_stage::partial)
        co_return;
    auto const ticket = shipper_.ticket();
    auto const patience = problem().empty() ? std::max<nanoseconds>(8s, node_.context.settings.stop_grace()) : 3s;
    auto const is_done = [&] { return shipper_.has_archived(ticket) && (has_base() || !node_.spaces.has_data()); };
    next_try_ = {};
    shipper_.hurry();
    outbox_.hurry();
    wake_.set();
    announce();
    for (auto const until = parts_.now() + patience; !is_done() && parts_.now() < until;)
        co_await node_.context.tasks.sleep(5ms);
    save();
    if (is_done()) co_return;
    node_.context.alarm({"the node stops before its last changes are archived, so keep its disk; " +
                             about(problem().empty() ? "it is too slow; raise DUNLIN_STOP_GRACE" : problem()),
                         severity::error});
}

void node_archive::halt() {
    tasks_.close();
    waits_.fail_all(node_errc::stopped);
}

} // namespace dunlin
