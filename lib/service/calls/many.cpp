// Many: creates, changes or erases any number of objects, each by a write request of its own. Several run at a time, so
// that they share decisions and syncs.
#include "../../call/awaited.hpp"
#include "../rules/places.hpp"
#include "joins.hpp"

namespace dunlin::rules {

namespace {
struct many_writes {
    query_scope in;
    std::size_t size;
    std::function<awaitable<bool>(std::size_t)> write; // false: it has changed nothing
    std::size_t next = 0, made = 0;
};

awaitable<void> write_in_turn(std::shared_ptr<many_writes> all) {
    using namespace std::chrono_literals;
    constexpr int pauses_max = 1000;
    while (all->next < all->size) {
        auto const at = all->next++;
        for (int pauses = 0;; ++pauses) {
            try {
                bool const is_made = co_await all->write(at);
                all->made += is_made;
                break;
            } catch (std::exception const& e) {
                auto const* const coded = dynamic_cast<boost::system::system_error const*>(&e);
                if (!coded || coded->code() != node_errc::overloaded || pauses == pauses_max) {
                    all->next = all->size;
                    throw;
                }
            }
            co_await pause(space_beside(all->in), 10ms);
        }
    }
}

awaitable<std::size_t> write_all(many_writes what) {
    auto const all = std::make_shared<many_writes>(std::move(what));
    auto const at_once = std::min<std::size_t>(all->size, all->in.transaction() ? 1 : 64);
    std::vector<awaitable<void>> writers;
    while (writers.size() < at_once) writers.push_back(write_in_turn(all));
    auto const end = [](many_writes* left) { left->next = left->size; }; // the caller may be cancelled
    std::unique_ptr<many_writes, decltype(end)> const running(all.get(), end);
    co_await run_together(all->in.executor(), std::move(writers));
    co_return all->made;
}

awaitable<bool> is_written(awaitable<pinned> writing) {
    auto const object = co_await std::move(writing);
    co_return !object.is_empty();
}

/// not_found may also be about the target of a reference.
awaitable<bool> update_unless_gone(query_scope in, struct_ops const& type, pinned one, filler change) {
    write_options const how{.life = one.life()};
    std::exception_ptr missing;
    try {
        co_return co_await is_written(update(in, type, one.key(), change, how));
    } catch (boost::system::system_error const& e) {
        if (e.code() != node_errc::not_found) throw;
        missing = std::current_exception();
    }
    auto const now = co_await unless_missing(get(in, type, one.key()));
    if (!now.is_empty() && now.life() == one.life()) std::rethrow_exception(missing);
    co_return false;
}
} // namespace

awaitable<std::size_t> create_many(query_scope in, struct_ops const& type, std::size_t count, new_object_source at) {
    auto write = [in, &type, at = std::move(at)](std::size_t k) {
        auto [key, fill] = at(k);
        return is_written(create(in, type, std::move(key), std::move(fill)));
    };
    return write_all({std::move(in), count, std::move(write)});
}

awaitable<std::size_t> change_selected(query_builder of, filler change) {
    selected_objects all(of, change ? "update()" : "erase()");
    for (std::size_t count = 0;;) {
        auto const some = co_await all.next();
        if (some.empty()) co_return count;
        auto const write = [in = of.scope(), &type = of.type(), some, change](std::size_t k) {
            return change ? update_unless_gone(in, type, some[k], change)
                          : erase(in, type, some[k].key(), {.life = some[k].life()});
        };
        many_writes const writes{of.scope(), some.size(), write};
        auto const made = co_await write_all(writes);
        count += made;
    }
}

/// The object of a rival may take a moment to arrive. If none does, another of the unique values was taken.
awaitable<std::pair<pinned, bool>> get_or_create(query_scope in, std::function<awaitable<pinned>()> getting,
                                                 std::function<awaitable<pinned>()> creating) {
    using namespace std::chrono_literals;
    for (auto time = 1ms;; time *= 4) {
        auto found = co_await unless_missing(getting());
        if (!found.is_empty()) co_return std::pair(std::move(found), false);
        try {
            found = co_await creating();
            co_return std::pair(found, !found.is_empty());
        } catch (boost::system::system_error const& e) {
            if (e.code() != node_errc::taken || in.transaction() || time > 100ms) throw;
        }
        co_await pause(space_beside(in), time);
    }
}

} // namespace dunlin::rules
