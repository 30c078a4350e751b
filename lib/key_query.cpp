#include "key_query.hpp"
#include "call/any_waiter.hpp"
#include "shards/shard_queries.hpp"
#include "space/listing.hpp"

namespace dunlin {

namespace {
using boost::system::error_code;

constexpr std::size_t page_objects_max = 512;

/// Passes each existing object of a range to `take`, until that returns false. Then it calls `done`.
struct key_walk {
    std::shared_ptr<space_body> space;
    object_type* type;
    key_range range;
    std::size_t page_objects;
    std::function<bool(object const&)> take;
    std::function<void(error_code)> done;
};

/// What follows a page is posted, because the copies of its objects still exist (listing.cpp).
void walk_keys(key_walk walk) {
    auto& lister = walk.space->lister();
    auto const limit = std::min(walk.page_objects, page_objects_max);
    lister.list(*walk.type, walk.range, limit, [walk](error_code ec, objects_page const& page) mutable {
        bool goes_on = !ec;
        for (auto const& o : page.objects) goes_on = goes_on && (!o->shows() || walk.take(*o));
        walk.range.after = page.last_key;
        walk.page_objects = std::min(2 * walk.page_objects, page_objects_max); // many may be erased
        auto const executor = walk.space->executor();
        boost::asio::post(executor, [walk = std::move(walk), ec, goes_on = goes_on && !page.end] {
            goes_on ? walk_keys(walk) : walk.done(ec);
        });
    });
}

/// Makes a call that passes the type and a function for the answer to `f`, when the space is ready.
template <class Value, class F> call_start<Value> call_on_type(space const& in, std::string const& name, F f) {
    return [in, name, f](auto who) {
        auto const h = std::make_shared<typename any_handler_of<Value>::type>(handler_of(std::move(who)));
        auto const answer = [h](error_code ec, Value value) { std::move (*h)(ec, ec ? Value() : std::move(value)); };
        when_ready(in, [body = in.body(), name, f, answer](error_code ec) {
            auto* const type = ec ? nullptr : known_type(*body, name, ec);
            type ? f(body, *type, answer) : answer(ec, Value());
        });
    };
}
} // namespace

any_io_executor query_scope::executor() const { return shards_ ? shards_->executor : space_.executor(); }

key_query::key_query(query_scope in, struct_ops const& type) : scope_(std::move(in)), type_(type.name()) {
    scope_.shards() ? sharding::declare(*scope_.shards(), type) : void(scope_.in().body()->type_of(type));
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

call_start<key_page> key_query::reading() const {
    if (scope_.shards()) return sharding::listing(*scope_.shards(), {type_, prefix_, after_, with_objects_}, limit_);
    auto read = [range = key_range{prefix_, after_}, limit = limit_,
                 with_objects = with_objects_](auto const& body, object_type& type, auto const& answer) {
        auto const page = std::make_shared<key_page>();
        auto const take = [=, bytes = std::make_shared<std::size_t>()](object const& o) {
            constexpr std::size_t bytes_max = 4 << 20;
            page->has_more = page->keys.size() == limit || *bytes > bytes_max;
            if (page->has_more) return false;
            page->keys.push_back(o.key);
            if (with_objects) *bytes += page->objects.emplace_back(object_json(o)).size();
            return true;
        };
        walk_keys({body, &type, range, limit + 1, take, [=](error_code ec) { answer(ec, std::move(*page)); }});
    };
    return call_on_type<key_page>(scope_.in(), type_, std::move(read));
}

call_start<std::size_t> key_query::counting() const {
    if (scope_.shards()) return sharding::counting(*scope_.shards(), {type_, prefix_, after_});
    auto count = [range = key_range{prefix_, after_}](auto const& body, object_type& type, auto const& answer) {
        auto const one_by_one = [=, &type] {
            auto const n = std::make_shared<std::size_t>();
            walk_keys({body, &type, range, page_objects_max, [n](object const&) { return ++*n != 0; },
                       [=](error_code ec) { answer(ec, *n); }});
        };
        if (!range.least().empty()) return one_by_one();
        index_range none;
        none.limit = 0;
        auto& indexes = body->features().indexes;
        indexes.read(indexes.of(type, {}), none, 0, [=](error_code ec, index_page const& page) {
            if (ec == node_errc::memory_full) return one_by_one();
            answer(ec || page.exact ? ec : node_errc::object_unknown, page.total);
        });
    };
    return call_on_type<std::size_t>(scope_.in(), type_, std::move(count));
}

} // namespace dunlin
