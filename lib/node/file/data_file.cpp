#include "data_file.hpp"
#include "../../../net/system/address.hpp"
#include "../../backup/backup_file.hpp"
#include "../../space/core/members/member_names.hpp"
#include "../../store/ring_format.hpp"
#include "../../store/store_aside.hpp"
#include "../context/settings_check.hpp"
#include <filesystem>
#include <fstream>

namespace dunlin {

namespace {
constexpr char order_note[] = "repair", peers_note[] = "peers", copy_note[] = "copied", home_note[] = "home";

/// A note may have any content after a power loss.
std::vector<std::string> addresses_in(std::string const& note) {
    auto all = options().join(note.substr(0, 4096)).join();
    try {
        for (auto const& address : all) (void)parse_address(address);
    } catch (boost::system::system_error const&) { return {}; }
    return all;
}

/// Returns the number for a new run; `run` is the latest number in the file. Runs are closed in the order of their
/// numbers (closing.hpp), so a new run needs the greatest number so far. But a file that is new, or an old copy, lacks
/// the latest numbers. So the result is normally the current time in seconds.
std::uint32_t number_after(std::uint32_t run, std::chrono::milliseconds wall_now) {
    auto seconds = wall_now.count() / 1000;
    // If the clock shows `most` seconds or more, it is ignored, so that greater numbers are left for later runs.
    constexpr std::int64_t most = 0xFFFF'0000;
    return seconds > run && seconds < most ? std::uint32_t(seconds) : run + 1;
}

std::string encoded_number(std::uint64_t number) {
    encoder bytes;
    bytes.u(number);
    return bytes.take();
}

/// False if the data file at `original` has gone, has another identity by now, or is the file `own` itself. One that
/// this user cannot read may still be in use.
bool may_have_identity(std::string const& original, std::string const& own, identity const& keys) {
    std::error_code failed;
    auto const file = identity_file(original);
    if (!std::filesystem::exists(original, failed) || !std::filesystem::exists(file, failed)) return bool(failed);
    if (std::filesystem::equivalent(original, own, failed)) return false;
    std::string text;
    std::ifstream in(file);
    return !in || (in >> text && text == keys.text());
}

std::size_t queue_bytes_of(options const& o) { return std::clamp<std::size_t>(o.memory() / 8, 1u << 20, 64u << 20); }

} // namespace

data_file::data_file(node_context& node)
    : node_(node), path_(is_simulated() ? node.settings.data() : absolute_path(node.settings.data())) {
    if (!node.has_file()) {
        writer_ = {id(), 1, std::uint32_t(node.seams.chance.next())};
        return;
    }
    store_ = std::make_shared<dunlin::store>(node.executor, node.seams.clock, node.make_runner(),
                                             queue_bytes_of(node.settings));
}

void data_file::enter(stage next) {
    bool const is_retry =
        (stage_ == stage::failed && next == stage::open) || (stage_ == stage::reopening && next == stage::failed);
    require(next > stage_ || is_retry, "a data file cannot go from its stage to this one");
    stage_ = next;
}

/// The only founder needs nobody.
bool data_file::is_alone() const {
    auto const& o = node_.settings;
    auto const is_own = [&](auto const& address) { return address == o.listen() || address == o.announce(); };
    if (run_before_ || !former_peers_.empty()) return false;
    return o.join().empty() || (!o.founders().empty() && std::ranges::all_of(o.founders(), is_own));
}

bool data_file::can_save() const {
    constexpr std::chrono::seconds hangs_after{2};
    return !store_ || (!is_doubtful() && store_->state() == store_state::open && store_->stalled_for() < hangs_after);
}

std::string data_file::name() const { return setting_text("data", node_.settings.data()); }

/// Adds the name of the data file to an error. Also adds the reason, if one can be found: SQLite often reports only
/// that something failed.
boost::system::error_code data_file::about(boost::system::error_code ec) const {
    bool in_files = !is_simulated();
    if (in_files && ec == store_errc::not_a_database && is_backup(path_))
        return reworded(ec, name() + " is a backup; make a data file from it with `dunlin restore`");
    bool may_be_seen = in_files && (ec == store_errc::unwritable || ec == store_errc::reopen_needed);
    auto problem = may_be_seen ? path_problem(node_.settings.data(), file_use::write) : std::string();
    return explained(problem.empty() ? ec : make_error_code(store_errc::unwritable), name() + problem);
}

store_options data_file::file_options() const {
    store_options o;
    o.path = path_;
    o.vfs = node_.outside ? node_.outside->vfs : "";
    if (node_.outside) o.thresholds = node_.outside->thresholds;
    o.log_budget_bytes = node_.settings.log_budget();
    o.commit_delay = node_.settings.save_delay();
    // Keep the cache small: it is not counted in options.memory, and the kernel caches the same pages.
    o.cache_bytes = std::min(node_.settings.memory() / 4,
                             std::clamp<std::size_t>(node_.settings.memory() / 16, 16 << 20, 64 << 20));
    // Replace a damaged file with an empty one only if the node expects peers that can refill it.
    o.moves_damaged = !is_alone();
    return o;
}

/// The ring fills before the queue and the log do. So a fast writer waits for the disk, and is not refused.
ring_terms data_file::terms_of_ring(file_content const& found) const {
    constexpr std::size_t bytes_least = 64 << 10;
    auto const& o = node_.settings;
    auto const fitting = std::max(bytes_least, std::min<std::size_t>(queue_bytes_of(o), o.log_budget()) / 4);
    auto const most = (node_.outside ? node_.outside->thresholds : usual_thresholds).ring_bytes;
    return {id(), node_.outside && node_.outside->takes_any_ring, std::min(most, fitting), o.folder(),
            [&found] { return found.run; }};
}

// ---- writing

void data_file::when_written(std::function<void(boost::system::error_code)> then) {
    if (!store_) return then({});
    store_->write(checkpoint_write{0},
                  node_.guarded([then = std::move(then)](write_result const& r) { then(r.error); }));
}

awaitable<boost::system::error_code> data_file::written(std::optional<std::chrono::seconds> patience) {
    auto const limit = node_.make_timer();
    auto const write = [&](auto done) {
        give_up_writing_ = [done] { done(node_errc::timed_out); };
        if (patience) limit->expires_after(*patience, give_up_writing_);
        when_written(done);
    };
    co_return co_await node_.tasks.call<error_code>(write);
}

/// Makes the next run get a number above `run`. The spaces may know different runs, so the number only rises.
void data_file::note_run(std::uint32_t run) {
    if (!store_ || run <= highest_run() || node_.state.is(repair_stage::ordered)) return;
    run_noted_ = run;
    write_run();
}

void data_file::write_run() {
    auto const run = highest_run();
    store_->note_run(run, false);
    store_->write(meta_write{meta_run, encoded_number(run), true}, node_.guarded([this, run](write_result const& r) {
        if (!r.error && store_) store_->note_run(run, true);
    }));
}

void data_file::note_seed(std::string const& seed) {
    used_seeds_.push_back(seed);
    std::string text;
    for (auto const& one : node_.settings.join())
        if (has_used_seed(one)) text += one + " ";
    if (store_) store_->write(meta_write{meta_used_seeds, text, true});
}

/// The mark names this node too, because a backup of the file may be restored as another one.
void data_file::note_heir(node_id const& heir) {
    if (store_) store_->write(meta_write{meta_leaving, hex_of(id()) + hex_of(heir)});
}

void data_file::note_removal(std::vector<std::string> const& peers) {
    constexpr std::size_t peers_max = 8;
    if (!store_) return;
    std::string text;
    for (std::size_t k = 0; k < std::min(peers.size(), peers_max); ++k) text += peers[k] + "\n";
    if (!text.empty() && !write_note(file_options(), peers_note, text))
        node_.alarm({"the addresses of the cluster could not be saved; start this node only with join addresses"});
    store_->write(meta_write{meta_removed, std::string(1, '\1')});
}

/// The roster must be on disk before the note goes.
void data_file::forget_former_peers() {
    if (former_peers_.empty()) return;
    when_written([this](error_code failed) {
        if (!failed && !node_.state.is(node_health::removed) && erase_note(file_options(), peers_note))
            former_peers_.clear();
    });
}

/// The id is queued before any entry of that cluster.
void data_file::join_cluster(std::uint64_t id) {
    cluster_ = id;
    if (id && store_) store_->write(meta_write{meta_cluster, encoded_number(id)});
}

bool data_file::write_order(repair_order const& order) {
    if (write_note(file_options(), order_note, order.write())) return true;
    erase_note(file_options(), order_note);
    return false;
}

bool data_file::erase_order() {
    if (!erase_note(file_options(), order_note)) return false;
    order_.reset();
    return true;
}

// ---- opening

void data_file::check_path() const {
    auto const& given = node_.settings.data();
    if (!store_ || is_simulated()) return;
    if (given.starts_with("file:") && !std::filesystem::exists(given))
        refuse_start(node_errc::bad_option, name() + " is a URI: name the path alone");
    if (is_no_place_for_a_file(given)) throw boost::system::system_error(about(store_errc::unwritable));
    if (!node_.outside && is_mounted_alone(path_))
        refuse_start(node_errc::bad_option,
                     name() +
                         " is mounted without its folder, so its identity and its last saved changes would be lost "
                         "with the container; mount the folder");
}

/// The note keeps the path at which the file has last belonged to a cluster or written an archive. Python checks whole
/// folders instead, because it gives a copy a cluster of its own (python/dunlin/_workers.py).
void data_file::refuse_copy() const {
    auto const& o = node_.settings;
    bool const reaches_others = !node_.is_unlinked() || (!o.archive().empty() && !o.archive_read_only());
    if (!reaches_others || is_simulated() || !o.folder().empty()) return;
    auto const home = note(home_note);
    if (home == path_) return;
    if (!home.empty() && may_have_identity(home, path_, identity_.keys()))
        refuse_start(
            node_errc::bad_option,
            name() + " is a copy of '" + printable(home) +
                "', and would change the real data; to experiment, start it without DUNLIN_LISTEN, DUNLIN_JOIN, "
                "DUNLIN_FOUNDERS and DUNLIN_ARCHIVE; if it replaces the original for good, delete '" +
                printable(path_) + "." + home_note + "'");
    (void)write_note(file_options(), home_note, path_); // a full disk must not prevent the start
}

std::string data_file::note(char const* name) const {
    auto text = read_note(file_options(), name);
    if (!text) throw boost::system::system_error(about(store_errc::unwritable));
    return std::move(*text);
}

awaitable<std::shared_ptr<file_content>> data_file::open() {
    store_->on_state(node_.guarded([this](store_state s, error_code ec) { store_is(s, ec); }));
    refuse_copy();
    order_ = repair_order::read(note(order_note));
    if (!node_.is_unlinked()) former_peers_ = addresses_in(note(peers_note));
    auto found = co_await read();
    for (auto& d : found->damage)
        node_.alarm({"a row of the file " + node_.settings.data() + " is damaged: place " +
                         std::to_string(int(d.where)) + ", number " + std::to_string(d.number) +
                         "; its content will be restored from peers",
                     severity::warning, "a row is damaged"});
    if (store_->lacks_ring())
        node_.alarm(
            {"there is no ring beside " + name() + ", so each change waits for the disk; check its free space"});
    if (order_) take_order(found->run);
    for (auto const& [space, entries] : found->in_ring) // its last run may have ended before any commit
        for (auto const& one : entries)
            if (one.writer.node == id()) found->run = std::max(found->run, one.writer.run);
    enter(stage::open);
    began_empty_ = !found->run;
    if (auto const copied_run = is_simulated() ? std::string() : note(copy_note); !copied_run.empty()) {
        is_copy_ = copied_run == std::to_string(found->run); // with another number, a run has used the file
        if (!is_copy_) erase_note(file_options(), copy_note);
    }
    used_seeds_ = addresses_in(found->used_seeds);
    auto const own = hex_of(id());
    if (node_id n; found->leaving.starts_with(own) && read_hex(found->leaving.substr(own.size()), n)) heir_ = n;
    if (!found->restored_as.empty()) check_restored(found->restored_as);
    if (found->cluster) cluster_ = found->cluster;
    auto run = number_after(std::max(found->run, run_before_), node_.seams.clock.wall_now());
    if (node_.outside && node_.outside->run) run = node_.outside->run;
    writer_ = {id(), run, std::uint32_t(node_.seams.chance.next())};
    if (!is_copy_) write_run();
    trust_.opened(*found, id(), is_simulated() ? std::string() : path_);
    co_return found;
}

awaitable<void> data_file::adopt_copy() {
    write_run();
    auto failed = co_await written(std::chrono::seconds(30));
    if (!failed && !erase_note(file_options(), copy_note)) failed = store_errc::unwritable;
    if (failed) throw boost::system::system_error(about(failed));
}

/// The shards and rights of a restored file belong to the identity that the restore has made. A node without links says
/// nothing, because the tool opens copies of files in that way.
void data_file::check_restored(std::string const& owner) {
    store_->write(meta_write{meta_restored_as, {}});
    if (owner == hex_of(id()) || node_.is_unlinked()) return;
    node_.alarm({alarm_kind::setting,
                 name() + " was restored with another .identity file, so its shards and rights belong to a member that "
                          "never answers; restore the backup again, and move both files together",
                 severity::error});
}

/// Scans the file. If the store moves it aside, this goes on with an empty one.
awaitable<std::shared_ptr<file_content>> data_file::read() {
    for (bool was_damaged = false;;) {
        auto found = std::make_shared<file_content>(true);
        auto o = file_options();
        o.ring = terms_of_ring(*found);
        // A node without links opens each file, because a person may want to read data that no other node has.
        if (!node_.is_unlinked() || !node_.settings.archive().empty())
            o.moves_as = [found = found.get(), order = order_, is_linked = !node_.is_unlinked()]() -> char const* {
                if (found->is_half_restored) return "outdated";
                if (!is_linked) return nullptr;
                if (found->is_removed || found->is_outdated) return found->is_removed ? "removed" : "outdated";
                return order && order->replaces(found->run) ? "before-repair" : nullptr;
            };
        auto [ec, summary] =
            co_await node_.tasks.call<error_and<store_summary>>(&dunlin::store::open, store_.get(), o, found);
        if (!ec && store_->state() == store_state::broken) ec = store_errc::reopen_needed;
        found->checkpoint_row = summary.checkpoint_row;
        if (!ec) co_return found;
        if (!summary.moved_to.empty() && ec == store_errc::reopen_needed)
            was_moved_aside(*found, summary.moved_to);
        else if (!summary.moved_to.empty() && !std::exchange(was_damaged, true))
            node_.alarm({"the file is damaged: it was moved to " + summary.moved_to +
                         ", this node begins empty and its peers refill it"});
        else
            throw boost::system::system_error(about(ec));
    }
}

void data_file::was_moved_aside(file_content const& old, std::string const& to) {
    if (std::error_code ignored; old.is_half_restored) { // the archive has all of it
        for (auto const& path : {to, to + "-wal", to + ring_suffix})
            if (!is_simulated()) std::filesystem::remove(path, ignored);
        return node_.alarm(
            {"the restore of the archive was interrupted, so this node begins empty again", severity::note});
    }
    if (old.is_removed) return identity_.replace(to);
    if (!old.is_outdated) return node_.alarm({"this node is being repaired: its old file was moved to " + to});
    // The node keeps its id, so its next run needs a greater number than the runs that the others have closed.
    run_before_ = old.run;
    node_.alarm({"this node's copy was older than what the other nodes remember: it begins empty, and they refill it; "
                 "its old file was moved to " +
                 to});
}

/// `run` is the run number in the opened file.
void data_file::take_order(std::uint32_t run) {
    if (!node_.is_unlinked()) {
        run_before_ = std::max(run_before_, order_->run);
        return node_.state.enter(repair_stage::refilling);
    }
    // A node without links cannot be refilled. If it has the old file, it may add changes that the source lacks.
    if (!std::exchange(order_, std::nullopt)->replaces(run)) return;
    node_.alarm({"the repair of this node is cancelled, because it was started without links"});
    if (!erase_order()) throw boost::system::system_error(about(store_errc::unwritable));
}

/// For a file that has failed while the spaces were starting. It is opened once more, so that it is moved aside if it
/// is damaged: otherwise every start would fail in the same way. Returns the error for the program.
awaitable<boost::system::error_code> data_file::give_up(error_code why) {
    if (stage_ == stage::lost) co_return about(why); // another file is now at this path
    enter(stage::lost);
    auto const o = file_options();
    auto const opened =
        co_await node_.tasks.call<error_and<store_summary>>(&dunlin::store::open, store_.get(), o, nullptr);
    co_await close(); // so that a new node can open the file
    if (opened.second.moved_to.empty()) co_return about(why);
    auto const text = "pages of " + name() + " are damaged: it was moved to " + opened.second.moved_to +
                      "; start this node again, it begins empty and its peers refill it";
    node_.alarm({text, severity::error});
    co_return reworded(store_errc::damaged_file, text);
}

// ---- failures

void data_file::store_is(store_state s, error_code ec) {
    if (s == store_state::disk_full || s == store_state::broken)
        node_.alarm({"the file: " + about(ec).message(), severity::error, "the file failed"});
    if (s == store_state::open) node_.alarm(end_of_alarm(alarm_kind::file, "the file failed"));
    if (s == store_state::open && ec) { // it was deleted, and the store has written it again
        node_.alarm({"the file: " + about(ec).message()});
        identity_.write_if_gone();
        trust_.reopened();
    }
    if (s == store_state::broken) failed(ec);
    if (s == store_state::disk_full) on_full();
    if (s == store_state::disk_full && node_.state.has_ended() && give_up_writing_) give_up_writing_();
}

/// Plans to open the file again, and waits longer after each failed attempt.
void data_file::failed(error_code ec) {
    if (stage_ == stage::closed) return;
    if (stage_ == stage::open) enter(stage::failed);
    if (ec == store_errc::replaced_file && stage_ < stage::lost) {
        enter(stage::lost);
        node_.state.worsen(node_health::needs_restart);
    }
    on_failed(ec);
    if (node_.state.has_ended() || node_.state.is(node_stage::failed)) return;
    if (!reopen_timer_) reopen_timer_ = node_.make_timer();
    reopen_timer_->expires_after(reopen_delay_, [this] { reopen(); });
    reopen_delay_ = std::min(reopen_delay_ * 2, std::chrono::seconds(60));
}

void data_file::lose(std::string const& why) {
    if (stage_ < stage::lost) enter(stage::lost);
    node_.needs_restart(why);
}

/// This is no procedure, because a stop must not interrupt it.
void data_file::reopen() {
    if ((stage_ != stage::open && stage_ != stage::failed) || store_->state() != store_state::broken) return;
    enter(stage::reopening);
    auto const found = std::make_shared<file_content>(false);
    store_->open(file_options(), found, node_.guarded([this, found](error_code ec, store_summary const& summary) {
        if (!store_) return;
        if (stage_ == stage::reopening) enter(stage::failed);
        reopened(*found, ec, summary);
        if (after_reopening_) after_reopening_();
    }));
}

void data_file::reopened(file_content& found, boost::system::error_code ec, store_summary const& summary) {
    // The store has moved the damaged file aside. All cold objects are lost with it, so this run cannot go on with a
    // new file.
    if (!summary.moved_to.empty()) {
        return lose("pages of the file are damaged: it was moved to " + summary.moved_to +
                    ", nothing more is saved; restart this node, it begins empty and its peers refill it");
    }
    if (!ec && summary.fresh) {
        return lose("the file " + node_.settings.data() +
                    " is gone: nothing more is saved; restart this node, it begins empty and its peers refill it");
    }
    if (ec) {
        node_.alarm({"the file could not be opened again: " + about(ec).message(), severity::error, "the file failed"});
        return failed(ec);
    }
    if (summary.is_short) trust_.spoil();
    if (summary.is_short)
        return lose(
            "the file " + node_.settings.data() +
            " has lost data that was already saved: nothing more is saved; restart this node, and peers refill it");
    // A later run number in the file shows that another process has used it. This node does not know the entries of
    // that process, so it must not write to the file any more.
    if (found.run > highest_run())
        return lose("another process has used the file " + node_.settings.data() +
                    " meanwhile: nothing more is saved; restart this node");
    if (stage_ != stage::failed) return;
    if (found.run < highest_run()) write_run();
    if (cluster_.value_or(0) != found.cluster) join_cluster(cluster_.value_or(0));
    trust_.reopened();
    reopen_delay_ = std::chrono::seconds(1);
    enter(stage::open);
    on_reopened(found, summary);
    node_.alarm({"the file is open again: the missing changes are being written", severity::note});
}

// ---- stopping

/// If the file has failed, the changes since then are only in memory. This makes one attempt to open it again.
awaitable<void> data_file::mend() {
    auto const await_result = [this](auto done) { after_reopening_ = done; };
    reopen();
    if (stage_ == stage::reopening) co_await node_.tasks.call(await_result);
}

/// Like written(), but it waits for a full disk only until the store has tried once more, and at most three seconds.
awaitable<boost::system::error_code> data_file::save() {
    auto const is = store_ && stage_ != stage::closing ? store_->state() : store_state::closed;
    if (is != store_state::open && is != store_state::disk_full) co_return error_code();
    auto const patience = is == store_state::disk_full ? std::optional(std::chrono::seconds(3)) : std::nullopt;
    auto const ec = co_await written(patience);
    co_return ec == node_errc::timed_out ? store_errc::disk_full : ec;
}

awaitable<void> data_file::close() {
    if (!store_ || stage_ == stage::closing) co_return;
    enter(stage::closing);
    auto const is = store_->state();
    if (is != store_state::broken && is != store_state::closed)
        co_await node_.tasks.call(&dunlin::store::stop, store_.get());
}

void data_file::drop() {
    reopen_timer_.reset();
    store_.reset();
}

} // namespace dunlin
