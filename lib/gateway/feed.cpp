#include "feed.hpp"
#include "../../net/explain.hpp"
#include "../../net/system/crypto.hpp"
#include "../call/run_on.hpp"
#include "../service/calls/watched_type.hpp"
#include "../space/space_body.hpp"
#include "response.hpp"
#include <boost/asio/use_awaitable.hpp>
#include <deque>
#include <map>

namespace dunlin::web {

namespace asio = boost::asio;

namespace {
class type_feed final : public feed {
    service::watched_type from_;
    std::deque<std::string> keys_; // keys of the objects that are still to be reported
    bool tells_listed_;
    std::shared_ptr<permit> const only_;
    std::map<std::string, std::uint64_t> shown_; // with `only_`: the objects that the client has, and their hashes
    std::string allowed_;                        // with `only_`: the report for the first of keys_

    /// Drops keys until the first one has news for the client, for which a hidden object is an absent one. So it learns
    /// that an object is gone only if it has seen it, whatever the program says about erased objects. The object is
    /// read right after the question, because it may be hidden by the time that a slow client takes it.
    awaitable<void> drop_forbidden() {
        for (; !keys_.empty(); keys_.pop_front()) {
            auto const& key = keys_.front();
            bool const is_allowed = co_await only_->allows_key(key);
            allowed_ = is_allowed ? "" : "null";
            if (is_allowed) co_await from_.append(key, allowed_);
            auto const hash = hash64(allowed_);
            if (allowed_ == "null" ? shown_.erase(key) > 0 : std::exchange(shown_[key], hash) != hash) break;
        }
    }

    /// Called when more objects have changed than the watch can remember. Lists all objects again. A listing cannot
    /// report erased objects, so this throws if any was erased and the client's objects are not known.
    void list_again(changed_object const& change) {
        if (change.erased)
            for (auto const& [key, hash] : shown_) keys_.push_back(key);
        if (change.erased && !only_)
            throw boost::system::system_error(reworded(make_error_code(node_errc::overloaded),
                                                       "more objects were erased than this watch can name, or a shard "
                                                       "has moved: forget what it has told, and watch again"));
        from_.list_again();
    }

public:
    type_feed(query_scope const& in, std::string type, bool tells_listed, std::shared_ptr<permit> only)
        : from_(in, std::move(type)), tells_listed_(tells_listed), only_(std::move(only)) {}

    /// The listing here only checks that the type exists, and its result is discarded. changed() lists the objects
    /// again after the watch has begun, so no change is missed.
    awaitable<void> begin() override {
        co_await from_.list_more(); // throws if there is no such type
        co_await from_.begin_watch();
        from_.list_again();
    }
    awaitable<bool> changed() override {
        for (;;) {
            if (only_) co_await drop_forbidden();
            if (!keys_.empty() || (from_.is_listed() && tells_listed_)) co_return true;
            if (!from_.is_listed()) {
                auto const keys = co_await from_.list_more();
                keys_.assign(keys.begin(), keys.end());
                continue;
            }
            auto change = co_await from_.next_change();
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
        out += "{\"key\":";
        append_json(key, out);
        out += ",\"value\":";
        if (only_)
            out += std::exchange(allowed_, {});
        else
            co_await from_.append(key, out);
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

class admitted_feed final : public feed {
    std::unique_ptr<feed> const from_;
    std::shared_ptr<permit> const asks_;
    query_scope const in_;
    earlier_changes const earlier_;

public:
    admitted_feed(std::unique_ptr<feed> from, std::shared_ptr<permit> asks, query_scope in, earlier_changes earlier)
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
    auto change = co_await service::next_of(*watch_);
    co_return change.has_value();
}

awaitable<void> object_feed::read(std::string& out) {
    auto& body = *in_.space().body();
    watch_->append_json(*body.find(*body.find_type(type_), key_), out);
    co_return;
}

std::unique_ptr<feed> feed_of(query_scope const& in, std::string type, bool tells_listed,
                              std::shared_ptr<permit> only) {
    return std::make_unique<type_feed>(in, std::move(type), tells_listed, std::move(only));
}
std::unique_ptr<feed> feed_when_admitted(std::unique_ptr<feed> from, std::shared_ptr<permit> asks, query_scope in,
                                         earlier_changes earlier) {
    return std::make_unique<admitted_feed>(std::move(from), std::move(asks), std::move(in), std::move(earlier));
}
std::unique_ptr<feed> feed_elsewhere(any_io_executor executor, std::unique_ptr<feed> from) {
    return std::make_unique<feed_of_other_executor>(std::move(executor), std::move(from));
}

} // namespace dunlin::web
