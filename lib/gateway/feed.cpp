#include "feed.hpp"
#include "../../net/explain.hpp"
#include "../space/space_body.hpp"
#include "response.hpp"
#include "run_on.hpp"
#include <boost/asio/use_awaitable.hpp>
#include <deque>

namespace dunlin::web {

namespace asio = boost::asio;

namespace {
awaitable<std::optional<change_record>> next_of(object_watch& changes) {
    using changed = void(boost::system::error_code, std::optional<change_record>);
    auto wait = [&changes](auto handler) { changes.next(std::move(handler)); };
    return asio::async_initiate<asio::use_awaitable_t<> const, changed>(wait, asio::use_awaitable);
}

class type_feed final : public feed {
    static constexpr std::size_t page = 100;
    any_objects const in_;
    std::string const type_;
    std::optional<object_watch> watch_;
    page_cursor listed_;
    std::deque<std::string> keys_; // keys of the objects that are still to be reported

    awaitable<void> list_more() {
        auto [keys, next] = co_await in_.list(type_, listed_, page, asio::use_awaitable);
        keys_.assign(keys.begin(), keys.end());
        listed_ = next;
    }
    /// Called when more objects have changed than the watch can remember. Lists all objects again. A listing cannot
    /// report erased objects, so this throws if any object was erased.
    void list_again(change_record const& change) {
        if (change.erased)
            throw boost::system::system_error(reworded(make_error_code(node_errc::overloaded),
                                                       "more objects were erased than this watch can name: forget what "
                                                       "it has told, and watch again"));
        listed_ = {};
    }

public:
    type_feed(any_objects in, std::string type) : in_(std::move(in)), type_(std::move(type)) {}

    /// The listing here only checks that the type exists, and its result is discarded. changed() lists the objects
    /// again after the watch has begun, so no change is missed.
    awaitable<void> begin() override {
        co_await list_more(); // throws if there is no such type
        auto& body = in_.space().body();
        watch_.emplace(body, nullptr, body->find_type(type_), object_watch::when::applied);
        listed_ = {};
        keys_.clear();
    }
    awaitable<bool> changed() override {
        if (!watch_) co_await begin();
        while (keys_.empty()) {
            if (!listed_.end) {
                co_await list_more();
                continue;
            }
            auto change = co_await next_of(*watch_);
            if (!change) co_return false;
            if (change->key.empty())
                list_again(*change);
            else
                keys_.push_back(std::move(change->key));
        }
        co_return true;
    }
    awaitable<void> read(std::string& out) override {
        auto key = std::move(keys_.front());
        keys_.pop_front();
        auto object = co_await in_.open(type_, key, asio::use_awaitable);
        out += "{\"key\":";
        append_json(key, out);
        out += ",\"value\":";
        out += object.exists() ? object.json() : "null";
        out += '}';
    }
};

class feed_of_other_executor final : public feed {
    any_io_executor executor_;
    std::unique_ptr<feed> from_;

public:
    feed_of_other_executor(any_io_executor e, std::unique_ptr<feed> from)
        : executor_(std::move(e)), from_(std::move(from)) {}
    ~feed_of_other_executor() override {
        asio::post(executor_, [f = std::move(from_)] {});
    }
    awaitable<void> begin() override { return run_on(executor_, from_->begin()); }
    awaitable<bool> changed() override { return run_on(executor_, from_->changed()); }
    awaitable<void> read(std::string& out) override { return run_on(executor_, from_->read(out)); }
};
} // namespace

awaitable<void> object_feed::begin() {
    object_ = co_await in_.open(type_, key_, asio::use_awaitable);
    auto& body = in_.space().body();
    auto type = body->find_type(type_);
    watch_.emplace(body, body->find(*type, key_), type, object_watch::when::applied);
}

object const& object_feed::watched() const {
    auto& body = *in_.space().body();
    body.end_turn_before_a_look(); // new elements get their ids only when the turn ends
    return *body.find(*body.find_type(type_), key_);
}

awaitable<bool> object_feed::changed() {
    if (!watch_) co_await begin();
    auto change = co_await next_of(*watch_);
    co_return change.has_value();
}

awaitable<void> object_feed::read(std::string& out) {
    out += object_.exists() ? object_.json() : "null";
    co_return;
}

std::unique_ptr<feed> feed_of(any_objects const& in, std::string type) {
    return std::make_unique<type_feed>(in, std::move(type));
}
std::unique_ptr<feed> feed_elsewhere(any_io_executor executor, std::unique_ptr<feed> from) {
    return std::make_unique<feed_of_other_executor>(std::move(executor), std::move(from));
}

} // namespace dunlin::web
