// Four small services that each node runs in a history, each with an exact promise.
//
//   logins   A login that its run has ended stays ended, and any other stays. Nodes erase its expired nonces meanwhile.
//   till     No more is spent than was deposited. After some closings, one node can spend all that is left.
//   minutes  All nodes edit one text and one list, so that they often insert at one place. Readings compare them.
//   views    A view that is built from a watch of a type, and a query, show what a plain scan shows.
#include "history.hpp"
#include <boost/asio/as_tuple.hpp>
#include <dunlin/lib/space/features/ended_pockets.hpp>

namespace clusters {

using dunlin::ref;
using std::chrono::milliseconds, std::chrono::seconds;

namespace {
template <class T> awaitable<std::set<std::string>> scan_keys(dunlin::node& n) {
    std::set<std::string> keys;
    for (dunlin::page_cursor cursor; !cursor.end;) {
        auto page = co_await n.list<T>(cursor, 20);
        keys.insert(page.first.begin(), page.first.end());
        cursor = page.second;
    }
    co_return keys;
}

std::string first_difference(std::set<std::string> const& scanned, std::set<std::string> const& shown) {
    for (auto& key : scanned)
        if (!shown.contains(key)) return "lacks " + key;
    for (auto& key : shown)
        if (!scanned.contains(key)) return "has " + key + ", which does not exist";
    return {};
}
} // namespace

/// Waits until the change cannot be lost any more by the faults of this history.
awaitable<void> history::confirm(dunlin::receipt r, std::size_t i) {
    if (is_safe(i))
        co_await r.saved();
    else
        co_await r.copies(2, seconds(5));
}

awaitable<void> history::serves(dunlin::node& n, std::size_t i, run_record& mine) {
    for (;;) {
        co_await c.time().sleep(pause_of(3 * what.writes_ms));
        while (!writing_) co_await c.time().sleep(seconds(1));
        try {
            auto which = chance.below(5);
            if (which == 0) co_await log_in_or_out(n, i, mine);
            if (which == 1 && !is_guest(i)) co_await use_till(n, i);
            if (which == 2) co_await use_room(n);
            if (which > 2) co_await edit_minutes(n);
            if (build_of(i) == 1 && chance.happens(0.02)) co_await erase_all_stays(n);
        } catch (boost::system::system_error const& e) { tolerate(e.code()); }
    }
}

awaitable<void> history::log_in_or_out(dunlin::node& n, std::size_t i, run_record& mine) {
    bool ends = mine.logins.size() > chance.below(4);
    auto key = ends ? mine.logins.front() : mine.key + ":" + std::to_string(++serial_);
    ref<login> one = co_await n.open<login>(key);
    auto& was = promised.logins[key];
    if (ends) {
        mine.logins.pop_front();
        was.erasing = true;
        one->expires(0s);
    } else {
        one->user = key;
        one->expires(1000 * 24h);
        one->nonces["n"](milliseconds(chance.below(10'000)));
        mine.logins.push_back(key);
    }
    co_await confirm(n.seal(), i);
    (ends ? was.erased : was.saved) = true;
}

awaitable<void> history::use_till(dunlin::node& n, std::size_t i) {
    ref<coin_box> t = co_await n.open<coin_box>("till");
    auto amount = 1 + std::int64_t(chance.below(30));
    if (t->coins < 0) fail(name_of(i) + " sees a till below zero");
    if (chance.happens(0.6)) {
        t->coins.deposit(amount);
        promised.deposited += amount;
        co_return;
    }
    auto [failed, spent] = co_await t.spend(t->coins, amount, seconds(2), boost::asio::as_tuple(boost::asio::deferred));
    if (failed == dunlin::crdt_errc::too_few_rights) co_return;
    if (failed) throw boost::system::system_error(failed);
    co_await confirm(spent, i);
    if ((promised.spent += amount) > promised.deposited) fail("more was spent than deposited");
}

awaitable<void> history::use_room(dunlin::node& n) {
    auto key = any_of(chance, "r", 12);
    ref<lounge> r = co_await n.open<lounge>(key);
    if (chance.happens(0.6))
        r->who.announce(any_of(chance, "u", 3), "here");
    else if (chance.happens(0.5))
        r->uses += 1;
    else
        r.erase();
}

awaitable<void> history::edit_minutes(dunlin::node& n) {
    ref<meeting_minutes> m = co_await n.open<meeting_minutes>("m");
    auto word = std::string(1, char('a' + chance.below(26)));
    if (m->text.size() > chance.below(6))
        m->text.erase(chance.below(m->text.size()), 1);
    else
        m->text.insert(chance.below(m->text.size() + 1), word);
    if (m->items.size() > chance.below(6))
        change_order(m->items, chance);
    else
        m->items.insert(chance.below(m->items.size() + 1), word);
}

/// A node that is away then misses more erases than a watch has keys.
awaitable<void> history::erase_all_stays(dunlin::node& n) {
    auto keys = co_await scan_keys<stay>(n);
    for (auto& key : keys) {
        ref<stay> one = co_await n.open<stay>(key);
        if (writing_) one.erase();
    }
}

/// Keeps `keys` equal to the keys of the existing objects, as a user's cache would. It opens only what has changed.
template <class T> awaitable<void> history::keeps_view(dunlin::node& n, key_view& keys) {
    auto changes = n.watch<T>();
    for (std::string key;;) { // an empty key means: list all objects
        keys.is_busy = true;
        try {
            if (key.empty()) {
                keys.shown = co_await scan_keys<T>(n);
            } else {
                ref<T> one = co_await n.open<T>(key);
                one.exists() ? void(keys.shown.insert(key)) : void(keys.shown.erase(key));
            }
            keys.is_busy = false;
        } catch (boost::system::system_error const& e) { tolerate(e.code()); }
        if (keys.is_busy) co_await c.time().sleep(milliseconds(500));
        while (!keys.is_busy) {
            auto change = co_await changes.next();
            if (!change) co_return;
            key = change->key();
            keys.is_busy = key.empty() || !change->erased();
            if (!keys.is_busy) keys.shown.erase(key);
        }
    }
}

void history::start_services(std::size_t i, run_record& mine) {
    c.spawn(i, [this, i, &mine](dunlin::node& n) { return unless_dead(i, serves(n, i, mine)); });
    mine.has_views = build_of(i) == 1 && chance.happens(0.7);
    if (!mine.has_views) return;
    c.spawn(i, [this, i, &mine](dunlin::node& n) { return unless_dead(i, keeps_view<stay>(n, mine.stays)); });
    c.spawn(i, [this, i, &mine](dunlin::node& n) { return unless_dead(i, keeps_view<lounge>(n, mine.rooms)); });
}

/// An object can expire between two reads, so only a difference that lasts is a failure.
template <class T> awaitable<void> history::check_view(dunlin::node& n, std::size_t i, key_view const* watched) {
    std::string differs;
    for (int tries = 0; tries < 8; ++tries) {
        auto query = n.all<T>().order_by(&T::uses).limit(10'000);
        auto rows = co_await query.read();
        std::set<std::string> queried;
        for (auto& [key, uses] : rows) queried.insert(key);
        auto scanned = co_await scan_keys<T>(n);
        differs = first_difference(scanned, queried);
        if (!differs.empty())
            differs = "a query " + differs;
        else if (watched && !watched->is_busy && scanned != watched->shown)
            differs = "a view from a watch " + first_difference(scanned, watched->shown);
        if (differs.empty()) co_return;
        co_await c.time().sleep(milliseconds(700));
    }
    fail(name_of(i) + ": " + differs + " (" + dunlin::struct_of<T>().name() + ")");
}

awaitable<void> history::check_services(dunlin::node& n, std::size_t i) {
    auto& mine = *lives_[i].record;
    bool is_watched = mine.has_views && !what.clocks; // no watch reports an object that a corrected clock shows again
    key_view const* stays = is_watched ? &mine.stays : nullptr;
    key_view const* rooms = is_watched ? &mine.rooms : nullptr;
    if (build_of(i) == 1) co_await check_view<stay>(n, i, stays);
    co_await check_view<lounge>(n, i, rooms);
    auto there = co_await scan_keys<login>(n);
    for (auto& [key, was] : promised.logins) {
        if (was.saved && !was.erasing && !there.contains(key)) fail(name_of(i) + " lacks the login " + key);
        // A clock that was ahead has set a deadline that is still to come.
        if (was.erased && !what.clocks && there.contains(key)) fail(name_of(i) + " has the ended login " + key);
    }
}

/// Checks that crashes have stranded no rights for good. After a file was lost or replaced, rights are withheld. And a
/// guest that has died holds closings up for a day.
void history::check_till() {
    if (!what.closings || what.has_victim() || what.clocks || what.guest) return;
    c.advance(4 * what.closes_every + seconds(10));
    // A crash right after a run's first use of a pocket makes the node withhold it. An operator then releases it.
    for (std::size_t i = 0; i < what.nodes; ++i)
        if (c.node(i).body()->spaces.at("main")->features().pockets.withheld().rights)
            c.run(i, [](dunlin::node& n) -> awaitable<void> { co_await n.release_rights(); });
    c.run(0, [this](dunlin::node& n) -> awaitable<void> {
        ref<coin_box> t = co_await n.open<coin_box>("till");
        std::int64_t left = t->coins;
        try {
            if (left) co_await t.spend(t->coins, left, seconds(90));
        } catch (boost::system::system_error const& e) {
            if (e.code() != dunlin::node_errc::timed_out && e.code() != dunlin::crdt_errc::too_few_rights) throw;
        }
        if (t->coins == 0) co_return;
        auto text = std::to_string(t->coins) + " coins cannot be spent, " + std::to_string(t.stranded(t->coins)) +
                    " are stranded";
        for (std::size_t i = 0; i < what.nodes; ++i) text += "\n" + c.node(i).status();
        fail(text);
    });
}

} // namespace clusters
