// Get: finds objects by their key, or by the value of a unique field.
#include "../../../net/explain.hpp"
#include "../../space/features/cleanups.hpp"
#include "../../space/features/indexes.hpp"
#include "../joining.hpp"
#include "../rules/steps.hpp"

namespace dunlin::rules {

awaitable<pinned> get(query_scope in, struct_ops const& type, std::string key) {
    pinned object;
    if (service::may_join(in)) co_await service::join(in, type, service::use::fetch);
    if (can_be_key(key)) object = co_await in.place().find(in, type, key);
    if (!object.is_empty()) co_return object;
    co_await require_first_data(space_beside(in));
    throw_not_found(type.name(), key);
}

awaitable<pinned> get(query_scope in, struct_ops const& type, std::string field, std::string value) {
    if (service::may_join(in)) co_await service::join(in, type, service::use::fetch);
    auto const m = std::ranges::find(type.members(), field, &struct_ops::member::name);
    if (m == type.members().end() || !m->rules || !m->rules->is_unique || !m->rules->partners.empty())
        throw_bad_call("the field " + printable(field) + " of " + printable(type.name()) +
                       " is not unique, so several objects may have a value; use a query");
    if (value.empty() && m->type->kind()[1] != 's') // see sought_bytes()
        throw boost::system::system_error(node_errc::not_found,
                                          printable(type.name() + "." + field) + " with a number that it cannot hold");
    bool const is_direct = in.is_direct();
    if (is_direct)
        if (auto object = get_at_once(in.in(), type, m->offset, value);
            !object.is_empty() && in.in().body()->objects().may_go_on())
            co_return object;
    scoped_field const where{in, &type, &*m, true};
    if (auto const name = unique_name_for(*m, value); !hash_of_name(*m, name).empty()) {
        auto const keys = co_await in.place().keys_with(where, name, 2);
        for (auto const& key : keys) { // the object may have changed since its row was read
            auto object = co_await in.place().find(in, type, key);
            if (object.is_empty() || !where.has_value(object_in(object), name)) continue;
            if (is_direct && keys.size() == 1)
                in.in().body()->features().indexes.note_holder(object_in(object), m->offset, value);
            co_return object;
        }
    }
    co_await require_first_data(space_beside(in));
    throw boost::system::system_error(node_errc::not_found,
                                      printable(type.name() + "." + field) + " " + value_text(*m, value));
}

awaitable<pinned> get_only(query_builder of, std::string fields) {
    if (service::may_join(of.scope())) co_await service::join(of);
    of.limit(1);
    of.wish.page.wants_total = false;
    auto const query = of.body();
    auto const page = co_await read_exactly(query);
    auto const type = printable(of.type().name());
    if (page.has_more())
        throw_bad_call("several objects of '" + type + "' have these values of " + fields +
                       "; use a query with first()");
    pinned object;
    if (!page.rows.empty()) object = co_await query.scope().place().find(query.scope(), of.type(), page.rows[0].key);
    if (!object.is_empty() && query.selects(object_in(object))) co_return object; // it may have changed meanwhile
    co_await require_first_data(space_beside(of.scope()));
    throw boost::system::system_error(node_errc::not_found, type + " with these values of " + fields);
}

awaitable<pinned> unless_missing(awaitable<pinned> getting) {
    try {
        co_return co_await std::move(getting);
    } catch (boost::system::system_error const& e) {
        if (e.code() != node_errc::not_found) throw;
    }
    co_return pinned();
}

static awaitable<std::vector<pinned>> join_and_load(query_scope in, struct_ops const& type,
                                                    std::vector<std::string> keys) {
    co_await service::join(in, type, service::use::fetch);
    co_return co_await load(in, type, std::move(keys));
}

awaitable<std::vector<pinned>> load(query_scope in, struct_ops const& type, std::vector<std::string> keys) {
    if (service::may_join(in)) return join_and_load(std::move(in), type, std::move(keys));
    return in.place().load(in, type, std::move(keys));
}

} // namespace dunlin::rules
