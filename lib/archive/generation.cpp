#include "generation.hpp"
#include "../../net/system/address.hpp"
#include "../space/own_objects.hpp"

namespace dunlin::archiving {

struct archive_entry {         // in the roster's space, with the key "archive"
    set<std::uint64_t> claims; // the ids of the generations that the cluster has tried to begin
    flag has_succeeded;
    set<std::uint64_t> places; // the hashes of the addresses at which it has
};
DUNLIN_OBJECT_AS("dunlin.archive", archive_entry, claims, has_succeeded, places)

namespace {
std::string service_text(std::set<std::string> const& service) {
    return service.empty() ? "without DUNLIN_JOIN" : "whose DUNLIN_JOIN has '" + printable(*service.begin()) + "'";
}

std::string advice_to_take(mark const& other) {
    return "set DUNLIN_ARCHIVE_TAKE_OVER=" + std::to_string(other.generation);
}
} // namespace

std::uint64_t hash_of_address(std::string address) { return hash64(address.erase(address.find_last_not_of('/') + 1)); }

std::set<std::string> service_of(std::vector<std::string> const& join) {
    bool const has_name = std::ranges::any_of(join, is_name);
    std::set<std::string> all;
    for (auto const& one : join)
        if (has_name ? is_name(one) : !is_loopback(one)) all.insert(one);
    return all;
}

/// The first node of a cluster with fixed addresses often joins nobody.
bool is_same_service(std::set<std::string> const& a, std::set<std::string> const& b) {
    if (a.empty() || b.empty()) return std::ranges::none_of(a.empty() ? b : a, is_name);
    return std::ranges::any_of(a, [&](auto const& one) { return b.contains(one); });
}

std::uint32_t archive_parts::copies_of(std::string const& space) const {
    auto* const links = node.members.links();
    return std::max(node.spaces.restored_copies(space).value_or(0),
                    links ? links->lines.directory().terms_of(space).asked() : 0);
}

std::map<std::string, std::uint32_t> archive_parts::shard_copies() const {
    std::map<std::string, std::uint32_t> all;
    for (auto const& [name, records] : node.members.catalog().all())
        if (records.common.copies && !records.common.is_dropped) all[name] = records.common.copies;
    return all;
}

std::uint64_t generation::place() const { return hash_of_address(parts_.node.context.settings.archive()); }

mark generation::described(mark m) const {
    auto const& view = parts_.node.members.view();
    m.service = service_of(parts_.node.context.settings.join());
    m.has_several_machines = view.disks_of(view.members) > 1;
    return m;
}

bool generation::is_described_well() const {
    auto const now = described({});
    return !own_ || !parts_.node.members.view().is_known ||
           (now.has_several_machines == own_->has_several_machines && is_same_service(now.service, own_->service));
}

bool generation::is_behind(peer_status const& peer) const {
    return peer.uploads && peer.generation_id &&
           (!own_ || peer.mark > own_->number || peer.base_mark > (base_ ? base_->name.mark : 0));
}

// ---- the roster

awaitable<generation::claims> generation::read_claims() {
    auto const copy = [here = place()](archive_entry const& e) {
        return claims{{e.claims.begin(), e.claims.end()}, e.has_succeeded.value(), e.places.contains(here)};
    };
    auto const read = [&](auto done) { read_all<archive_entry>(parts_.node.spaces.at("dunlin"), copy, done); };
    auto found = co_await parts_.tasks.call<error_and<std::map<std::string, claims>>>(read);
    if (found.first) throw failure("the member list cannot be read: " + found.first.message());
    co_return found.second["archive"];
}

awaitable<bool> generation::has_had_one() {
    auto const own = co_await read_claims();
    co_return own.has_succeeded;
}

awaitable<void> generation::save_claim(std::uint64_t id, bool has_succeeded) {
    auto const roster = parts_.node.spaces.at("dunlin");
    auto const add = [=, here = place()](ref<archive_entry> const& e) {
        e->claims.insert(id);
        if (has_succeeded) e->has_succeeded = true, e->places.insert(here);
        roster->turns().try_seal();
    };
    auto const write = [&](auto done) { change_object<archive_entry>(roster, "archive", add, done); };
    auto failed = co_await parts_.tasks.call<boost::system::error_code>(write);
    if (!failed)
        failed = co_await parts_.tasks.call<boost::system::error_code>(&data_file::when_written, &parts_.node.file);
    if (failed) throw failure("this node cannot save its part in it: " + failed.message());
}

// ---- marks

bool generation::is_asked_to_take(mark const& other) const {
    return parts_.node.context.settings.archive_take_over() == other.generation;
}

bool generation::may_begin(std::optional<mark> const& newest) const {
    auto const& node = parts_.node;
    return node.context.state.is(node_health::sound) && node.members.view().is_known && node.members.is_founded() &&
           (!newest || is_asked_to_take(*newest));
}

/// If the archive was emptied, late segments must not pass for those of the new generation.
awaitable<std::uint64_t> generation::greatest_used_mark() {
    auto greatest = last_mark_;
    for (auto const& peer : parts_.peers.all()) greatest = std::max(greatest, peer.second.mark);
    auto const names = co_await parts_.files.list("log/");
    for (auto const& name : names)
        if (auto const found = segment_name::read(name)) greatest = std::max(greatest, found->mark);
    co_return greatest;
}

awaitable<std::optional<mark>> generation::claim(std::optional<mark> newest) {
    auto number = newest ? newest->number : 0;
    if (!newest) number = co_await greatest_used_mark();
    ++number;
    auto const next = described({number, number, parts_.node.context.seams.chance.next() | 1});
    co_await save_claim(next.id, false);
    bool const is_first = co_await parts_.files.create_mark(next);
    co_return is_first ? std::optional(next) : std::nullopt;
}

/// A damaged base counts as none, so that a new one is made.
awaitable<std::optional<manifest>> generation::read_base(std::uint64_t of_generation) {
    auto const all = co_await parts_.files.manifests();
    if (all.empty() || all.back().generation != of_generation) co_return std::nullopt;
    try {
        co_return co_await parts_.files.read_manifest(all.back());
    } catch (failure const& e) {
        if (e.is != failure::cause::damaged_base) throw;
    }
    co_return std::nullopt;
}

awaitable<void> generation::refresh() {
    auto const reading = ++last_reading_;
    auto newest = co_await parts_.files.newest_mark();
    auto const own = co_await read_claims();
    auto const has_it = [&](auto const& peer) { return peer.second.generation_id == newest->id; };
    bool const is_ours = newest && (own.ids.contains(newest->id) || std::ranges::any_of(parts_.peers.all(), has_it));
    // A new generation there would confirm changes that the mount hides when it is back.
    if (!newest && own.has_used_place && parts_.node.context.settings.archive().starts_with("file:"))
        throw failure("its folder has become empty, so nothing is archived; mount it again. If its files are lost for "
                      "good, name another folder");
    if (!is_ours) {
        if (reading > last_applied_) own_.reset();
        if (!may_begin(newest)) {
            if (!newest || is_asked_to_take(*newest)) throw failure("this node does not know its cluster yet");
            refusal_ = own.has_succeeded ? "another cluster has taken it over, so nothing more is archived; stop one "
                                           "of the two. To take it back, "
                                         : "it belongs to another cluster, " + service_text(newest->service) +
                                               "; name another prefix. To take it over, ";
            refusal_ += advice_to_take(*newest);
            on_change();
            throw failure(refusal_);
        }
        newest = co_await claim(newest);
        if (!newest) throw failure("another node has just begun to use it");
    }
    if (!own.has_used_place && parts_.node.members.is_founded() && !parts_.node.context.state.has_ended())
        co_await save_claim(newest->id, true);
    auto const is_ahead = [this](auto const& peer) { return is_behind(peer.second); };
    bool const may_have_new_base =
        !own_ || !base_ || own_->number != newest->number || std::ranges::any_of(parts_.peers.all(), is_ahead);
    std::optional<manifest> base;
    if (may_have_new_base) base = co_await read_base(newest->generation);
    if (reading < std::exchange(last_applied_, std::max(last_applied_, reading))) co_return;
    if (may_have_new_base) base_ = std::move(base);
    id_ = newest->id;
    last_mark_ = newest->number;
    own_ = std::move(newest);
    refusal_.clear();
    listed_at_ = parts_.now();
    on_change();
}

/// Only a listing shows that somebody has emptied the bucket. And only the content of the mark shows that another
/// cluster has filled it again.
awaitable<bool> generation::is_newest(std::uint64_t number) {
    auto const id = id_;
    std::uint64_t newest = 0;
    if (parts_.now() < listed_at_ + std::chrono::minutes(1)) newest = co_await parts_.files.newest_mark_number();
    if (newest != number) co_await refresh();
    bool const is_same = own_ && own_->number == number && id_ == id;
    co_return is_same;
}

awaitable<std::optional<std::uint64_t>> generation::begin_base() {
    co_await refresh();
    if (!own_) co_return std::nullopt;
    auto next = described(*own_);
    ++next.number;
    bool const is_first = co_await parts_.files.create_mark(next);
    co_await refresh(); // no base before this mark can be completed any more
    bool const is_ours = is_first && own_ && own_->number == next.number;
    co_return is_ours ? std::optional(next.number) : std::nullopt;
}

void generation::take_base(manifest made) {
    if (!own_ || own_->generation != made.name.generation) return;
    last_applied_ = ++last_reading_;
    base_ = std::move(made);
    on_change();
}

awaitable<void> generation::require_manifest(std::optional<mark> newest) {
    auto const manifests = co_await parts_.files.manifests();
    for (auto const* const folder : {"bases/", "log/"}) {
        if (!manifests.empty()) co_return;
        auto const names = co_await parts_.files.list(folder);
        if (std::ranges::none_of(names, [](auto const& one) { return one.find('-') != one.npos; })) continue;
        throw failure("it has data, but no complete base; if it is a copy, copy its folder 'manifests' too. To begin "
                      "without that data, " +
                      (newest ? advice_to_take(*newest) : "delete it"));
    }
}

awaitable<std::optional<bool>> generation::begin_for_founding(bool is_alone) {
    auto const newest = co_await parts_.files.newest_mark();
    auto const own = co_await read_claims();
    bool const is_other = newest && !is_same_service(described({}).service, newest->service);
    if (newest && own.ids.contains(newest->id)) co_return false;
    if (newest && !is_asked_to_take(*newest)) {
        if (is_other)
            throw failure("it belongs to another service, " + service_text(newest->service) +
                          ". For a copy, set DUNLIN_ARCHIVE_READ_ONLY=1. To replace that service, " +
                          advice_to_take(*newest));
        if (is_alone && newest->has_several_machines)
            throw failure(
                "its cluster has several machines, which may still run; name one of them in DUNLIN_JOIN. If all "
                "are gone, " +
                advice_to_take(*newest));
    }
    if (!newest || !is_asked_to_take(*newest)) co_await require_manifest(newest);
    if (!is_alone && parts_.node.members.is_founded()) co_return std::nullopt;
    auto const claimed = co_await claim(newest);
    co_return claimed ? std::optional(is_other) : std::nullopt;
}

} // namespace dunlin::archiving
