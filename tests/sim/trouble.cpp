// Injects the faults of a history, one step at a time. Each fault leaves a note in the trace.
#include "history.hpp"

namespace clusters {

using std::chrono::hours, std::chrono::milliseconds, std::chrono::seconds;

namespace {
/// True for errors that damage can cause. After a bit flip in the header, the file can look like that of another
/// program or of a later release.
bool is_damage(boost::system::error_code ec) {
    using dunlin::store_errc;
    auto all = {store_errc::damaged_file, store_errc::not_a_database, store_errc::foreign_file, store_errc::newer_file};
    return std::any_of(all.begin(), all.end(), [&](store_errc e) { return ec == dunlin::make_error_code(e); });
}
} // namespace

void history::step() {
    struct {
        int weight;
        void (history::*does)();
    } const menu[] = {
        {what.weight_partition, &history::partition}, {what.weight_faults, &history::wire_faults},
        {what.weight_mass, &history::die_all},        {what.weight_rot, &history::rot},
        {what.weight_copy, &history::copy_trouble},   {what.weight_lull, &history::lull},
    };
    release_due();
    tend();
    int roll = int(chance.below(100));
    for (auto& m : menu)
        if (roll >= 0 && (roll -= m.weight) < 0) (this->*m.does)();
    auto i = any();
    auto takes = [&](int weight) { return roll >= 0 && (roll -= weight) < 0; };
    if (takes(what.weight_heal)) {
        c.time().note("network", "heals");
        c.heal();
    }
    if (takes(what.weight_death)) die(i);
    if (takes(what.weight_restart)) start(i);
    if (takes(what.weight_pause)) pause(i);
    if (takes(what.weight_disk)) disk_trouble(i);
    if (takes(what.weight_clock)) clock_trouble(i);
    if (takes(what.weight_away)) stay_away(i);
    if (roll >= 0) pass(milliseconds(chance.below(1500)));
    pass(milliseconds(chance.below(200)));
}

/// Lets time pass. A join is so short that random faults would miss it, so it may get a fault of its own.
void history::pass(nanoseconds length) {
    std::size_t joining = 0;
    auto somebody_joins = [&] {
        for (joining = 0; joining < what.nodes; ++joining)
            if (c.running(joining) && !c.held(joining) &&
                c.node(joining).space("main").body()->context().state.is_rebuilding())
                return true;
        return false;
    };
    if (!chance.happens(what.hits_joins)) return c.advance(length);
    if (c.time().run_until(somebody_joins, length)) hit_join(joining);
}

/// Slows the join of node i down. Meanwhile the node dies, or one of its links is made anew.
void history::hit_join(std::size_t i) {
    auto usual = std::exchange(c.disk(i).timing.sync, milliseconds(chance.below(1000)));
    note(i, "joins slowly");
    if (what.deaths && chance.happens(0.4)) {
        c.advance(milliseconds(chance.below(1500)));
        die(i);
    } else if (auto peer = any(); what.network && peer != i) {
        note(i, "is cut off from", peer);
        c.wire().reset(name_of(i), name_of(peer));
    }
    c.advance(seconds(2));
    c.disk(i).timing.sync = usual;
    start(i);
}

/// Node i is down while the others write, perhaps more than their logs keep.
void history::stay_away(std::size_t i) {
    die(i);
    c.advance(milliseconds(chance.below(12'000)));
    start(i);
}

/// Lets up to three minutes pass without writes, in which runs are closed and expired objects are erased. Half of the
/// time all nodes run and are linked, because a closing needs them all. Or one node has just written
/// something that the others cannot know.
void history::lull() {
    if (chance.happens(0.5)) {
        c.heal();
        for (std::size_t i = 0; i < hosts(); ++i) start(i);
    }
    auto length = seconds(chance.below(chance.happens(0.3) ? 180 : 40));
    if (what.network && chance.happens(0.25)) {
        c.partition({any()}, {});
        c.advance(seconds(5));
        length = seconds(90 + chance.below(60));
    }
    c.time().note("world", "has no writes for s", std::uint64_t(length.count()));
    writing_ = false;
    c.advance(length);
    writing_ = true;
}

void history::partition() {
    std::vector<std::size_t> side;
    if (chance.happens(0.4)) // isolates one node; otherwise splits into random halves
        side.push_back(any());
    else
        for (std::size_t i = 0; i < c.size(); ++i)
            if (chance.happens(0.5)) side.push_back(i);
    bool one_way = chance.happens(what.one_way), in = chance.happens(0.5);
    c.time().note("network", one_way ? "is cut one way around" : "is cut around", side.empty() ? 0 : side.front(),
                  side.size());
    for (auto a : side)
        for (std::size_t b = 0; b < c.size(); ++b) {
            if (std::find(side.begin(), side.end(), b) != side.end()) continue;
            if (!one_way || in) c.wire().block(name_of(b), name_of(a));
            if (!one_way || !in) c.wire().block(name_of(a), name_of(b));
        }
}

/// Points the shared host name at a random subset of the nodes, as when nodes come and go behind a service name.
void history::name_some() {
    std::vector<std::string> some;
    for (std::size_t i = 0; i < what.nodes; ++i)
        if (chance.happens(0.5)) some.push_back(name_of(i));
    c.time().note("the name", "leads to so many", some.size());
    c.wire().set_name(everybody, std::move(some));
}

void history::wire_faults() {
    if (what.by_name && chance.happens(0.2)) return name_some();
    auto a = any(), b = any();
    switch (chance.below(6)) {
    case 0:
        c.time().note("network", "is good");
        c.wire().set_faults(dunlin::sim::faults());
        break;
    case 1:
        note(a, "has a bad path to", b);
        c.wire().set_faults(name_of(a), name_of(b), dunlin::sim::faults::harsh(chance));
        break;
    case 2:
        note(a, "is cut off from", b);
        c.wire().reset(name_of(a), name_of(b));
        break;
    case 3:
        note(a, "is half open to", b);
        c.wire().half_open(name_of(a), name_of(b));
        break;
    case 4:
        note(a, "is clogged to", b);
        c.wire().clog(name_of(a), name_of(b), milliseconds(chance.below(8000)));
        break;
    default:
        c.time().note("network", "is bad");
        c.wire().set_faults(dunlin::sim::faults::harsh(chance));
    }
}

/// Stops node i while its program writes. All accepted changes must be saved.
void history::stop(std::size_t i) {
    note(i, "is stopped");
    stopping_ = true;
    c.stop(i);
    stopping_ = false;
    auto mine = std::exchange(lives_[i].record, nullptr);
    if (mine && is_safe(i) && !what.disks) mine->confirmed = std::max(mine->confirmed, mine->accepted);
}

/// A change that was sealed outlasts its process, unless the disk has failed to take it.
void history::kill(std::size_t i) {
    c.kill(i);
    if (auto* const mine = lives_[i].record; mine && is_safe(i) && !what.disks)
        mine->confirmed = std::max(mine->confirmed, mine->accepted);
}

void history::die(std::size_t i) {
    if (!c.running(i)) return;
    read_objects(i);
    c.advance(milliseconds(chance.below(3)));
    if (!c.held(i) && !c.disk(i).dead() && chance.happens(what.stops)) return stop(i);
    auto midst = chance.happens(0.3) && !c.held(i);
    if (midst) {
        note(i, "loses power soon");
        c.disk(i).cut_power_after(1 + chance.below(40));
        c.advance(milliseconds(chance.below(400)));
    }
    dunlin::sim::cut_style style;
    style.noise = chance.happens(0.5) ? 0 : chance.between(0.8, 1);
    if (midst || chance.happens(0.6)) {
        note(i, "loses power");
        c.crash(i, style);
    } else {
        note(i, "is killed");
        kill(i);
    }
    lives_[i].record = nullptr;
}

void history::die_all() {
    bool power = chance.happens(0.7);
    for (std::size_t i = 0; i < c.size(); ++i) {
        if (!c.running(i)) continue;
        note(i, power ? "loses power with all" : "is killed with all");
        power ? c.crash(i) : kill(i);
        lives_[i].record = nullptr;
    }
    for (std::size_t i = 0; i < c.size(); ++i) start(i);
}

/// Starts node i. If a failing disk prevents the start, the node stays down.
void history::start(std::size_t i) {
    if (c.running(i) || std::find(twins_.begin(), twins_.end(), i) != twins_.end()) return;
    try {
        note(i, "starts");
        if (c.restart(i, seconds(60))) return live(i);
        c.kill(i);
        if (!what.disks && !what.rot) fail(name_of(i) + " does not start in a minute");
    } catch (boost::system::system_error const& e) {
        c.kill(i);
        bool outdated = what.has_victim() && what.closings && e.code() == dunlin::node_errc::outdated;
        if (!outdated && !is_damage(e.code())) return tolerate(e.code());
        move_file_aside(i);
    }
}

/// Gives node i an empty disk, as an operator would: the error damaged_file says to move the file aside.
void history::move_file_aside(std::size_t i) {
    if (is_safe(i)) return fail(name_of(i) + " has a damaged file");
    note(i, "has its damaged file moved aside");
    c.disk(i).load({});
}

/// Whether node i has raised an alarm that contains `text` since its last start.
bool history::says(std::size_t i, char const* text) {
    auto& alarms = c.alarms(i);
    return std::any_of(alarms.begin() + long(lives_[i].alarms_before), alarms.end(),
                       [&](auto& a) { return a.find(text) != a.npos; });
}

/// Whether node i refuses all work until it is restarted. It may have changes that no other node accepts.
bool history::is_shut_out(std::size_t i) { return says(i, "restart this node") || says(i, "dunlin.node.outdated"); }

/// Does what the alarms ask for, as an operator would.
void history::tend() {
    for (std::size_t i = 0; i < lives_.size(); ++i) {
        if (!c.running(i) || c.held(i)) continue;
        bool damaged = says(i, "dunlin.store.damaged_file");
        if (!damaged && !is_shut_out(i)) continue;
        if (is_safe(i)) return fail(name_of(i) + " has lost what was on its disk");
        c.kill(i);
        lives_[i].record = nullptr;
        lives_[i].alarms_before = c.alarms(i).size();
        if (damaged) move_file_aside(i);
        start(i);
    }
}

void history::pause(std::size_t i) {
    if (!c.running(i) || c.held(i)) return;
    auto length = milliseconds(chance.below(chance.happens(0.2) ? 120'000 : 5'000));
    note(i, "stands still for ms", std::uint64_t(length.count()));
    lives_[i].held_until = c.time().now() + length;
    length.count() % 3 ? c.hold(i) : c.sleep(i); // a process that is stopped, or a machine that is suspended
}

void history::release_due() {
    for (std::size_t i = 0; i < lives_.size(); ++i)
        if (c.running(i) && c.held(i) && lives_[i].held_until <= c.time().now()) c.release(i);
}

void history::disk_trouble(std::size_t i) {
    using namespace dunlin::sim;
    auto& d = c.disk(i);
    auto soon = 1 + chance.below(20);
    auto often = 1 + std::uint64_t(1 / std::max(what.failing, 0.001));
    auto add = [&](disk_fault f, char const* text) {
        if (chance.happens(0.3)) f.again_every(often);
        note(i, text, soon);
        d.add(f);
    };
    switch (chance.below(9)) {
    case 0:
        add(disk_fault(on_sync, soon), "fails to sync, at the n-th");
        break;
    case 1:
        add(disk_fault(on_sync, soon).dropping(), "fails to sync and drops pages, at the n-th");
        break;
    case 2:
        add(disk_fault(on_write, soon), "fails to write, at the n-th");
        break;
    case 3:
        add(disk_fault(on_write, soon).short_by_all_but(chance.below(1000)), "writes short, at the n-th");
        break;
    case 4:
        if (chance.happens(0.5))
            return add(disk_fault(on_write, soon).over_quota(), "has used up its quota, at the n-th write");
        add(disk_fault(on_write, soon).no_room(), "says full, at the n-th write");
        break;
    case 5:
        add(disk_fault(on_truncate | on_read, soon), "fails to read or truncate, at the n-th");
        break;
    case 6:
        note(i, "has no room");
        d.set_room(d.used_bytes() + chance.below(20'000));
        break;
    case 7: {
        auto mean = nanoseconds(std::int64_t(std::min(1e9, chance.exponential(what.sync_ms * 1e7))));
        note(i, "syncs slowly, in us", std::uint64_t(mean.count() / 1000));
        d.timing.sync_mean = mean;
        break;
    }
    default:
        note(i, "has a good disk");
        d.clear_faults();
        d.set_room(~std::uint64_t(0));
    }
}

/// Flips a bit in the checksum behind each copy of a key. Then the victim is away, so that it may need a state.
void history::rot_row() {
    auto& d = c.disk(menu::victim);
    auto const file = d.contents().files["node.db"];
    auto const key = "p" + std::to_string(chance.below(what.keys));
    note(menu::victim, "has bits flipped in a row");
    for (auto at = file.find(key); at < file.size() && at + 12 < file.size(); at = file.find(key, at + 1))
        d.flip_at_rest("node.db", (at + 12) * 8);
    stay_away(menu::victim);
}

void history::rot() {
    if (what.rots_rows) return rot_row();
    auto& d = c.disk(menu::victim);
    if (chance.happens(0.4)) {
        note(menu::victim, "reads a flipped bit");
        return d.flip_read(1 + chance.below(50));
    }
    auto files = d.contents().files;
    for (char const* name : {"node.db", "node.db-wal", "node.db.ring"}) {
        auto it = files.find(name);
        if (it == files.end() || it->second.empty() || chance.happens(0.4)) continue;
        auto bit = chance.below(it->second.size() * 8);
        note(menu::victim, name[7] ? "has a bit flipped in its log" : "has a bit flipped in its file", bit);
        d.flip_at_rest(name, bit);
    }
}

void history::clock_trouble(std::size_t i) {
    auto& k = c.clock(i);
    auto day = std::chrono::duration_cast<nanoseconds>(hours(24));
    switch (chance.below(5)) {
    case 0:
        note(i, "has its clock moved");
        k.jump(nanoseconds(std::int64_t(chance.between(-1, 1) * double(day.count()))));
        break;
    case 1:
        note(i, "has its clock put a day wrong");
        k.skew(chance.happens(0.5) ? day : -day);
        break;
    case 2:
        note(i, "has its clock stopped");
        k.freeze();
        break;
    case 3:
        note(i, "has its clock go wrongly");
        k.drift(std::int64_t(chance.below(2'000'000)) - 500'000);
        break;
    default:
        note(i, "has its clock put right");
        k.thaw();
        k.drift(0);
        k.skew(nanoseconds(0));
    }
}

/// Copies the victim's file, restores an earlier copy, or starts a second process from a copy.
void history::copy_trouble() {
    auto v = menu::victim;
    if (!copy_ || chance.happens(0.3)) {
        note(v, "has its file copied");
        copy_ = c.disk(v).contents();
    } else if (chance.happens(0.5)) {
        if (c.running(v)) {
            c.kill(v);
            lives_[v].record = nullptr;
        }
        bool is_lost = chance.happens(0.2);
        note(v, is_lost ? "loses its file" : "has its old file put back");
        c.disk(v).load(is_lost ? dunlin::sim::image() : *copy_);
        start(v);
    } else if (twins_.empty()) {
        auto t = c.twin(v, chance.happens(0.5) ? *copy_ : c.disk(v).contents());
        note(t, "starts from a copy of the file of", v);
        try {
            if (c.restart(t, seconds(60))) live(t);
        } catch (boost::system::system_error const& e) {
            tolerate(e.code());
            c.kill(t);
        }
        twins_.push_back(t);
    } else
        end_twins();
}

void history::end_twins() {
    for (auto t : twins_)
        if (c.running(t)) {
            note(t, "ends");
            c.kill(t);
            lives_[t].record = nullptr;
        }
}

} // namespace clusters
