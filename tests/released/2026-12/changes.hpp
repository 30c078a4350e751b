// Changes of every kind of field, by somebody with a name of his own; `drop` takes away some of what was put, also by
// others.
#pragma once
#include "objects.hpp"

inline std::vector<std::uint8_t> raw(std::string const& text) { return {text.begin(), text.end()}; }
inline constexpr std::chrono::hours long_time(24 * 365 * 200);

inline void put(sums& x, std::string const&, std::int64_t n) {
    x.total += n, ++x.total, x.restarted += 5 * n;
    x.on = true, x.off.enable(), x.open = true, x.closed.enable();
}
inline void drop(sums& x, std::string const&, std::int64_t n) {
    x.total -= 2 * n, --x.total, x.restarted.reset(), x.restarted += 1;
    x.off.disable(), x.closed = false;
}

inline void put(registers& x, std::string const& by, std::int64_t n) {
    x.number = -n * 1'000'000'007, x.small = std::uint16_t(n), x.yes = n % 2 == 0, x.real = double(n) / 8;
    x.text = "of " + by, x.cleared = by, x.bytes = raw(by), x.paint = color::blue;
    x.last = visit{by, point{std::int32_t(n), -0.5}, color::green, raw("\x01\xff"), n};
    x.maybe = by, x.either = n % 2 ? std::variant<std::monostate, std::int64_t, std::string>(n) : by;
    x.release = version(std::uint64_t(n), by), x.sides = by;
    x.highest.raise(n), x.lowest.lower(-double(n)), x.page.join({std::uint32_t(n), std::uint32_t(100 - n)});
}
inline void drop(registers& x, std::string const&, std::int64_t) { x.cleared.reset(); }

inline void put(sets& x, std::string const& by, std::int64_t n) {
    x.names.insert(by), x.names.insert(by + " gone"), x.numbers.insert(n), x.numbers.insert(-n),
        x.codes.insert(std::uint32_t(n) << 20);
    x.reals.insert(double(n) / 4), x.answers.insert(n % 2 == 0), x.paints.insert(color::green), x.raw.insert(raw(by));
    x.places.insert({std::int32_t(n), 1}), x.releases.insert(version(std::uint64_t(n), by)), x.seen.insert(by);
    x.admins.insert(by), x.admins.insert(by + " out"), x.requests.accept("request of " + by);
}
inline void drop(sets& x, std::string const& by, std::int64_t n) {
    x.names.erase(by + " gone"), x.numbers.erase(-n), x.admins.erase(by + " out"), x.admins.erase("nobody");
}

inline void put(maps& x, std::string const& by, std::int64_t n) {
    x.counts["all"] += n, x.counts[by] += n, x.counts[by + " gone"] += n;
    x.by_number[n] = by, x.by_paint[color::red] = true, x.by_bytes[raw(by)] = true;
    x.deep["a"][by]->insert("leaf"), x.deep["b"]["shared"]->insert(by), x.admins["club"]->insert(by);
    x.sides["side"] = n, x.highest["top"]->raise(n), x.pages["page"]->join({std::uint32_t(n), 1});
    x.items[by]->count += n, x.items[by]->note = "by " + by, x.items[by]->marks["new"] = true,
                             x.items[by]->ends(long_time);
    x.items["gone"]->count += n, x.items["gone"]->note = by;
    x.online[by](long_time);
}
inline void drop(maps& x, std::string const& by, std::int64_t) {
    x.counts.erase(by + " gone"), x.deep["a"]->erase(by), x.admins["club"]->erase("nobody");
    x.items.erase("gone"), x.items[by]->marks["new"] = false, x.items[by]->marks["kept"] = true;
}

inline void put(whole& x, std::string const& by, std::int64_t n) {
    x.score += n, x.expires(long_time);
    put(x.sum, by, n), put(x.one, by, n), put(x.many, by, n), put(x.keyed, by, n);
}
inline void drop(whole& x, std::string const& by, std::int64_t n) {
    x.score -= 1;
    drop(x.sum, by, n), drop(x.one, by, n), drop(x.many, by, n), drop(x.keyed, by, n);
}

inline void put(account& x, std::string const& by, std::int64_t n) { x.balance.deposit(100 * n), x.owner = by; }
inline void drop(account& x, std::string const&, std::int64_t n) { x.balance.try_spend(10 * n); }

inline void put(room& x, std::string const& by, std::int64_t n) {
    x.topic = by, x.sessions[by]->user = by, x.sessions[by]->expires(std::chrono::milliseconds(1)),
    x.who.announce(by, "here"), x.who.announce(by + " gone", "here");
    x.cursor = point{std::int32_t(n), 1}, x.cursors[by] = point{std::int32_t(n), 2};
}
inline void drop(room& x, std::string const& by, std::int64_t) { x.who.leave(by + " gone"); }
