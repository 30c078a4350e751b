// Own objects: how dunlin reads and changes the objects of its own types, such as those of the roster.
#pragma once
#include "../call/procedures.hpp"
#include "../ref.hpp"
#include "core/members/member_names.hpp"
#include "space_body.hpp"

namespace dunlin {

/// Passes `done` a map from the key of each live object to copy(its struct). The objects themselves cannot be kept,
/// because they may be evicted after their page. If the space is destroyed first, `done` is not called. A damaged row
/// ends with the error object_unknown, but all others are read.
template <class Struct, class Copy, class Done, class Value = std::invoke_result_t<Copy, Struct const&>>
void read_all(std::shared_ptr<space_body> const& from, Copy copy, Done done, std::int64_t after = -1,
              std::map<std::string, Value> found = {}, boost::system::error_code damage = {}) {
    constexpr std::size_t page_objects = 1024;
    auto add = [weak = std::weak_ptr(from), copy, done = std::move(done), found = std::move(found), after,
                damage](boost::system::error_code ec, auto const& page, std::int64_t last, bool end) mutable {
        for (auto& o : page)
            if (o->live()) found.emplace(o->key, copy(*static_cast<Struct const*>(std::as_const(*o).value())));
        if (ec == node_errc::object_unknown && last > after) damage = std::exchange(ec, {});
        if (ec || end) return done(ec ? ec : damage, std::move(found));
        if (auto space = weak.lock()) read_all<Struct>(space, copy, std::move(done), last, std::move(found), damage);
    };
    from->lister().list(&from->type_of(struct_of<Struct>(), true), after, page_objects, std::move(add));
}

template <class T> struct node_records {
    boost::system::error_code error;
    std::map<node_id, T> all;
};

/// Like read_all(), for objects whose keys are node ids.
template <class Struct, class Copy, class T = std::invoke_result_t<Copy, Struct const&>>
awaitable<node_records<T>> read_by_node(procedures& tasks, std::shared_ptr<space_body> roster, Copy copy) {
    auto const list = [&](auto done) { read_all<Struct>(roster, copy, done); };
    auto found = co_await tasks.call<error_and<std::map<std::string, T>>>(list);
    node_records<T> records{found.first, {}};
    for (auto& [key, one] : found.second)
        if (node_id n; read_hex(key, n)) records.all.emplace(n, std::move(one));
    co_return records;
}

using after_change = std::function<void(boost::system::error_code)>;

/// Opens the object, and calls `how` with a ref to it, if the space takes changes now.
/// `is_favoured` is for small changes that must be possible on a full disk.
template <class Struct, class How> void change_object(std::shared_ptr<space_body> const& in, std::string key, How how,
                                                      after_change then = {}, bool is_favoured = false) {
    in->open(in->type_of(struct_of<Struct>(), true), std::move(key), [=](boost::system::error_code ec, object* o) {
        ref<Struct> const opened(in, o);
        bool const was_favoured = in->turns().favour(is_favoured);
        if (!ec && in->stopped()) ec = node_errc::stopped;
        if (!ec && in->overloaded()) ec = node_errc::overloaded;
        try {
            if (!ec) how(opened);
        } catch (boost::system::system_error const& e) { ec = e.code(); }
        in->turns().favour(was_favoured);
        if (then) then(ec);
    });
}

} // namespace dunlin
