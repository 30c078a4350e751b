#include "feed.hpp"
#include "../../crdt/json/json_patch.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../../crdt/json/parse_json.hpp"
#include "../../net/explain.hpp"
#include "../../net/system/crypto.hpp"
#include "../call/run_on.hpp"
#include "../service/calls/watched_type.hpp"
#include "../space/core/schema/shapes.hpp"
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

class patch_feed final : public feed {
    std::unique_ptr<feed> const from_;
    state_patches patches_;

public:
    explicit patch_feed(std::unique_ptr<feed> from) : from_(std::move(from)) {}
    awaitable<void> begin() override { return from_->begin(); }
    awaitable<bool> changed() override { return from_->changed(); }
    awaitable<void> read(std::string& out) override {
        std::string state;
        co_await from_->read(state);
        auto const patch = patches_.to(state);
        out += patch ? *patch : R"([{"op":"replace","path":"","value":)" + state + "}]";
    }
};

class holding_feed final : public object_feed {
    std::string const pointer_;
    std::vector<std::string> path_; // the field and the key
    char const* operation_ = nullptr;
    std::optional<bool> exists_;

    /// Converts only the one field, if the program declares it.
    bool has_element() const {
        auto const& o = watched();
        auto const& members = o.made_by()->members();
        auto const m = std::ranges::find(members, path_[0], &struct_ops::member::name);
        boost::system::error_code failed;
        boost::json::value all = boost::json::object();
        if (m == members.end())
            all = parse_json(object_.json(), failed);
        else if (!o.is_over())
            m->type->to_json(static_cast<char const*>(o.value()) + m->offset, all.get_object()[path_[0]]);
        auto const* const field = all.is_object() ? all.get_object().if_contains(path_[0]) : nullptr;
        return field && field->is_object() && field->get_object().contains(path_[1]);
    }

public:
    holding_feed(any_objects in, std::string type, std::string key, std::string pointer)
        : object_feed(std::move(in), std::move(type), std::move(key)), pointer_(std::move(pointer)) {}
    ~holding_feed() override {
        try {
            if (operation_) object_.change({{path_[0]}, "erase", boost::json::string(path_[1])});
        } catch (std::exception const&) { return; } // the node has stopped, which ends its presences
    }

    awaitable<void> begin() override {
        co_await object_feed::begin();
        path_ = read_path(pointer_);
        auto& body = *in_.space().body();
        auto const shapes = shapes_of(body.types().registry, *body.find_type(type_)->ops);
        for (auto const& f : shapes.at(type_))
            if (path_.size() == 2 && f.name == path_[0] && f.kind.size() == 4 && f.kind[0] == 'M')
                operation_ = f.kind[2] == 'P' ? "announce" : f.kind[2] == 'T' ? "set" : nullptr;
        if (!operation_)
            throw_bad_call("`holds` takes a presence or a map of ephemerals, and a key, such as pointers/ada; '" +
                           printable(pointer_) + "' is none");
    }
    awaitable<bool> changed() override {
        for (;;) {
            bool const goes_on = co_await object_feed::changed();
            if (!goes_on) co_return false;
            bool const exists = has_element();
            // The client would announce itself again, and so bring the object back.
            if (was_erased_ && exists_.value_or(false) && !exists) throw_not_found(type_, key_);
            if (std::exchange(exists_, exists) != exists) co_return true;
        }
    }
    awaitable<void> read(std::string& out) override {
        out += json_text(boost::json::object{{"exists", exists_.value_or(false)}, {"op", operation_}});
        co_return;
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

static std::optional<std::string> patch_between(std::string_view last, std::string_view state) {
    boost::system::error_code old_failed, failed;
    auto patch = json_text(json_patch(parse_json(last, old_failed), parse_json(state, failed)));
    return old_failed || failed || patch.size() > state.size() / 2 ? std::nullopt : std::optional(std::move(patch));
}

std::optional<std::string> state_patches::to(std::string_view state) {
    constexpr std::size_t worth_bytes = 512;
    auto last = std::exchange(last_, state.size() < worth_bytes ? std::string_view() : state);
    if (last.empty() || last_.empty()) return std::nullopt;
    // The watchers of an object ask one after the other, mostly for the same patch.
    thread_local struct {
        std::string from, to;
        std::optional<std::string> patch;
    } latest;
    if (latest.from == last && latest.to == state) return latest.patch;
    auto patch = patch_between(last, state);
    latest = {std::move(last), last_, patch};
    return patch;
}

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
    was_erased_ = change && change->erased;
    co_return change.has_value();
}

awaitable<void> object_feed::read(std::string& out) {
    auto& body = *in_.space().body();
    auto const& o = *body.find(*body.find_type(type_), key_);
    if (!o.shows() && !o.is_over() && o.made_by()->holds_ephemeral(o.value()))
        out += object_.json(); // such as a room that has only pointers
    else
        watch_->append_json(o, out);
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
std::unique_ptr<feed> feed_of_patches(std::unique_ptr<feed> from) {
    return std::make_unique<patch_feed>(std::move(from));
}
std::unique_ptr<feed> feed_that_holds(any_objects in, std::string type, std::string key, std::string pointer) {
    return std::make_unique<holding_feed>(std::move(in), std::move(type), std::move(key), std::move(pointer));
}
std::unique_ptr<feed> feed_elsewhere(any_io_executor executor, std::unique_ptr<feed> from) {
    return std::make_unique<feed_of_other_executor>(std::move(executor), std::move(from));
}

} // namespace dunlin::web
