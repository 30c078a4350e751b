// A view: a copy of all objects of a type that a program keeps up to date with a watch, as docs/guides/objects.md
// describes it.
#pragma once
#include "cluster_fixture.hpp"

namespace views {

using namespace clusters;

struct room {
    dunlin::indexed<dunlin::counter> likes;
    dunlin::latest<std::string> topic;
    dunlin::map<std::string, dunlin::expiry> guests;
    dunlin::presence<std::string> who;
    dunlin::expiry expires;
};
DUNLIN_OBJECT(room, likes, topic, guests, who, expires)
/// Only the object as a whole has a deadline.
struct ticket {
    dunlin::indexed<dunlin::counter> likes;
    dunlin::latest<std::string> topic;
    dunlin::expiry expires;
};
DUNLIN_OBJECT(ticket, likes, topic, expires)
/// Has no deadline.
struct note {
    dunlin::indexed<dunlin::counter> likes;
    dunlin::latest<std::string> topic;
};
DUNLIN_OBJECT(note, likes, topic)

using contents = std::map<std::string, std::string>;

/// What the object shows: its likes, and its JSON.
template <class T> std::string shown(T const& x) {
    return std::to_string(long(x.likes)) + " " + dunlin::json_text(dunlin::struct_of<T>(), &x);
}

/// A plain scan at node i. It reads copies, so it loads no object and no watch can notice it. Empty after an error.
template <class T> std::optional<contents> scan(cluster& c, std::size_t i) {
    auto body = c.node(i).space("main").body();
    contents all;
    bool done = false, failed = false;
    std::function<void(std::int64_t)> page = [&](std::int64_t after) {
        auto& type = body->type_of(dunlin::struct_of<T>());
        body->lister().list(&type, after, 256, [&](auto ec, auto& objects, std::int64_t last, bool end) {
            for (auto& o : objects)
                if (o->shows()) all[o->key] = shown(*static_cast<T const*>(o->value()));
            failed = bool(ec);
            end || ec ? void(done = true) : page(last);
        });
    };
    c.run(i, [&](dunlin::node&) -> awaitable<void> {
        for (page(-1); !done;) co_await c.time().sleep(1ms);
    });
    return failed ? std::nullopt : std::optional(all);
}

/// Removes an object only if the watch says that it was erased, and reads only the objects that the watch names.
template <class T> struct view {
    contents objects;
    int reports = 0, without_key = 0;

    awaitable<void> read(dunlin::node& n, std::string key, contents& to) {
        dunlin::ref<T> x = co_await n.open<T>(key, 0s);
        if (x.exists()) to[key] = shown(*x);
    }
    awaitable<void> list(dunlin::node& n, bool replace) {
        contents found;
        for (dunlin::page_cursor cursor; !cursor.end;) {
            auto page = co_await n.list<T>(cursor, 100);
            for (auto& key : page.first) co_await read(n, key, found);
            cursor = page.second;
        }
        if (!replace) found.merge(objects);
        objects = std::move(found);
    }
    /// Tries again each second, for as long as reading fails.
    awaitable<void> update(cluster& c, dunlin::node& n, std::string key, bool erased) {
        for (bool done = false; !done;) {
            try {
                if (key.empty())
                    co_await list(n, erased);
                else if (erased)
                    objects.erase(key);
                else
                    co_await read(n, key, objects);
                done = true;
            } catch (boost::system::system_error const& e) {
                if (e.code() == dunlin::node_errc::stopped) throw;
            }
            if (!done) co_await c.time().sleep(1s);
        }
    }
    /// Follows node i until it ends. With `listed`, the view begins with these objects instead of reading them.
    void follow(cluster& c, std::size_t i, dunlin::object_watch::when w = dunlin::object_watch::when::applied,
                std::optional<contents> listed = {}) {
        if (listed) objects = *listed;
        c.spawn(i, [this, &c, w, lists = !listed](dunlin::node& n) -> awaitable<void> {
            auto changes = n.watch<T>(w);
            if (lists) co_await update(c, n, "", true);
            for (;;) {
                auto change = co_await changes.next();
                if (!change) break;
                ++reports;
                without_key += change->key().empty();
                co_await update(c, n, change->key(), change->erased());
            }
        });
        c.advance(1ms);
    }
    /// Leaves the objects of node i in its file.
    void follow_cold(cluster& c, std::size_t i) { follow(c, i, dunlin::object_watch::when::applied, scan<T>(c, i)); }
};

template <class T> auto by_likes(dunlin::node& n) { return n.all<T>().order_by(&T::likes).limit(10'000); }
template <class Rows> contents rows_of(Rows const& rows) {
    contents all;
    for (auto& [key, likes] : rows) all[key] = std::to_string(likes);
    return all;
}
template <class T> contents queried(cluster& c, std::size_t i) {
    return c.run(i, [](dunlin::node& n) -> awaitable<contents> {
        auto rows = co_await by_likes<T>(n).read();
        co_return rows_of(rows);
    });
}
/// Keeps `rows` equal to what the watch of a query has returned last.
template <class T> void follow_query(cluster& c, std::size_t i, contents& rows) {
    c.spawn(i, [&c, &rows](dunlin::node& n) -> awaitable<void> {
        auto changes = by_likes<T>(n).watch();
        for (bool failed = false;;) {
            try {
                auto now = co_await changes.next();
                if (!now) break;
                rows = rows_of(*now);
            } catch (boost::system::system_error const&) { failed = true; }
            if (std::exchange(failed, false)) co_await c.time().sleep(1s);
        }
    });
    c.advance(1ms);
}

/// Calls f(ref) at node i for the objects "p<from>" up to, but without, "p<to>", in one turn.
template <class T, class F> void edit(cluster& c, std::size_t i, int from, int to, F f) {
    c.run(i, [=](dunlin::node& n) -> awaitable<void> {
        std::vector<dunlin::ref<T>> all;
        for (int k = from; k < to; ++k) {
            auto one = co_await n.open<T>(key_of(k), 0s);
            all.push_back(one);
        }
        for (auto& one : all) f(one);
        n.seal();
    });
}

} // namespace views
