#include "any_objects.hpp"
#include "../net/explain.hpp"
#include "call/awaited.hpp"
#include "node/node_body.hpp"
#include "service/in_space/space_place.hpp"
#include "service/spawned_call.hpp"
#include "space/features/indexes.hpp"
#include "space/listing.hpp"
#include <set>

namespace dunlin {

// ---- any_ref

any_ref::any_ref(std::shared_ptr<space_body> space, object& o)
    : space_(std::move(space)), type_(o.type()), key_(o.key) {}
any_ref::any_ref(any_ref const& other) : space_(other.space_), type_(other.type_), key_(other.key_) {
    if (type_) space_->objects().pin(get());
}
any_ref::any_ref(any_ref&& other) noexcept
    : space_(std::move(other.space_)), type_(std::exchange(other.type_, nullptr)), key_(std::move(other.key_)) {}
any_ref& any_ref::operator=(any_ref other) noexcept {
    std::swap(space_, other.space_);
    std::swap(type_, other.type_);
    std::swap(key_, other.key_);
    return *this;
}
any_ref::~any_ref() {
    if (type_) space_->unpin(get());
}

/// An any_ref keeps no pointer to its object, because the space replaces the object when the program first uses a
/// struct for its type. So each call looks the object up.
object& any_ref::get() const {
    auto& type = *not_empty(type_, "any_ref");
    auto o = space_->find(type, key_);
    require(o, "an object left the memory although a ref held it");
    return *o;
}

void any_ref::check_writable() const {
    for (auto& name : {not_empty(space_, "any_ref")->name(), type()})
        if (name.starts_with("dunlin")) throw boost::system::system_error(node_errc::read_only, "'" + name + "'");
}

std::string const& any_ref::type() const { return not_empty(type_, "any_ref")->name; }
bool any_ref::exists() const { return get().shows(); }
std::string any_ref::json() const { return object_json(get()); }

receipt any_ref::apply(std::span<operation const> all) const {
    return space(not_empty(space_, "any_ref"), {}).atomic([&] {
        for (auto& one : all) change(one);
    });
}

void any_ref::change(operation const& one) const {
    check_writable();
    auto& o = get();
    o.prepare();
    if (o.has_lives() && !o.shows()) throw_not_found(type(), key_);
    // The change may use a field that the program does not declare. If the space has learned of fields since it has
    // described the type in the schema, it must do so again when the turn is sealed.
    auto& registry = space_->types().registry;
    if (type_->described_at != registry.lines_added()) type_->described = false;
    dunlin::apply(o.fields(), o.value(), one, &registry.kinds());
}

void any_ref::erase() const {
    check_writable();
    space_->turns().erase(get());
}

// ---- any_watch

struct any_watch::state {
    any_ref of;
    object_watch changes;

    state(any_ref const& r, object_watch::when w) : of(r), changes(r.space_, &of.get(), r.type_, w) {}
};

any_watch::any_watch(any_ref const& of, object_watch::when w) : state_(std::make_unique<state>(of, w)) {}
any_watch::any_watch(any_watch&&) noexcept = default;
any_watch& any_watch::operator=(any_watch&&) noexcept = default;
any_watch::~any_watch() = default;

call_start<std::optional<std::string>> any_watch::waiting() const {
    return [s = not_empty(state_, "watch").get(), to = state_->of.space_->executor()](auto who) {
        auto handler = handler_of(std::move(who), to);
        auto slot = boost::asio::get_associated_cancellation_slot(handler);
        auto changed = [of = s->of, h = std::move(handler)](boost::system::error_code ec,
                                                            std::optional<change_record> change) mutable {
            std::optional<std::string> now;
            if (change) now = service::in_space::json_of(of);
            std::move(h)(ec, std::move(now));
        };
        s->changes.next(boost::asio::bind_cancellation_slot(slot, std::move(changed)));
    };
}

// ---- any_type_watch

any_type_watch::any_type_watch(std::shared_ptr<space_body> space, object_type& type, object_watch::when w)
    : space_(std::move(space)), changes_(std::make_unique<object_watch>(space_, nullptr, &type, w)) {}

call_start<std::optional<changed_object>> any_type_watch::waiting() const {
    return [of = not_empty(changes_, "watch").get(), to = space_->executor()](auto who) {
        auto handler = handler_of(std::move(who), to);
        auto slot = boost::asio::get_associated_cancellation_slot(handler);
        auto changed = [h = std::move(handler)](boost::system::error_code ec,
                                                std::optional<change_record> change) mutable {
            std::optional<changed_object> what;
            if (change) what = changed_object{std::move(change->key), change->erased};
            std::move(h)(ec, std::move(what));
        };
        of->next(boost::asio::bind_cancellation_slot(slot, std::move(changed)));
    };
}

// ---- any_objects

std::optional<any_objects> any_objects::find(std::shared_ptr<node_body> const& n, std::string const& space) {
    auto it = n->spaces.all().find(space);
    if (it == n->spaces.all().end()) return std::nullopt;
    return any_objects(dunlin::space(it->second, n));
}

std::vector<std::string> any_objects::spaces(node const& n) {
    std::vector<std::string> names;
    for (auto& [name, s] : n.body()->spaces.all()) names.push_back(name);
    return names;
}

any_ref any_objects::local(std::string_view type, std::string_view key) const {
    auto& body = space_.body();
    auto t = body->find_type(type);
    auto o = t ? body->find(*t, key) : nullptr;
    if (!o) return {};
    body->objects().pin(*o);
    return any_ref(body, *o);
}

any_type_watch any_objects::watch(std::string const& type, object_watch::when w) const {
    return any_type_watch(space_.body(), service::in_space::type_named(space_, type), w);
}

std::vector<any_field> any_objects::fields(std::string const& type) const {
    std::map<std::string, std::set<std::string>> kinds; // for each field name: the kinds that it was declared with
    auto& types = space_.body()->types().registry;
    types.kinds().each_field(type, [&](auto, kind_registry::line const& l) { kinds[l.name].insert(l.type->kind()); });
    if (auto t = types.find(type))
        for (auto& m : t->ops->members()) kinds[m.name].insert(m.type->kind());
    std::vector<any_field> all;
    for (auto& [name, some] : kinds)
        for (auto& kind : some)
            if (!is_own_field(name)) all.push_back({some.size() == 1 ? name : name + ":" + kind, kind});
    return all;
}

/// A call that waits for the cluster, and then runs f(space, type, done). An error comes with the value `none`.
template <class Value, class F>
static call_start<Value> call_with_type(space const& s, std::string name, Value none, F f) {
    return call_with_callback<Value>(s.executor(), [s, name = std::move(name), none, f = std::move(f)](auto done) {
        when_ready(s, [body = s.body(), name, none, f, done](boost::system::error_code ec) {
            auto* const type = ec ? nullptr : known_type(*body, name, ec);
            type ? f(body, *type, done) : done(ec, none);
        });
    });
}

call_start<any_ref> any_objects::opening(std::string type, std::string key) const {
    return call_with_type(space_, std::move(type), any_ref(), [key](auto const& body, object_type& t, auto done) {
        body->open(t, key, [body, done](auto ec, object* o) { done(ec, o ? any_ref(body, *o) : any_ref()); });
    });
}

call_start<listed_keys> any_objects::listing(std::string type, page_cursor cursor, std::size_t limit) const {
    return call_with_type(space_, type, listed_keys({}, cursor), [=](auto const& body, object_type& t, auto done) {
        list_keys(*body, t, cursor.after, limit, done);
    });
}

call_start<listed_keys> any_objects::ranking(std::string type, std::string field, bool greatest_first,
                                             page_cursor cursor, std::size_t limit) const {
    index_range range;
    range.descending = greatest_first;
    range.skip = std::size_t(cursor.after) + 1;
    range.limit = std::max<std::size_t>(limit, 1);
    return call_with_type(space_, type, listed_keys({}, cursor), [=](auto const& body, object_type& t, auto done) {
        auto* const index = body->features().indexes.find(t, field);
        if (!index)
            return done(explained(node_errc::not_indexed, "'" + printable(field) + "'"), listed_keys({}, cursor));
        body->features().indexes.read(*index, range, std::nullopt, [range, done](auto failed, index_page page) {
            std::vector<std::string> keys;
            for (auto& row : page.rows) keys.push_back(std::move(row.key));
            auto const next = range.skip + keys.size();
            done(failed, listed_keys(std::move(keys), {std::int64_t(next - 1), next >= page.total}));
        });
    });
}

call_start<std::vector<std::string>> any_objects::naming() const {
    return service::as_call(space_, service::types_request());
}

} // namespace dunlin
