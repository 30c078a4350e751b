// Forwarding: passes a request for one object of a sharded space to a holder. Any holder takes a read or a write.
// But only a holder with a gateway knows the versions of texts and the watches:
//
//   dunlin.edit_text   a write request whose edit has the arguments: s path, s body, b the program has allowed it
//   dunlin.feed        s target -> a stream of the reports of a watch. The read of a text takes the first
//
// The gateway that has the client checks the tokens and asks the program. So no secret of the client travels.
#include "../../net/explain.hpp"
#include "../node/node_body.hpp"
#include "../service/in_shards/shard_tokens.hpp"
#include "../service/in_shards/shards_place.hpp"
#include "../service/in_shards/subscription.hpp"
#include "../shards/placement.hpp"
#include "inspector.hpp"
#include "objects.hpp"
#include "text_requests.hpp"
#include "write_requests.hpp"

namespace dunlin::web {

namespace {
constexpr std::chrono::seconds holder_patience{10};
constexpr std::size_t forwarded_body_max = (1 << 20) - (40 << 10); // the rest is for keys, tokens and conditions

awaitable<void> refuse_move(std::vector<std::string>) { throw permit::refusal(); }

/// The program of the first gateway has allowed only the place that the request names.
service::own_edit edit_at_holder(space const& here, service::write_request const& r) {
    auto const [path, body, is_checked] =
        sharding::decoded<std::string, std::string, bool>(r.as<service::own_edit>()->arguments);
    return edit_of_text(here, r, path, body, is_checked ? refuse_move : nullptr);
}

class feed_of_holder final : public feed {
    sharding::address const to_;
    std::uint32_t const shard_;
    std::string const target_;
    std::chrono::milliseconds const deadline_;
    bool const may_move_; // each report is complete, so another holder can go on
    std::shared_ptr<sharding::subscription> from_;
    std::string report_;
    bool is_new_ = false;

public:
    feed_of_holder(sharding::address to, std::string_view key, std::string target, std::chrono::milliseconds deadline,
                   bool may_move)
        : to_(std::move(to)), shard_(sharding::shard_of(to_, key)), target_(std::move(target)), deadline_(deadline),
          may_move_(may_move) {}

    awaitable<void> begin() override {
        from_ = sharding::subscription::begin(to_, shard_, "dunlin.feed", target_, deadline_ + holder_patience);
        auto first = co_await from_->next();
        report_ = std::move(first.bytes);
        is_new_ = true;
    }
    awaitable<bool> changed() override {
        while (!is_new_) {
            auto part = co_await from_->next();
            if (part.is_first && !may_move_) throw boost::system::system_error(make_error_code(node_errc::closed));
            is_new_ = !part.is_first || part.bytes != report_;
            report_ = std::move(part.bytes);
        }
        is_new_ = false;
        co_return true;
    }
    awaitable<void> read(std::string& out) override {
        out += report_;
        co_return;
    }
};
} // namespace

struct objects::forwarded {
    sharding::address to;
    request const& q;
    std::uint32_t shard;
    std::vector<std::string> tokens;
    std::chrono::milliseconds deadline;
    bool is_checked, may_read;
};

awaitable<void> objects::ask_holder(forwarded const& f, response& a) const {
    target t(f.q.target);
    std::string sent;
    for (auto const& one : f.tokens) sent += one + ",";
    earlier_changes earlier(t, sent);
    auto const others = earlier.split_off_others(sharding::space_of_shard(f.to.name, f.shard));
    query_scope const in(std::make_shared<sharding::address const>(f.to));
    if (is_write(f.q)) {
        auto const text = take_text_path(f.q, t);
        auto r = write_request_of(f.q, t, earlier, f.is_checked, options_.kept_max());
        if (t.why()) co_return a.problem(t.why());
        if (!f.may_read) hide_object(r);
        if (text) set_edit(r, {.arguments = sharding::encoded(*text, std::string(f.q.body), f.is_checked)});
        r.patience = f.deadline;
        co_await answer_write(in, std::move(r), f.q, others, a);
        co_return;
    }
    t.take_switch("watch"); // it is false, or the method is HEAD
    auto text = t.has("text") ? forwarded_feed(f.to, t, earlier) : nullptr;
    t.finish("watch, reach, deadline, text, and with text also since and unit");
    if (t.why()) co_return a.problem(t.why());
    if (text) co_return co_await show_first_report(std::move(text), a);
    service::object_request const plain{std::string(t[2]), std::string(t[3])};
    service::reached_request one{plain.type, plain.key, {}, earlier.deadline().count()};
    for (auto const token : items_of(earlier.tokens())) one.tokens.emplace_back(token);
    auto reading = earlier.empty() ? service::ask(in, plain) : service::ask(in, one);
    auto json = co_await std::move(reading);
    show_found(std::move(json), t, true, a);
}

awaitable<void> objects::forward(sharding::address to, request const& q, target& t, std::shared_ptr<permit> asks,
                                 response& a) const {
    constexpr int reads_max = 3;
    if (q.body.size() > forwarded_body_max)
        co_return a.problem(413, "In a sharded space, a body has at most 984 KiB. Split the change.");
    // It may wait for earlier changes, for a version, for copies, or for the other holders.
    bool const may_wait = t.has_query() || q.has_tokens || q.is_retry;
    bool may_read = true;
    auto const text = q.method == verb::patch ? t.take("text") : std::nullopt;
    if (asks && is_write(q)) may_read = co_await ask_for_change(*asks, q, text);
    if (asks && !is_write(q)) co_await asks->require();
    auto const sent = q.has_tokens ? q.field(token_field).value_or("") : "";
    auto const deadline = holder_patience + (may_wait ? 3 : 0) * earlier_changes(t, sent).deadline();
    std::vector<std::string> tokens;
    for (auto const one : items_of(sent)) tokens.emplace_back(one);
    if (is_write(q) && !tokens.empty() && !t.why()) tokens = co_await sharding::shortened(to, tokens);
    forwarded const f{to, q, sharding::shard_of(to, t[3]), std::move(tokens), deadline, asks != nullptr, may_read};
    for (int tries = 1;; ++tries) try {
            co_await ask_holder(f, a);
            co_return;
        } catch (boost::system::system_error const& e) {
            // The holder may have failed after the change, for example because its answer was too large.
            if (is_write(q) && e.code() == node_errc::call_failed)
                throw boost::system::system_error(node_errc::unknown_outcome, subject_of(e));
            if (is_write(q) || e.code() != node_errc::unknown_outcome || tries == reads_max) throw;
        }
}

std::unique_ptr<feed> objects::forwarded_feed(sharding::address const& to, target& t, earlier_changes const& earlier) {
    auto text = std::string(t.path()) + "?deadline=" + std::to_string(earlier.deadline().count()) +
                "&reach=" + percent_encoded(earlier.tokens());
    for (auto const& [name, value] : t.parameters()) text += "&" + percent_encoded(name) + "=" + percent_encoded(value);
    bool const sends_edits = !is_inspected(t) && t.has("text") && text_query(t).since;
    return std::make_unique<feed_of_holder>(to, t[3], std::move(text), earlier.deadline(), !sends_edits);
}

awaitable<void> objects::stream_feed(space here, std::string arguments, sharding::sink send) {
    target t(arguments);
    earlier_changes earlier(t, {});
    earlier.split_off_others(here.name());
    query_scope const in(here);
    co_await earlier.wait(in);
    auto const from = feed_of_object(any_objects(here), t, earlier);
    co_await from->begin();
    for (;;) {
        bool const goes_on = co_await from->changed();
        if (!goes_on) co_return;
        std::string report;
        co_await from->read(report);
        co_await send(report);
    }
}

std::shared_ptr<sharding::offers const> objects::offer_to_gateways() const {
    auto all = std::make_shared<sharding::offers>();
    service::offer_edits(*all, edit_at_holder);
    all->streams["dunlin.feed"] = stream_feed;
    std::erase_if(node_->shard_offers, [](auto const& one) { return one.expired(); });
    node_->shard_offers.emplace_back(all);
    return all;
}

} // namespace dunlin::web
