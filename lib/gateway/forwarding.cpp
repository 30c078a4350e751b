// Forwarding: passes a request for one object of a sharded space to a holder. Any holder takes a read or a write.
// Only its gateway knows the versions of texts and the watches, and at a holder of release 0.4 it answers everything:
//
//   dunlin.http   u method, s target, s header, s body, b is_checked, b may_read
//                 -> u status, s type, s body, list of the names and values of the header fields
//   dunlin.feed   s target -> a stream of the reports of a watch
//
// The gateway that has the client checks the tokens and asks the program. So no secret of the client travels.
#include "../../net/explain.hpp"
#include "../call/run_on.hpp"
#include "../node/node_body.hpp"
#include "../service/in_shards/shard_tokens.hpp"
#include "../service/in_shards/subscription.hpp"
#include "../service/place.hpp"
#include "../shards/placement.hpp"
#include "inspector.hpp"
#include "objects.hpp"
#include "text_requests.hpp"
#include "write_requests.hpp"

namespace dunlin::web {

namespace {
constexpr std::chrono::seconds holder_patience{10};
constexpr std::size_t forwarded_body_max = (1 << 20) - (40 << 10); // the rest of a call is for the header

/// The fields that change what a request for an object does. The first line is left empty.
std::string header_for_holder(request const& q, std::vector<std::string> const& tokens) {
    std::string header = "\r\n";
    for (auto const* const name : {"If-Match", "If-None-Match", "Prefer", "Idempotency-Key"})
        if (auto const value = q.field(name)) header.append(name).append(": ").append(*value).append("\r\n");
    if (tokens.empty()) return header;
    header.append(token_field).append(": ");
    for (auto const& one : tokens) header.append(one).append(&one == &tokens.back() ? "\r\n" : ",");
    return header;
}

/// Stands for the program of the first gateway, which has allowed this request. A second question for the change means
/// that the text has moved to a place about which that program was not asked.
class given_permission {
    bool may_read_, was_asked_ = false;

    static awaitable<bool> answer(bool yes) { co_return yes; }

public:
    explicit given_permission(bool may_read) : may_read_(may_read) {}
    awaitable<bool> operator()(gateway_request const&, access const& a) {
        return answer(a.action == access::read ? may_read_ : !std::exchange(was_asked_, true));
    }
};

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

/// Returns false if only the gateway of a holder can answer.
awaitable<bool> objects::ask_any_holder(forwarded const& f, response& a) const {
    target t(f.q.target);
    if (t.has("text")) co_return false;
    std::string sent;
    for (auto const& one : f.tokens) sent += one + ",";
    earlier_changes earlier(t, sent);
    auto const others = earlier.split_off_others(sharding::space_of_shard(f.to.name, f.shard));
    query_scope const in(std::make_shared<sharding::address const>(f.to));
    if (is_write(f.q)) {
        auto r = write_request_of(f.q, t, earlier, f.is_checked, options_.kept_max());
        if (t.why()) co_return a.problem(t.why()), true;
        if (!f.may_read) hide_object(r);
        r.patience = f.deadline;
        r.translates = !serves_gateways_;
        auto const is = co_await answer_write(in, std::move(r), f.q, others, a);
        co_return is != service::verdict::older_holder;
    }
    t.take_switch("watch"); // it is false, or the method is HEAD
    t.finish("watch, reach, deadline, text, and with text also since and unit");
    if (t.why()) co_return a.problem(t.why()), true;
    service::object_request const plain{std::string(t[2]), std::string(t[3])};
    service::reached_request one{plain.type, plain.key, {}, earlier.deadline().count()};
    for (auto const token : items_of(earlier.tokens())) one.tokens.emplace_back(token);
    std::string json;
    if (!earlier.empty()) json = co_await service::ask(in, one);
    if (json.empty() && !earlier.empty() && serves_gateways_) co_return false;
    if (json.empty()) json = co_await service::ask(in, plain);
    show_found(std::move(json), t, true, a);
    co_return true;
}

awaitable<void> objects::ask_gateway_of_holder(forwarded const& f, response& a) {
    auto const arguments =
        sharding::encoded(unsigned(f.q.method), std::string(f.q.target), header_for_holder(f.q, f.tokens),
                          std::string(f.q.body), f.is_checked, f.may_read);
    auto const bytes = co_await sharding::call(f.to, f.shard, "dunlin.http", arguments, f.deadline);
    std::vector<std::string> fields;
    std::tie(a.status, a.type, a.body, fields) =
        sharding::decoded<unsigned, std::string, std::string, std::vector<std::string>>(bytes);
    for (std::size_t k = 0; k + 1 < fields.size(); k += 2) a.add_header(fields[k], fields[k + 1]);
}

awaitable<void> objects::forward(sharding::address to, request const& q, target& t, std::shared_ptr<permit> asks,
                                 response& a) const {
    constexpr int reads_max = 3;
    if (q.body.size() > forwarded_body_max)
        co_return a.problem(413, "In a sharded space, a body has at most 984 KiB. Split the change.");
    bool may_read = true;
    if (asks && is_write(q)) may_read = co_await ask_for_change(*asks, q, t);
    if (asks && !is_write(q)) co_await asks->require();
    bool const may_wait = t.has_query() || q.has_tokens; // for earlier changes, for a version, and for copies
    auto const sent = q.has_tokens ? q.field(token_field).value_or("") : "";
    auto const deadline = holder_patience + (may_wait ? 3 : 0) * earlier_changes(t, sent).deadline();
    std::vector<std::string> tokens;
    for (auto const one : items_of(sent)) tokens.emplace_back(one);
    if (is_write(q) && !tokens.empty() && !t.why()) tokens = co_await sharding::shortened(to, tokens);
    forwarded const f{to, q, sharding::shard_of(to, t[3]), std::move(tokens), deadline, asks != nullptr, may_read};
    for (int tries = 1;; ++tries) try {
            bool const is_answered = co_await ask_any_holder(f, a);
            if (!is_answered) co_await ask_gateway_of_holder(f, a);
            co_return;
        } catch (boost::system::system_error const& e) {
            // For example, a holder of 0.3 has made the change, and cannot send so large an answer.
            if (is_write(q) && e.code() == node_errc::call_failed)
                throw boost::system::system_error(node_errc::unknown_outcome, subject_of(e));
            if (is_write(q) || e.code() != node_errc::unknown_outcome || tries == reads_max) throw;
        }
}

/// Runs on the executor of the node.
awaitable<std::string> objects::answer_forwarded(std::weak_ptr<void> owner, std::string shard, std::string arguments,
                                                 std::shared_ptr<sharding::call_ticket> ticket) {
    auto const alive = owner.lock();
    auto const served = alive ? find(shard) : nullptr;
    if (!served) throw boost::system::system_error(make_error_code(node_errc::closed));
    auto const sent = sharding::decoded<unsigned, std::string, std::string, std::string, bool, bool>(arguments);
    request q;
    q.method = verb(std::get<0>(sent));
    q.target = std::get<1>(sent);
    q.header = std::get<2>(sent);
    q.body = std::get<3>(sent);
    for (auto const& [name, value] : q.fields()) q.take_field(boost::beast::http::string_to_field(name), name, value);
    target t(q.target);
    response a;
    call c{*served, q, t, a, nullptr, earlier_changes(t, q.field(token_field).value_or("")), ticket.get()};
    auto const of_other_shards = c.earlier.split_off_others(shard);
    if (std::get<4>(sent) && is_write(q)) {
        auto judge = std::make_shared<authority>(
            authority{given_permission(std::get<5>(sent)), node_->context.executor, node_->context.seams.clock});
        c.asks = std::make_shared<permit>(std::make_shared<applicant>(applicant{std::move(judge), {}, false}),
                                          access{.action = access::change});
    }
    try {
        auto work = served->is_here ? answer(c) : run_on(served->all.space().executor(), answer(c));
        co_await std::move(work);
    } catch (boost::system::system_error const& e) {
        if (e.code() == boost::asio::error::operation_aborted) throw;
        a.problem(e);
    }
    std::vector<std::string> fields;
    for (auto& [name, value] : a.headers) {
        // The tokens of an answer replace those of its request.
        if (name == token_field && !of_other_shards.empty()) value = of_other_shards + "," + value;
        fields.insert(fields.end(), {name, value});
    }
    auto bytes = sharding::encoded(a.status, a.type, a.body, fields);
    // A caller of 0.3 takes no large result, and would answer a change that was made with an error.
    if (bytes.size() > ticket->result_max() && is_write(q) && a.status == 200)
        bytes = sharding::encoded(204U, a.type, std::string(), fields);
    co_return bytes;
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

std::shared_ptr<sharding::offers const> objects::offer_to_gateways(std::weak_ptr<void> owner) {
    serves_gateways_ = true;
    auto all = std::make_shared<sharding::offers>();
    all->functions["dunlin.http"] =
        [this, owner, on = node_->context.executor](space const& here, std::string arguments,
                                                    std::shared_ptr<sharding::call_ticket> const& ticket) {
            auto work = answer_forwarded(owner, here.name(), std::move(arguments), ticket);
            return here.executor() == on ? std::move(work) : run_on(on, std::move(work));
        };
    all->streams["dunlin.feed"] = stream_feed;
    std::erase_if(node_->shard_offers, [](auto const& one) { return one.expired(); });
    node_->shard_offers.emplace_back(all);
    return all;
}

} // namespace dunlin::web
