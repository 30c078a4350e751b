#include "feed.hpp"
#include "../../net/explain.hpp"
#include "../../net/system/crypto.hpp"
#include "../space/space_body.hpp"
#include "response.hpp"
#include "run_on.hpp"
#include <boost/asio/use_awaitable.hpp>
#include <boost/unordered/unordered_flat_set.hpp>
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
    bool tells_listed_;
    std::shared_ptr<permit> const only_;
    boost::unordered_flat_set<std::uint64_t> shown_; // with `only_`: hashes of the keys that the client has
    bool is_hidden_ = false; // the first of keys_ is reported as erased, because the client may not see it any more

    /// Drops keys until the first one may be reported. The program may be unable to allow an object that was erased,
    /// so a client learns that each object that it has seen is gone.
    awaitable<void> drop_forbidden() {
        for (; !keys_.empty(); keys_.pop_front()) {
            bool is_allowed = co_await only_->allows_key(keys_.front());
            is_hidden_ = !is_allowed;
            if (is_allowed || shown_.contains(hash64(keys_.front()))) break;
        }
    }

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
    type_feed(any_objects in, std::string type, bool tells_listed, std::shared_ptr<permit> only)
        : in_(std::move(in)), type_(std::move(type)), tells_listed_(tells_listed), only_(std::move(only)) {}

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
        for (;;) {
            if (only_) co_await drop_forbidden();
            if (!keys_.empty() || (listed_.end && tells_listed_)) co_return true;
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
    }
    awaitable<void> read(std::string& out) override {
        if (keys_.empty()) {
            tells_listed_ = false;
            out += R"({"listed":true})";
            co_return;
        }
        auto key = std::move(keys_.front());
        keys_.pop_front();
        auto object = co_await in_.open(type_, key, asio::use_awaitable);
        out += "{\"key\":";
        append_json(key, out);
        out += ",\"value\":";
        auto& body = *in_.space().body();
        is_hidden_ ? void(out += "null") : watch_->append_json(*body.find(*body.find_type(type_), key), out);
        out += '}';
        if (only_) object.exists() && !is_hidden_ ? void(shown_.insert(hash64(key))) : void(shown_.erase(hash64(key)));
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

class admitted_feed final : public feed {
    std::unique_ptr<feed> const from_;
    std::shared_ptr<permit> const asks_;
    space const in_;
    earlier_changes const earlier_;

public:
    admitted_feed(std::unique_ptr<feed> from, std::shared_ptr<permit> asks, space in, earlier_changes earlier)
        : from_(std::move(from)), asks_(std::move(asks)), in_(std::move(in)), earlier_(std::move(earlier)) {}

    awaitable<void> begin() override {
        if (asks_) co_await asks_->require();
        if (!earlier_.empty()) co_await run_on(in_.executor(), earlier_.wait(in_));
        co_await from_->begin();
    }
    awaitable<bool> changed() override { return from_->changed(); }
    /// A permit gets old only if the program is slow to answer until_refused().
    awaitable<void> read(std::string& out) override {
        if (asks_ && asks_->is_old()) throw permit::refusal();
        return from_->read(out);
    }
    permit* permitted_by() override { return asks_.get(); }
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
    body.turns().try_seal(); // new elements get their ids only when the turn ends
    return *body.find(*body.find_type(type_), key_);
}

awaitable<bool> object_feed::changed() {
    auto change = co_await next_of(*watch_);
    co_return change.has_value();
}

awaitable<void> object_feed::read(std::string& out) {
    auto& body = *in_.space().body();
    watch_->append_json(*body.find(*body.find_type(type_), key_), out);
    co_return;
}

std::unique_ptr<feed> feed_of(any_objects const& in, std::string type, bool tells_listed,
                              std::shared_ptr<permit> only) {
    return std::make_unique<type_feed>(in, std::move(type), tells_listed, std::move(only));
}
std::unique_ptr<feed> feed_when_admitted(std::unique_ptr<feed> from, std::shared_ptr<permit> asks, space in,
                                         earlier_changes earlier) {
    return std::make_unique<admitted_feed>(std::move(from), std::move(asks), std::move(in), std::move(earlier));
}
std::unique_ptr<feed> feed_elsewhere(any_io_executor executor, std::unique_ptr<feed> from) {
    return std::make_unique<feed_of_other_executor>(std::move(executor), std::move(from));
}

} // namespace dunlin::web
