#include "space_place.hpp"
#include "../../snapshot.hpp"
#include "../../space/features/indexes.hpp"
#include "../rules/places.hpp"
#include "scan.hpp"

namespace dunlin::service::in_space {

namespace {
pinned in_memory(space const& in, object_type& type, std::string_view key) {
    auto* const o = in.body()->find(type, key);
    if (!o) return {};
    in.body()->objects().pin(*o);
    return {in.body(), o};
}

/// Empty if the object does not exist. It may evict others.
pinned snapshot_of(space const& in, object& o) {
    auto& objects = in.body()->objects();
    if (o.kept_snapshot() && o.shows()) {
        if (!o.pins) objects.cache().release(o);
        return {nullptr, objects.snapshot(o)};
    }
    objects.pin(o);
    return snapshot_or_nothing(pinned(in.body(), &o));
}

/// The cold objects are read together, but only a few at a time are pinned.
awaitable<std::vector<pinned>> load_in_space(space in, struct_ops const& type, std::vector<std::string> keys) {
    auto const at_once = std::min<std::size_t>(32, in.body()->context().setup.thresholds.opened_together);
    std::vector<pinned> found(keys.size());
    auto& known = in.body()->type_of(type);
    for (std::size_t next = 0; next < keys.size();) {
        std::vector<std::size_t> places;
        std::vector<std::string> cold;
        for (bool const serves = rules::serves_at_once(in); next < keys.size() && cold.size() < at_once; ++next) {
            if (auto* const o = serves ? in.body()->find(known, keys[next]) : nullptr) {
                found[next] = snapshot_of(in, *o);
            } else if (rules::can_be_key(keys[next])) {
                places.push_back(next);
                cold.push_back(keys[next]);
            }
        }
        if (cold.empty()) break;
        auto const objects = co_await rules::insider::open_all(in, type, std::move(cold));
        for (std::size_t k = 0; k < objects.size(); ++k) found[places[k]] = snapshot_or_nothing(objects[k]);
    }
    for (std::size_t k = 0; k < keys.size(); ++k) // a page may have objects that were stored in a wrong shard
        if (found[k].is_empty()) in.body()->require_key(type, keys[k]);
    co_return found;
}

class space_place final : public storage {
    using text = awaitable<std::string>;

    awaitable<pinned> find(query_scope in, struct_ops const& type, std::string key) override {
        auto object = co_await rules::insider::open(in.in(), type, std::move(key));
        co_return object.exists() ? std::move(object).tied() : pinned();
    }
    awaitable<std::vector<pinned>> load(query_scope in, struct_ops const& type,
                                        std::vector<std::string> keys) override {
        return load_in_space(in.in(), type, std::move(keys));
    }
    awaitable<std::vector<pinned>> open(query_scope const& in, struct_ops const& type,
                                        std::span<index_row const> rows) override {
        auto objects = co_await service::open_rows(in.in(), in.in().body()->type_of(type), rows);
        in.in().body()->turns().try_seal();
        co_return objects;
    }
    awaitable<std::vector<std::string>> keys_with(rules::scoped_field where, std::string value,
                                                  std::size_t limit) override {
        return rules::keys_with(std::move(where), std::move(value), limit);
    }
    awaitable<write_result> write(query_scope in, write_request r) override {
        return in_space::write(in.in(), std::move(r));
    }
    awaitable<write_results> write_some(query_scope in, std::span<write_request> rows) override {
        return in_space::write_some(in.in(), rows);
    }

    std::string name(query_scope const& in) const override { return in.in().name(); }
    std::string space_of(query_scope const& in, std::string_view) const override { return name(in); }
    space beside(query_scope const& in) const override { return in.in(); }
    void declare(query_scope const& in, struct_ops const& type) const override { in.in().body()->type_of(type); }
    std::vector<struct_ops const*> declared(query_scope const& in) const override {
        std::vector<struct_ops const*> all;
        for (auto const& [name, type] : in.in().body()->types().registry)
            if (type->known) all.push_back(type->ops);
        return all;
    }
    text run(query_scope const& in, step const& what, std::string_view, std::string arguments) const override {
        return what.run(in.in(), std::move(arguments));
    }
    awaitable<void> reach(query_scope in, std::vector<std::string> tokens,
                          std::chrono::milliseconds deadline) const override {
        auto const& context = in.in().body()->context();
        auto const end = context.now() + deadline;
        for (auto const& token : tokens) co_await in.in().reach(token, end - context.now(), boost::asio::use_awaitable);
    }

    awaitable<index_page> ask(query_scope in, sharding::index_query r) override { return query(in.in(), std::move(r)); }
    awaitable<key_page> ask(query_scope in, keys_request r) override { return keys(in.in(), std::move(r)); }
    awaitable<std::size_t> ask(query_scope in, count_request r) override { return count(in.in(), std::move(r)); }
    awaitable<std::vector<std::string>> ask(query_scope in, types_request) override { return types(in.in()); }
    text ask(query_scope in, fields_request r) override { return fields(in.in(), std::move(r)); }
    text ask(query_scope in, usage_request r) override { return usage(in.in(), std::move(r)); }
    text ask(query_scope in, object_request r) override { return get(in.in(), std::move(r)); }
    text ask(query_scope in, selected_request r) override { return get_selected(in.in(), std::move(r)); }
    text ask(query_scope in, reached_request r) override { return get_reached(in.in(), std::move(r)); }
    text ask(query_scope in, import_request r) override { return import_rows(in.in(), std::move(r)); }
    text ask(query_scope in, watch_request r) override { return watch(in.in(), std::move(r)); }
} the_space_place;
} // namespace

storage& the_place() { return the_space_place; }

} // namespace dunlin::service::in_space

namespace dunlin::rules {

pinned get_at_once(space const& in, struct_ops const& type, std::string_view key) {
    auto object = serves_at_once(in) ? service::in_space::in_memory(in, in.body()->type_of(type), key) : pinned();
    return !object.is_empty() && object.exists() ? std::move(object).tied() : pinned();
}

std::optional<std::vector<pinned>> load_at_once(space const& in, struct_ops const& type,
                                                std::span<bytes_view const> keys) {
    if (!serves_at_once(in)) return std::nullopt;
    auto& known = in.body()->type_of(type);
    std::vector<pinned> found;
    found.reserve(keys.size());
    for (auto const key : keys) {
        auto* const o = in.body()->find(known, key);
        if (!o) return std::nullopt;
        found.push_back(service::in_space::snapshot_of(in, *o));
    }
    return found;
}

pinned get_at_once(space const& in, struct_ops const& type, std::size_t offset, bytes_view value) {
    auto object = get_at_once(in, type, indexes::last_holder(in.body()->type_of(type), offset, value));
    scoped_field const where{in, &type, &type.at_offset(offset), true};
    return !object.is_empty() && where.has_value(object_in(object), unique_name_for(*where.member, std::string(value)))
               ? std::move(object)
               : pinned();
}

} // namespace dunlin::rules
