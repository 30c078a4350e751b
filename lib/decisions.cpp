#include "decisions.hpp"
#include "call/refusal.hpp"
#include "call/transaction_mark.hpp"
#include "decide/decisions_body.hpp"
#include "decide/names.hpp"
#include "decide/node_decisions.hpp"
#include "node/node_body.hpp"

namespace dunlin {

namespace {
using boost::system::error_code;
using deciding::check_name;
using deciding::claim_request;
using decision = deciding::operation;
using deciding::post_answer;
using decision_result = deciding::result;
using shared_decisions = std::shared_ptr<deciding::decisions_body>;

error_code first_of(std::initializer_list<error_code> errors) {
    auto const* const found = std::ranges::find_if(errors, [](error_code ec) { return ec.failed(); });
    return found == errors.end() ? error_code() : *found;
}

error_code check_text(std::string_view text, char const* advice) {
    return text.empty() ? bad_call(advice) : error_code();
}

/// A call that asks the decider, unless it is `refused`. read(result, error) returns the value, or sets the error.
template <class Value, class Read> call_start<Value>
asking(shared_decisions body, owned_error refused, deciding::request r, std::chrono::nanoseconds deadline, Read read) {
    return [body = std::move(body), refused, r = std::move(r), deadline, read](auto who) {
        auto done = [to = body->context().setup.executor,
                     handler = handler_of(std::move(who), body->context().setup.executor),
                     read](error_code ec, decision_result answer) mutable {
            Value value = ec ? Value() : read(answer, ec);
            if constexpr (std::is_same_v<Value, nothing>)
                post_answer(to, std::move(handler), ec);
            else
                post_answer(to, std::move(handler), ec, std::move(value));
        };
        refused ? done(refused, {}) : body->ask(r, body->deadline_after(deadline), std::move(done));
    };
}

nothing any_outcome(decision_result const&, error_code&) { return {}; }

// ---- claims

error_code check_claim(std::string_view kind, std::string_view name, std::optional<std::string_view> holder) {
    constexpr std::size_t holder_bytes_max = 1024;
    bool const is_bad = holder && (holder->empty() || holder->size() > holder_bytes_max);
    return first_of({check_name("the kind of claim", kind),
                     check_text(name, "the name of a claim is empty; refuse such input before you claim it"),
                     is_bad ? bad_call("the holder of a claim must have 1 to 1,024 bytes; pass an id") : error_code()});
}

// ---- stock

error_code check_stock(std::string_view name, std::string_view id, std::int64_t n) {
    bool const is_bad = n < 1 || std::uint64_t(n) > deciding::amount_max;
    return first_of({check_name("the stock", name),
                     check_text(id, "the id of an order or a delivery is empty; pass a unique one"),
                     is_bad ? reworded(crdt_errc::bad_amount, "the amount " + std::to_string(n) +
                                                                  " is not between 1 and 2^62; nothing was changed")
                            : error_code()});
}

deciding::request stock_request(decision what, std::string const& name, std::string_view id, std::int64_t n) {
    return {what,
            "stock/" + name,
            deciding::hashed_key(what == decision::add_stock ? "delivery/" : "order/", name, id),
            {},
            std::uint64_t(n)};
}

bool stock_outcome(decision_result const& r, error_code& ec) {
    if (r.outcome == deciding::outcome::invalid)
        ec = r.number ? reworded(node_errc::bad_call, "this id was used before, with the amount " +
                                                          std::to_string(r.number) +
                                                          "; repeat that amount, or pass a new id")
                      : reworded(crdt_errc::out_of_bound, "all deliveries of a stock together may be at most 2^62");
    return r.is_yes();
}
} // namespace

call_start<bool> node::claiming(std::string_view kind, std::string_view name, std::string_view holder,
                                std::chrono::nanoseconds deadline) const {
    transaction_mark::refuse("claim()");
    return asking<bool>(body()->decisions.body(), check_claim(kind, name, holder),
                        claim_request(decision::claim, kind, name, holder), deadline,
                        [](decision_result const& r, error_code&) { return r.is_yes(); });
}

call_start<nothing> node::unclaiming(std::string_view kind, std::string_view name, std::string_view holder,
                                     std::chrono::nanoseconds deadline) const {
    transaction_mark::refuse("release_claim()");
    return asking<nothing>(body()->decisions.body(), check_claim(kind, name, holder),
                           claim_request(decision::release, kind, name, holder), deadline, any_outcome);
}

call_start<std::optional<std::string>> node::finding_holder(std::string_view kind, std::string_view name,
                                                            std::chrono::nanoseconds deadline) const {
    return asking<std::optional<std::string>>(
        body()->decisions.body(), check_claim(kind, name, {}), claim_request(decision::read, kind, name, {}), deadline,
        [](decision_result const& r, error_code&) { return r.is_yes() ? std::optional(r.value) : std::nullopt; });
}

call_start<nothing> node::forcing() const {
    return
        [b = body()->decisions.body()](auto who) { b->force(handler_of(std::move(who), b->context().setup.executor)); };
}

// ---- sequences

unique_numbers node::sequence(std::string name) const { return {body()->decisions.body(), std::move(name)}; }

call_start<std::uint64_t> unique_numbers::taking(std::chrono::nanoseconds deadline) const {
    return [body = not_empty(body_, "sequence"), name = name_, deadline](auto who) {
        auto handler = handler_of(std::move(who), body->context().setup.executor);
        if (auto const why = check_name("the sequence", name))
            return refuse_call(body->context().setup.executor, std::move(handler), why);
        body->next_number("sequence/" + name, body->deadline_after(deadline), std::move(handler));
    };
}

// ---- stock

decided_stock node::stock(std::string name) const { return {body()->decisions.body(), std::move(name)}; }

call_start<nothing> decided_stock::adding(std::int64_t n, std::string_view id,
                                          std::chrono::nanoseconds deadline) const {
    transaction_mark::refuse("add()");
    return asking<nothing>(not_empty(body_, "stock"), check_stock(name_, id, n),
                           stock_request(decision::add_stock, name_, id, n), deadline,
                           [](decision_result const& r, error_code& ec) {
                               stock_outcome(r, ec);
                               return nothing();
                           });
}

call_start<bool> decided_stock::taking(std::int64_t n, std::string_view id, std::chrono::nanoseconds deadline) const {
    transaction_mark::refuse("take()");
    return asking<bool>(not_empty(body_, "stock"), check_stock(name_, id, n),
                        stock_request(decision::take_stock, name_, id, n), deadline, stock_outcome);
}

call_start<nothing> decided_stock::giving_back(std::string_view id, std::chrono::nanoseconds deadline) const {
    transaction_mark::refuse("give_back()");
    return asking<nothing>(not_empty(body_, "stock"), check_stock(name_, id, 1),
                           stock_request(decision::give_back, name_, id, 0), deadline, any_outcome);
}

call_start<std::int64_t> decided_stock::counting(std::chrono::nanoseconds deadline) const {
    return asking<std::int64_t>(not_empty(body_, "stock"), check_name("the stock", name_),
                                {decision::count_stock, "stock/" + name_}, deadline,
                                [](decision_result const& r, error_code&) { return std::int64_t(r.number); });
}

// ---- owners

call_start<std::shared_ptr<deciding::tenure>> node::owning(std::string name, std::chrono::nanoseconds deadline) const {
    transaction_mark::refuse("own()");
    return [b = body()->decisions.body(), name = std::move(name), deadline](auto who) {
        auto handler = handler_of(std::move(who), b->context().setup.executor);
        if (auto const why = check_name("the name", name))
            return refuse_call(b->context().setup.executor, std::move(handler), why);
        b->own(deciding::owner_key(name), deadline, std::move(handler));
    };
}

call_start<std::optional<node_id>> node::finding_owner(std::string const& name,
                                                       std::chrono::nanoseconds deadline) const {
    return asking<std::optional<node_id>>(body()->decisions.body(), check_name("the name", name),
                                          {decision::find_owner, deciding::owner_key(name)}, deadline,
                                          [](decision_result const& r, error_code&) {
                                              decoder in(r.value);
                                              return r.is_yes() ? std::optional(deciding::read_node(in)) : std::nullopt;
                                          });
}

bool ownership::valid() const { return tenure_ && tenure_->is_valid(); }
std::uint64_t ownership::token() const { return not_empty(tenure_, "ownership")->token; }
std::string const& ownership::value() const { return not_empty(tenure_, "ownership")->value; }

call_start<nothing> ownership::storing(std::string value, std::chrono::nanoseconds deadline) const {
    transaction_mark::refuse("store()");
    return [t = not_empty(tenure_, "ownership"), value = std::move(value), deadline](auto who) {
        auto const body = t->body.lock();
        if (!body || !t->is_valid())
            return refuse_call(t->executor, handler_of(std::move(who), t->executor), node_errc::not_owner);
        auto const refused = value.size() > deciding::value_bytes_most
                                 ? bad_call("an owner can store at most 64 KiB; keep the rest in an object")
                                 : error_code();
        auto const note = [weak = std::weak_ptr(t), value](decision_result const& r, error_code& ec) {
            if (!r.is_yes()) ec = node_errc::not_owner;
            if (auto const alive = weak.lock(); alive && !ec) alive->value = value;
            return nothing();
        };
        asking<nothing>(body, refused, {decision::store, t->key, {}, value, t->token}, deadline, note)(std::move(who));
    };
}

call_start<nothing> ownership::ending() const {
    return [weak = std::weak_ptr(not_empty(tenure_, "ownership")), to = tenure_->executor](auto who) {
        auto const t = weak.lock();
        t ? t->when_ended(handler_of(std::move(who), to)) : post_answer(to, handler_of(std::move(who), to), {});
    };
}

/// The tenure asks for the release by itself. This second request only waits behind that one.
call_start<nothing> ownership::releasing(std::chrono::nanoseconds deadline) const {
    return [t = not_empty(tenure_, "ownership"), deadline](auto who) {
        t->release();
        auto const body = t->body.lock();
        if (!body) return refuse_call(t->executor, handler_of(std::move(who), t->executor), node_errc::stopped);
        asking<nothing>(body, {}, {decision::disown, t->key, {}, {}, t->token}, deadline, any_outcome)(std::move(who));
    };
}

} // namespace dunlin
