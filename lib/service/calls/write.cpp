// Write: create(), update(), erase(), and the same for many objects. Each is a write request, which goes to the place
// of its scope.
#include "../../../net/explain.hpp"
#include "../../call/awaited.hpp"
#include "../joining.hpp"
#include "../rules/key_sequence.hpp"
#include "checked_update.hpp"
#include "joins.hpp"

namespace dunlin::service {

namespace {
using namespace std::chrono_literals;
constexpr std::size_t batch_max = 256;

bool has_code(std::exception_ptr const& failure, node_errc code) {
    try {
        if (failure) std::rethrow_exception(failure);
    } catch (boost::system::system_error const& e) { return e.code() == code; } catch (...) {
    }
    return false;
}

bool is_declined(std::exception_ptr const& failure) {
    try {
        if (failure) std::rethrow_exception(failure);
    } catch (rules::declined const&) { return true; } catch (...) {
    }
    return false;
}

bool needs_number(write_request const& r) {
    return r.action == write_action::create && r.key.empty() && r.declared && rules::has_key_sequence(*r.declared);
}

awaitable<void> give_numbers(query_scope in, std::span<write_request> rows) {
    auto const count = std::size_t(std::ranges::count_if(rows, needs_number));
    if (!count) co_return;
    std::uint64_t chosen = 0;
    for (auto const& r : rows)
        if (!r.has_new_key) chosen = std::max(chosen, rules::number_in_key(r.key));
    if (chosen) co_await rules::raise_key_sequence(in, rows.front().declared->name(), chosen);
    auto number = co_await rules::take_keys(in, *rows.front().declared, count);
    for (auto& r : rows)
        if (needs_number(r)) r.key = std::to_string(number++), r.has_new_key = true;
}

awaitable<write_result> write_with_number(query_scope in, write_request r) {
    co_await give_numbers(in, std::span(&r, 1));
    co_return co_await write(in, std::move(r));
}

/// A batch ends before the second request for an object.
awaitable<write_results> write_batch(query_scope in, std::span<write_request> rows) {
    std::set<std::string_view> keys;
    auto const repeats = [&](write_request const& r) { return !r.key.empty() && !keys.insert(r.key).second; };
    try {
        co_await give_numbers(in, rows);
        rows = {rows.begin(), std::ranges::find_if(rows, repeats)};
        auto writing = in.needs_transaction(*rows.front().declared) ? write_by_transaction(in, rows)
                                                                    : in.place().write_some(in, rows);
        co_return co_await std::move(writing);
    } catch (...) { co_return write_results(1, write_result{.failure = failure_unless_cancelled()}); }
}

/// Repeats a request that was refused as overloaded, and clears a failure that does not end a list.
awaitable<void> settle_failure(query_scope in, write_request const& r, write_result& done) {
    constexpr int pauses_max = 1000; // a holder does not say when it has room again
    for (int pauses = 0; has_code(done.failure, node_errc::overloaded) && pauses < pauses_max; ++pauses) {
        co_await rules::pause(rules::space_beside(in), 10ms);
        done = co_await with_failure(write(in, r));
    }
    bool is_left_out = is_declined(done.failure);
    if (r.action == write_action::update && has_code(done.failure, node_errc::not_found)) { // or its parent is missing
        auto const now = co_await rules::unless_missing(rules::get(in, *r.declared, r.key));
        is_left_out = now.is_empty() || (r.condition.life && now.life() != r.condition.life);
    }
    if (r.shares_life() && has_code(done.failure, node_errc::taken)) { // or one of its unique values is taken
        auto const now = co_await rules::unless_missing(rules::get(in, *r.declared, r.key));
        is_left_out = !now.is_empty();
    }
    if (is_left_out) done = {verdict::no_match};
}

/// Adds the row to the text of an error of dunlin.
[[noreturn]] void throw_at(std::exception_ptr const& failure, std::string const& row) {
    try {
        std::rethrow_exception(failure);
    } catch (boost::system::system_error const& e) {
        auto const subject = subject_of(e);
        throw boost::system::system_error(code_of(e), subject.empty() ? row : row + ", " + subject);
    }
}
} // namespace

awaitable<write_result> write(query_scope const& in, write_request r) {
    if (needs_number(r)) return write_with_number(in, std::move(r));
    if (r.declared && in.needs_transaction(*r.declared)) return write_by_transaction(in, std::move(r));
    return in.place().write(in, std::move(r));
}

/// A batch is at most twice as long as the last one has turned out, so that little work is done in vain.
awaitable<write_results> write_many(query_scope in, std::vector<write_request> rows) {
    write_results all;
    for (auto size = batch_max; all.size() < rows.size();) {
        auto some =
            co_await write_batch(in, std::span(rows).subspan(all.size(), std::min(size, rows.size() - all.size())));
        size = std::min(batch_max, 2 * some.size());
        for (auto& done : some) {
            if (done.failure) co_await settle_failure(in, rows[all.size()], done);
            if (all.emplace_back(std::move(done)).failure) co_return all;
        }
        co_await boost::asio::post(in.executor(), boost::asio::use_awaitable); // the node's other work must go on
    }
    co_return all;
}

awaitable<std::size_t> write_selected(query_builder of, write_request model) {
    bool const erases = model.action == write_action::erase;
    selected_objects all(of, erases ? "erase()" : "update()");
    for (std::size_t count = 0;;) {
        auto const some = co_await all.next();
        if (some.empty()) co_return count;
        model.is_selected = all.test();
        std::vector<write_request> rows(some.size(), model);
        for (std::size_t k = 0; k < some.size(); ++k) {
            rows[k].key = some[k].key();
            rows[k].condition.life = some[k].life();
        }
        auto const results = co_await write_many(of.scope(), std::move(rows));
        if (results.back().failure)
            throw_at(results.back().failure, "key '" + printable(some[results.size() - 1].key()) + "'");
        for (auto const& done : results) count += erases ? done.existed : done.is == verdict::made;
    }
}

void share_life(write_request& r) {
    if (!r.key.empty()) r.condition.if_none_match.emplace(1, "*");
}

/// The object of a rival may take a moment to arrive. If none does, another of the unique values was taken.
awaitable<write_result> write_unless_found(query_scope in, write_request r, rules::getter getting) {
    share_life(r);
    for (auto time = 1ms;; time *= 4) {
        auto found = co_await rules::unless_missing(getting());
        if (!found.is_empty()) co_return write_result{.is = verdict::has_match, .object = std::move(found)};
        try {
            auto done = co_await write(in, r);
            if (done.is != verdict::has_match) co_return done;
            throw boost::system::system_error(node_errc::taken, printable(r.type) + " '" + printable(r.key) + "'");
        } catch (boost::system::system_error const& e) {
            if (e.code() != node_errc::taken || in.transaction() || time > 100ms) throw;
        }
        co_await rules::pause(rules::space_beside(in), time);
    }
}

} // namespace dunlin::service

namespace dunlin::rules {

using service::write_action, service::write_request;

namespace {
write_request request_for(struct_ops const& type, std::string key, write_action action, filler function,
                          write_options how) {
    write_request r{type.name(), std::move(key), action};
    if (function) r.change = std::move(function);
    r.condition.life = how.life;
    r.declared = &type;
    r.is_of_program = how.is_of_program;
    return r;
}

} // namespace

filler filler_of(void* f, void (*destroy)(void*), bool (*call)(void* f, pinned const& object)) {
    return [kept = std::shared_ptr<void>(f, destroy), call](pinned const& object) {
        if (!call(kept.get(), object)) throw declined();
    };
}

awaitable<pinned> create(query_scope in, struct_ops const& type, std::string key, filler fill, write_options how) {
    if (service::may_join(in)) co_await service::join(in, type, service::use::write);
    try {
        auto done = co_await service::write(in, request_for(type, key, write_action::create, std::move(fill), how));
        co_return std::move(done.object);
    } catch (declined const&) { co_return pinned(); }
}

awaitable<pinned> update(query_scope in, struct_ops const& type, std::string key, filler change, write_options how) {
    if (service::may_join(in)) co_await service::join(in, type, service::use::write);
    auto r = request_for(type, std::move(key), write_action::update, std::move(change), how);
    try {
        auto done = co_await service::write(in, std::move(r));
        co_return std::move(done.object);
    } catch (declined const&) { co_return pinned(); }
}

/// A transaction gives no receipt, so the space makes one.
awaitable<receipt> update_for_receipt(space in, struct_ops const& type, std::string key, filler change,
                                      write_options how) {
    auto r = request_for(type, std::move(key), write_action::update, std::move(change), how);
    auto scope = in.scope().of_program();
    if (service::may_join(scope)) co_await service::join(scope, type, service::use::write);
    try {
        auto const done = co_await service::write(scope, std::move(r));
        co_return done.made ? done.made : in.seal();
    } catch (declined const&) { co_return receipt::undone(in.body()); }
}

awaitable<bool> erase(query_scope in, struct_ops const& type, std::string key, write_options how) {
    if (service::may_join(in)) co_await service::join(in, type, service::use::write);
    auto r = request_for(type, std::move(key), write_action::erase, nullptr, how);
    auto const done = co_await service::write(in, std::move(r));
    co_return done.existed;
}

awaitable<std::pair<pinned, bool>> get_or_create(query_scope in, struct_ops const& type, getter getting,
                                                 std::string key, filler fill) {
    if (service::may_join(in)) co_await service::join(in, type, service::use::write);
    auto r = request_for(type, key, write_action::create, std::move(fill), {});
    try {
        auto done = co_await service::write_unless_found(in, std::move(r), std::move(getting));
        bool const is_new = done.is == service::verdict::made;
        co_return std::pair(std::move(done.object), is_new);
    } catch (declined const&) { co_return std::pair(pinned(), false); }
}

awaitable<std::size_t> create_many(query_scope in, struct_ops const& type, std::size_t count, new_object_source at,
                                   bool only_missing) {
    if (service::may_join(in)) co_await service::join(in, type, service::use::write);
    std::size_t made = 0;
    for (std::size_t first = 0; first < count; first += service::batch_max) {
        std::vector<write_request> rows;
        std::exception_ptr failure;
        try {
            while (rows.size() < std::min(service::batch_max, count - first)) {
                auto [key, fill] = at(first + rows.size());
                rows.push_back(request_for(type, std::move(key), write_action::create, std::move(fill), {}));
                if (only_missing) service::share_life(rows.back());
            }
        } catch (...) { failure = std::current_exception(); }
        auto results = co_await service::write_many(in, std::move(rows));
        if (failure) results.push_back({.failure = failure});
        for (auto row = first; auto const& done : results) {
            if (done.failure) service::throw_at(done.failure, "row " + std::to_string(row));
            made += done.is == service::verdict::made;
            ++row;
        }
    }
    co_return made;
}

awaitable<std::size_t> change_selected(query_builder of, filler change) {
    if (service::may_join(of.scope())) co_await service::join(of, service::use::write);
    auto const action = change ? write_action::update : write_action::erase;
    auto model = request_for(of.type(), {}, action, std::move(change), {});
    service::refuse_checked_update(of, model);
    auto const count = co_await service::write_selected_at_once(of, model);
    if (count) co_return *count;
    co_return co_await service::write_selected(of, model);
}

} // namespace dunlin::rules
