// Write: create(), update() and erase(). Each is a write request, which goes to the place of its scope.
#include "../rules/places.hpp"
#include "../write_request.hpp"

namespace dunlin::service {

awaitable<write_result> write(query_scope const& in, write_request r) {
    if (r.declared && in.needs_transaction(*r.declared)) return write_by_transaction(in, std::move(r));
    return in.place().write(in, std::move(r));
}

} // namespace dunlin::service

namespace dunlin::rules {

namespace {
awaitable<service::write_result> write_declared(query_scope const& in, struct_ops const& type, std::string key,
                                                service::write_action action, filler function, write_options how) {
    service::write_request r{type.name(), std::move(key), action};
    r.function = std::move(function);
    r.condition.life = how.life;
    r.declared = &type;
    r.is_of_program = how.is_of_program;
    return service::write(in, std::move(r));
}
} // namespace

awaitable<pinned> create(query_scope in, struct_ops const& type, std::string key, filler fill, write_options how) {
    try {
        auto done = co_await write_declared(in, type, key, service::write_action::create, std::move(fill), how);
        if (how.is_of_program && !key.empty() && !done.object.is_frozen())
            warn_of_first_counts(*in.in().body(), object_in(done.object));
        co_return std::move(done.object);
    } catch (declined const&) { co_return pinned(); }
}

awaitable<pinned> update(query_scope in, struct_ops const& type, std::string key, filler change, write_options how) {
    try {
        auto done =
            co_await write_declared(in, type, std::move(key), service::write_action::update, std::move(change), how);
        co_return std::move(done.object);
    } catch (declined const&) { co_return pinned(); }
}

awaitable<receipt> update_for_receipt(space in, struct_ops const& type, std::string key, filler change,
                                      write_options how) {
    query_scope const scope(in);
    try {
        auto const done =
            co_await write_declared(scope, type, std::move(key), service::write_action::update, std::move(change), how);
        co_return type.is_transactional() ? in.seal() : done.made;
    } catch (declined const&) { co_return receipt::undone(in.body()); }
}

awaitable<bool> erase(query_scope in, struct_ops const& type, std::string key, write_options how) {
    auto const done = co_await write_declared(in, type, std::move(key), service::write_action::erase, nullptr, how);
    co_return done.existed;
}

awaitable<pinned> unless_missing(awaitable<pinned> getting) {
    try {
        co_return co_await std::move(getting);
    } catch (boost::system::system_error const& e) {
        if (e.code() != node_errc::not_found) throw;
    }
    co_return pinned();
}

} // namespace dunlin::rules
