// The checks of a history: after each step, and at the end.
#include "entry_observer.hpp"
#include "history.hpp"
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <dunlin/lib/space/features/ephemeral_exchange.hpp>
#include <dunlin/lib/space/listing.hpp>
#include <iostream>

namespace clusters {

using std::chrono::milliseconds, std::chrono::seconds;

history::history(std::uint64_t s, scenario const* only, std::size_t nodes)
    : seed(s), what(draw_menu(s, only, nodes)), chance(s, "history"),
      c(
          what.nodes, s,
          [this](std::size_t, dunlin::options& o) {
              o.memory(what.memory).log_budget(what.log_budget).save_delay(what.save_delay).push_delay(what.push_delay);
              if (what.by_name) o.join(std::string(everybody) + ":1");
          },
          false) {
    c.compare_objects(what.comparing);
    if (what.closings) c.close_runs(what.closes_runs, what.closes_every);
    c.set_thresholds(what.thresholds);
    c.before_start([this](std::size_t i, dunlin::node& n) {
        auto& space = *n.body()->spaces.at("main");
        entry_notes_[i] = std::make_shared<dunlin::entry_observer>([this, &space](bool remote) {
            if (!remote) read.note_last_entry(space);
        });
        space.features().attach(entry_notes_[i]);
    });
    if (what.guest) c.add([](std::size_t, dunlin::options& o) { o.data(":memory:"); });
    name_all();
    for (std::size_t i = 0; i < c.size(); ++i) c.restart(i);
    for (std::size_t i = 0; i < c.size(); ++i)
        c.disk(i).timing.sync_mean = nanoseconds(std::int64_t(what.sync_ms * 1e6));
}

void history::name_all() {
    std::vector<std::string> all;
    for (std::size_t i = 0; i < what.nodes; ++i) all.push_back(name_of(i));
    c.wire().set_name(everybody, std::move(all));
}

std::string history::run(int steps) {
    try {
        for (std::size_t i = 0; i < c.size(); ++i) live(i);
        for (; steps_done < steps && promised.failure().empty(); ++steps_done) {
            step();
            compare();
        }
        for (auto phase : {&history::heal, &history::check_end, &history::check_told, &history::check_silence,
                           &history::check_copies, &history::check_till, &history::check_newcomers})
            if (promised.failure().empty()) (this->*phase)();
    } catch (boost::system::system_error const& e) {
        // A history may give its nodes so little memory that the open objects fill it. So memory_full is no failure.
        if (e.code() != dunlin::node_errc::memory_full)
            promised.fail(e.what());
        else
            std::cout << "skipped the rest of history " << seed << ": memory_full at step " << steps_done << '\n';
    } catch (std::exception const& e) { promised.fail(e.what()); }
    if (promised.failure().empty()) return {};
    std::string said;
    for (std::size_t i = 0; i < c.size(); ++i) said += told_by(i);
    return "seed " + std::to_string(seed) + ", step " + std::to_string(steps_done) + ": " + promised.failure() + "\n" +
           said;
}

/// The alarms of node i, except link alarms. Each text is listed once, with its count.
std::string history::told_by(std::size_t i) {
    std::map<std::string, int> times;
    for (auto& a : c.alarms(i))
        if (a.find("link ") != 0) ++times[a];
    std::string said;
    for (auto& [text, n] : times) said += name_of(i) + " told, " + std::to_string(n) + " times: " + text + "\n";
    return said;
}

void history::fail(std::string const& what_broke) { promised.fail(what_broke); }
bool history::is_safe(std::size_t i) const { return i < what.nodes && (!what.has_victim() || i != menu::victim); }

/// Begins to read the objects of node i, to compare them with earlier readings.
void history::read_objects(std::size_t i) {
    if (!c.running(i) || c.held(i)) return;
    auto& space = *c.node(i).body()->spaces.at("main");
    space.lister().list(nullptr, -1, 100'000,
                        [this, i, &space](auto ec, auto const& page, std::int64_t last, bool end) {
                            if (ec || (i < lives_.size() && is_shut_out(i))) return;
                            auto who = name_of(i) + " at " + std::to_string(c.time().now() / 1ms) + " ms";
                            auto differs = read.read(who, space, page, end ? std::int64_t(dunlin::hash_max) : last);
                            if (!differs.empty()) fail(differs);
                        });
}

/// Checks that nodes with the same heads have the same digest. A node counts only if its heads did not change while its
/// digest was computed. An outdated copy is skipped, because it may have changes that no other node accepts.
void history::compare() {
    std::map<std::map<std::string, std::uint64_t>, std::vector<std::size_t>> same;
    for (std::size_t i = 0; i < c.size(); ++i) {
        if (!c.running(i)) continue;
        for (auto& [name, space] : c.node(i).body()->spaces.all()) space->check_invariants();
        if (lives_[i].record) promised.look(name_of(i), *lives_[i].record, c.node(i));
        if (says(i, "but differ in")) fail(name_of(i) + " reports a difference");
        if (!is_guest(i)) check_bounds(i);
        if (!c.held(i) && !c.disk(i).dead() && !is_shut_out(i)) same[c.vector(i)].push_back(i);
    }
    read_objects(any());
    for (auto& [vector, nodes] : same) {
        std::string digest;
        for (std::size_t k = 0; nodes.size() > 1 && k < nodes.size(); ++k) {
            auto one = digest_soon(nodes[k]);
            if (one.empty() || c.vector(nodes[k]) != vector) continue;
            if (digest.empty()) digest = one;
            if (digest != one) fail("equal vectors, unequal digests\n" + c.describe() + difference(nodes[0], nodes[k]));
        }
    }
}

/// The digest of node i. Empty if it is not available now, for example because of a failing disk or a damaged row.
std::string history::digest_soon(std::size_t i) {
    auto answer = std::make_shared<std::optional<std::string>>();
    dunlin::digest_objects(c.node(i).body()->spaces.at("main"),
                           [this, answer](boost::system::error_code ec, std::string digest) {
                               if (ec) tolerate(ec);
                               *answer = std::move(digest);
                           });
    c.time().run_until([&] { return answer->has_value(); }, seconds(5));
    return answer->value_or("");
}

/// Objects that two nodes show differently.
std::string history::difference(std::size_t a, std::size_t b) {
    using shown = std::map<std::string, std::string>;
    auto all = [this](std::size_t i) {
        auto found = std::make_shared<shown>();
        auto done = std::make_shared<bool>(false);
        c.node(i).body()->spaces.at("main")->lister().list(
            nullptr, -1, 100'000, [found, done](auto ec, auto const& objects, auto, bool) {
                for (auto& o : objects)
                    if (o->live()) (*found)[o->type()->name + " " + o->key] = dunlin::object_json(*o);
                if (ec) (*found)["error"] = ec.message();
                *done = true;
            });
        c.time().run_until([&] { return *done; }, seconds(5));
        return *found;
    };
    shown ours = all(a), theirs = all(b);
    std::string out;
    for (auto& [name, json] : ours)
        if (auto& other = theirs[name]; other != json) out += name + "\n  " + json + "\n  " + other + "\n";
    for (auto& [name, json] : theirs)
        if (!ours.contains(name)) out += name + "\n  nothing\n  " + json + "\n";
    return out;
}

/// Checks that the memory use of node i stays within its settings, plus a small margin.
void history::check_bounds(std::size_t i) {
    auto over = [&](char const* of, std::size_t is, std::size_t most) {
        if (is > most)
            fail(name_of(i) + " has " + std::to_string(is) + " bytes of " + of + ", at most " + std::to_string(most));
    };
    for (auto& [name, s] : c.node(i).body()->spaces.all()) {
        // The margins are needed because open objects, such as `books`, and unsaved objects cannot leave memory.
        over("objects", s->objects().cache().bytes(), what.memory + (1 << 20));
        over("waiting deltas", s->objects().cold().received.bytes(), what.memory / 4 + (8 << 20));
        over("waiting entries", s->machine().waiting_bytes(), std::size_t(1) << 20);
    }
}

namespace {
/// Builds a second object from the state of `o` and from the ephemeral table, and compares the two. Returns the first
/// difference, or an empty string.
std::string difference_to_what_is_known(dunlin::space_body& space, dunlin::object& o) {
    using namespace dunlin;
    std::unique_ptr<object, void (*)(object*)> made(object::make(o.host(), *o.type(), o.key), object::destroy);
    auto at = [](object& of, struct_ops::member const& m) { return static_cast<char*>(of.value()) + m.offset; };
    for (auto& m : o.made_by()->members()) {
        if (m.type->ephemerals() == ephemerals_in::all) continue;
        slot_set used;
        m.type->each_slot(at(o, m), used);
        std::vector<std::uint32_t> slots;
        boost::unordered_flat_map<std::uint32_t, std::uint32_t> indices;
        used.each([&](std::uint32_t s) {
            indices.emplace(s, std::uint32_t(slots.size()));
            slots.push_back(s);
        });
        encoder bytes;
        state_writer out{bytes, indices};
        m.type->encode(at(o, m), out);
        decoder in(bytes.view());
        state_reader l{in, slots, writers::none, &space.types().registry.kinds()};
        m.type->decode(at(*made, m), l);
    }
    space.features().ephemerals.table().each(o.type()->name, o.key,
                                             [&](ephemeral_table::place const& place, ephemeral_table::value const& v) {
                                                 auto m = o.made_by()->ephemeral_at(place.field);
                                                 decoder path(place.below), below(place.below);
                                                 if (m && v.held && m->type->ephemeral_at(path))
                                                     m->type->show(at(*made, *m), {below, v.bytes, v.stamp, 0});
                                             });
    for (auto& m : o.made_by()->members()) {
        boost::json::value is, should;
        m.type->to_json(at(o, m), is);
        m.type->to_json(at(*made, m), should);
        if (m.type->ephemerals() != ephemerals_in::nothing && is != should)
            return m.name + ": " + serialize(is) + " and not " + serialize(should);
    }
    return {};
}
} // namespace

/// Checks the ephemeral values. All nodes must know the same values, and objects in memory must show exactly these. One
/// more write must then reach all nodes.
void history::check_told() {
    // If nobody wrote during a partition, the objects are equal before the links are back.
    auto are_linked = [this] {
        for (std::size_t i = 0; i < what.nodes; ++i)
            for (std::size_t k = 0; k < i; ++k)
                if (!c.node(i).space("main").body()->gossip().contact().is_linked(c.node(k).id())) return false;
        return true;
    };
    for (int tries = 0; tries < 20 && !are_linked(); ++tries) c.advance(seconds(3));
    bool partly = compare_told();
    check_last_words(partly);
}

/// Puts the ephemeral values of node i into `known`, and checks that its objects in memory show them. True if the node
/// may have dropped some values.
bool history::collect_told(std::size_t i, std::map<std::string, std::string>& known) {
    auto& space = *c.node(i).body()->spaces.at("main");
    space.features().ephemerals.table().each(
        [&](dunlin::ephemeral_table::place const& at, dunlin::ephemeral_table::value const& v) {
            if (v.held)
                known[at.type + " " + at.key + " " + std::to_string(at.field) + " " + at.below] =
                    v.bytes + " of " + std::to_string(v.stamp);
            auto type = space.find_type(at.type);
            auto o = type ? space.find(*type, at.key) : nullptr;
            auto differs = o ? difference_to_what_is_known(space, *o) : std::string();
            if (!differs.empty())
                fail(name_of(i) + " shows of " + at.type + " " + at.key + " something else than it knows, " + differs);
        });
    return space.features().ephemerals.table().bytes() > what.memory / 16;
}

/// Checks that all nodes know the same ephemeral values. True if some node may have dropped values.
bool history::compare_told() {
    std::map<std::string, std::string> first;
    bool partly = collect_told(0, first);
    for (std::size_t i = 1; i < what.nodes; ++i) {
        std::map<std::string, std::string> other;
        partly |= collect_told(i, other);
        std::string differs;
        for (auto& [place, value] : first)
            if (!other.contains(place) || other[place] != value)
                differs += place + ": " + value + " and " + (other.contains(place) ? other[place] : "nothing") + "\n";
        for (auto& [place, value] : other)
            if (!first.contains(place)) differs += place + ": nothing and " + value + "\n";
        if (!differs.empty() && !partly)
            fail("n0 and " + name_of(i) + " show other things that are told and not kept, healed:\n" + differs);
    }
    told_and_not_kept += first.size();
    return partly;
}

/// Checks that an ephemeral write of each node reaches all nodes. If `partly` is true, some node may have dropped
/// values from its full table, so a missing value is accepted.
void history::check_last_words(bool partly) {
    for (std::size_t i = 0; i < what.nodes; ++i) {
        auto last = std::int64_t(2'000'000 + i);
        c.run(i, [last](dunlin::node& n) -> awaitable<void> {
            dunlin::ref<one::last_word> w = co_await n.open<one::last_word>("w");
            w->said = last;
        });
        c.advance(seconds(2));
        for (std::size_t k = 0; k < what.nodes; ++k) {
            auto seen = c.run(k, [](dunlin::node& n) -> awaitable<std::int64_t> {
                dunlin::ref<one::last_word> w = co_await n.open<one::last_word>("w");
                co_return w->said.value();
            });
            // A table that was filled while the node's clock was a day ahead treats new values as the oldest ones. If
            // it is almost full, it drops them. So with `partly`, the value may be missing.
            if (seen != last && !partly) fail(name_of(k) + " does not show the last that " + name_of(i) + " said");
        }
    }
}

void history::heal() {
    writing_ = false;
    c.time().note("world", "heals");
    c.heal();
    name_all();
    c.wire().set_faults(dunlin::sim::faults());
    end_twins();
    bool all_anew = chance.happens(0.3);
    for (std::size_t i = 0; i < hosts(); ++i) {
        c.disk(i).clear_faults();
        c.disk(i).set_room(~std::uint64_t(0));
        c.disk(i).timing = {};
        c.disk(i).set_read_flips(0);
        c.clock(i).thaw();
        c.clock(i).drift(0);
        c.clock(i).skew(nanoseconds(0));
        if (c.running(i) && c.held(i)) c.release(i);
        if (c.running(i) && (all_anew || c.disk(i).dead())) c.disk(i).dead() ? c.crash(i) : c.kill(i);
        start(i);
        if (!c.running(i)) start(i); // the first start may only have moved a damaged file aside
        if (!c.running(i)) fail(name_of(i) + " does not start on a disk that is good");
    }
    auto healed = c.time().now();
    bool one = c.settle(settle_limit / 2);
    // If the nodes have not converged, bit rot may have destroyed data that only the node menu::victim had. No peer can
    // restore that data. So the test moves the victim's file aside, as an operator would.
    if (!one) compare();
    if (!one && what.rot) {
        ++given_up;
        c.kill(menu::victim);
        move_file_aside(menu::victim);
        start(menu::victim);
        c.settle(seconds(10)); // its peers may tell it to restart, if its clock was ahead in an earlier run
    }
    if (!one) tend();
    if (!one && !c.settle(settle_limit / 2))
        fail("no convergence in " + std::to_string(settle_limit.count()) + " s\n" + c.describe());
    healed_in = c.time().now() - healed;
    tend(); // a node can have the state of the others and still be shut out
    if (!c.settle(settle_limit)) fail("no convergence after the restarts that alarms ask for\n" + c.describe());
}

/// Checks that the index on stay::uses has exactly the existing objects, each with its present value.
awaitable<void> history::check_order(dunlin::node& n, std::size_t i) {
    std::map<std::string, dunlin::ref<stay>> all;
    for (dunlin::page_cursor cursor; !cursor.end;) {
        auto page = co_await n.list<stay>(cursor, 100);
        for (auto& key : page.first) all[key] = co_await n.open<stay>(key);
        cursor = page.second;
    }
    auto query = n.all<stay>().order_by(&stay::uses).limit(10'000);
    auto rows = co_await query.read();
    auto now = query.local();
    if (!now) co_return;
    std::size_t there = 0;
    for (auto& [key, one] : all) there += one.exists();
    if (now->total() != there)
        promised.fail(name_of(i) + ": the index has " + std::to_string(now->total()) + " of " + std::to_string(there));
    for (auto& [key, uses] : *now)
        if (!all[key] || !all[key].exists() || all[key]->uses != uses)
            promised.fail(name_of(i) + ": the index shows another " + key);
}

/// Runs `look` at node i, and retries while an object is unknown. A node finds a damaged row only when it reads the
/// row. A peer then sends the object. The same holds for a damaged page, after which the node needs a new file.
void history::run_when_known(std::size_t i, std::function<awaitable<void>(dunlin::node&)> const& look) {
    for (int tries = 1;; ++tries) {
        bool has_damage = false;
        try {
            return c.run(i, look);
        } catch (boost::system::system_error const& e) {
            using enum dunlin::store_errc; // another read may have found the damage first, and closed the file
            has_damage = what.rot && i == menu::victim && (e.code() == damaged_file || e.code() == reopen_needed);
            if ((e.code() != dunlin::node_errc::object_unknown && !has_damage) || tries == 10) throw;
        }
        c.advance(seconds(1));
        if (!has_damage) continue;
        tend();
        if (!c.settle(settle_limit)) return fail("no convergence after a damaged file was replaced\n" + c.describe());
        c.advance(seconds(3));
    }
}

void history::check_end() {
    c.advance(seconds(3)); // so that watches get the last changes
    for (std::size_t i = 0; i < what.nodes; ++i) {
        run_when_known(i, [this, i](dunlin::node& n) -> awaitable<void> {
            dunlin::ref<books> b = co_await n.open<books>("books");
            promised.settled(name_of(i), *b);
            auto& mine = *lives_[i].record;
            promised.observe(mine, *b);
            long sum = 0;
            for (auto [key, count] : b->made) sum += long(count);
            if (mine.watching && mine.told != sum)
                promised.fail(name_of(i) + ": a watch was not told of the last change");
            try {
                co_await check_services(n, i);
                if (build_of(i) == 1) co_await check_order(n, i);
            } catch (boost::system::system_error const& e) {
                if (e.code() != dunlin::node_errc::memory_full) throw; // expected if the node has little memory
            }
        });
    }
    for (auto& [key, run] : promised.runs) lost += run.attempted;
    run_when_known(0, [this](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<books> b = co_await n.open<books>("books");
        for (auto [key, count] : b->made) lost -= long(count);
    });
}

/// Checks that idle nodes that agree send only one message per second on each link.
void history::check_silence() {
    c.advance(seconds(10));
    auto before = c.wire().carried_bytes();
    auto steps = c.time().steps();
    c.advance(seconds(20));
    if (c.time().steps() - steps > 20'000 * hosts())
        fail("silent nodes wake without end: " + std::to_string(c.time().steps() - steps) + " steps");
    idle_bytes_per_s = (c.wire().carried_bytes() - before) / 20;
    auto most = 1000 * hosts() * (hosts() - 1);
    if (idle_bytes_per_s > most)
        fail("silent nodes send " + std::to_string(idle_bytes_per_s) + " bytes a second, at most " +
             std::to_string(most));
}

/// Checks that each member hears every other one: only a direct link reports a copy.
void history::check_copies() {
    bool is_sealed = false;
    auto writes = [this, &is_sealed](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<books> b = co_await n.open<books>("books");
        b->clock += 1;
        auto r = n.seal();
        is_sealed = true;
        co_await r.copies(what.nodes, seconds(30));
    };
    for (std::size_t i = 0; i < what.nodes && promised.failure().empty();) {
        try {
            is_sealed = false;
            c.run(i, writes);
            ++i;
        } catch (boost::system::system_error const& e) {
            if (!is_sealed && e.code() == dunlin::node_errc::memory_full) throw;
            // This write may be the first one to meet a damaged page.
            if (!what.rot || !says(menu::victim, "dunlin.store.damaged_file"))
                return fail(name_of(i) + " does not hear all members: " + e.what());
            tend();
            if (!c.settle(settle_limit)) fail("no convergence after a damaged file was replaced\n" + c.describe());
        }
    }
}

/// Checks that new nodes become equal to the others, and that the files hold all that the nodes have shown.
void history::check_newcomers() {
    auto all_read = [this](char const* when) {
        if (what.rot && !c.settle(settle_limit)) tend(); // a new node makes the others read pages for the first time
        if (!c.settle(settle_limit)) return fail(std::string("no convergence ") + when + "\n" + c.describe());
        for (std::size_t i = 0; i < c.size(); ++i) read_objects(i);
        c.advance(milliseconds(100));
    };
    c.restart(c.add());
    c.restart(c.add([](std::size_t, dunlin::options& o) { o.data(":memory:"); }));
    all_read("with two new nodes");
    std::vector<std::size_t> stopped;
    stopping_ = true;
    for (std::size_t i = 0; i < c.size(); ++i) {
        if (!c.running(i) || (what.rot && i == menu::victim)) continue; // its file may have damage that nobody has read
        chance.happens(0.5) ? c.stop(i) : c.crash(i);
        if (!is_guest(i) && i + 1 < c.size()) stopped.push_back(i);
    }
    for (auto i : stopped) c.restart(i), read_objects(i);
    all_read("after all nodes have restarted");
}

} // namespace clusters
