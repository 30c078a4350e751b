#include "key_query.hpp"
#include "../net/explain.hpp"
#include "node/node_body.hpp"
#include "query_body.hpp"
#include "service/calls/keys.hpp"
#include "service/in_shards/shards_place.hpp"
#include "service/in_space/space_place.hpp"
#include "service/joining.hpp"
#include "service/rules/places.hpp"
#include "service/spawned_call.hpp"
#include "space/space_body.hpp"

namespace dunlin {

query_scope::query_scope(query_scope const&) = default;
query_scope::query_scope(query_scope&&) noexcept = default;
query_scope& query_scope::operator=(query_scope const&) = default;
query_scope& query_scope::operator=(query_scope&&) noexcept = default;
query_scope::~query_scope() = default;

any_io_executor query_scope::executor() const { return shards_ ? shards_->executor : space_.executor(); }

query_scope query_scope::within(std::shared_ptr<transaction_view> of) const {
    if (of && executor() != of->executor())
        throw_bad_call("a transaction cannot use a space that has an executor of its own");
    auto other = *this;
    other.transaction_ = std::move(of);
    other.aside_.reset();
    other.is_of_program_ = false;
    return other;
}

query_scope query_scope::for_type(struct_ops const& type) && {
    if (transaction_ && !type.is_transactional()) aside_ = std::move(transaction_);
    return std::move(*this);
}

service::place& query_scope::place() const {
    return transaction_ ? static_cast<service::place&>(*transaction_) : storage();
}

service::storage& query_scope::storage() const {
    return shards_ ? service::in_shards::the_place() : service::in_space::the_place();
}

bool query_scope::needs_transaction(struct_ops const& type) const { return type.is_transactional() && !transaction_; }

query_scope query_scope::at_home(std::string_view name) const {
    auto const beside = storage().beside(*this);
    if (beside.body()->context().setup.is_shard) return *this;
    auto const node = rules::living_node(beside);
    auto address = node->context.executor == executor() ? node->sharded_address(name) : nullptr;
    if (!address)
        throw_bad_call("this type names the sharded space '" + printable(name) +
                       "'; call node.sharded() with that name at the start, and use the type on the node's executor");
    return query_scope(std::move(address)).within(transaction_);
}

query_scope query_scope::of_program(char const* home) && {
    if (home) return at_home(home).of_program();
    is_of_program_ = !transaction_ && !aside_;
    return std::move(*this);
}

query_scope space::scope() const { return *this; }

void space::declare(struct_ops const& type, char const* home) const {
    auto const in = home ? scope().at_home(home) : scope();
    in.storage().declare(in, type);
}

key_query::key_query(query_scope in, struct_ops const& type)
    : scope_(std::move(in).for_type(type)), declared_(&type), type_(type.name()) {
    scope_.storage().declare(scope_, type);
}

key_query key_query::prefix(std::string_view bytes) const {
    auto other = *this;
    other.prefix_ = bytes;
    return other;
}

key_query key_query::after(std::string_view key) const {
    auto other = *this;
    other.after_ = key;
    return other;
}

key_query key_query::limit(std::size_t n) const {
    auto other = *this;
    other.limit_ = std::clamp<std::size_t>(n, 1, SIZE_MAX - 1); // a page looks at one more
    return other;
}

key_query key_query::with_objects() const {
    auto other = *this;
    other.with_objects_ = true;
    return other;
}

key_query key_query::in(query_scope other) const {
    auto moved = *this;
    moved.scope_ = declared_ ? std::move(other).for_type(*declared_) : std::move(other);
    return moved;
}

query_scope key_query::scope_for(waiter const& who) const {
    if (!declared_ || !service::may_join(scope_)) return scope_;
    return service::joined(scope_, who.executor(), *declared_, service::use::query);
}

call_start<key_page> key_query::reading() const {
    call_start<key_page> listing = [all = *this](auto who) {
        service::keys_request const r{all.type_, all.prefix_, all.after_, all.with_objects_,
                                      all.limit_ ? all.limit_ : results_max};
        auto const in = all.scope_for(*who);
        service::spawned_call<key_page>(in.executor(), [in, r] { return service::list_keys(in, r); })(std::move(who));
    };
    if (limit_) return listing;
    return converted<key_page>(std::move(listing), [type = type_](boost::system::error_code& ec, key_page page) {
        if (page.has_more) ec = too_many_results(type, !page.objects.empty());
        return ec ? key_page() : std::move(page);
    });
}

call_start<std::size_t> key_query::counting() const {
    return [all = *this](auto who) {
        service::count_request const r{{all.type_, all.prefix_, all.after_}};
        auto const in = all.scope_for(*who);
        service::spawned_call<std::size_t>(in.executor(),
                                           [in, r] { return service::count_keys(in, r); })(std::move(who));
    };
}

} // namespace dunlin
