#include "calls.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../../crdt/json/parse_json.hpp"
#include "../call/any_waiter.hpp"
#include "../call/awaited.hpp"
#include "../decide/decisions_body.hpp"
#include "../decide/names.hpp"
#include "../decide/node_decisions.hpp"
#include "../node/node_body.hpp"
#include "../service/in_space/kept_reply.hpp"
#include "../service/in_space/space_place.hpp"
#include "earlier_changes.hpp"
#include "write_requests.hpp"
#include <boost/asio/use_awaitable.hpp>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

namespace dunlin::web {

namespace asio = boost::asio;
namespace json = boost::json;

namespace {
constexpr std::string_view claims_family = "dunlin.claims", sequences_family = "dunlin.sequences",
                           stock_family = "dunlin.stock", owners_family = "dunlin.owners",
                           queues_family = "dunlin.queues";
constexpr std::int64_t called_name_max = 250;

/// A request that was checked, and its answer.
struct checked_call {
    call_setting const& in;
    request const& q;
    response& a;
    std::string name;
    earlier_changes earlier;
    json::object body = {};
    std::size_t copies = 0, limit = 100;
    bool is_authorized = false;
    std::string after = {}; // the id of a job

    std::string text(char const* member) const { return std::string(body.at(member).as_string()); }
    std::int64_t number(char const* member) const { return body.contains(member) ? body.at(member).as_int64() : 0; }
    std::chrono::milliseconds deadline() const { return earlier.deadline(); }
    space main() const { return in.node->spaces.named("main", in.node->context.executor); }
    decided_stock stock() const { return {in.node->decisions.body(), name}; }
    job_queue queue() const { return {main(), in.node, name}; }

    void show(char const* member, json::value value) const {
        json::object all;
        all[member] = std::move(value);
        a.body = json_text(std::move(all)) + "\n";
    }
    /// Answers without a body, or with the problem `otherwise`.
    void confirm(bool has_worked = true, unsigned status = 0, char const* otherwise = "") const {
        a.status = 204;
        if (!has_worked) a.problem(status, otherwise);
    }
};

// ---- claims and owners

/// A gateway has only the body of its node, because the program may move the node itself.
awaitable<deciding::result> ask_decider(checked_call const& c, deciding::request r) {
    return awaited<deciding::result>([body = c.in.node->decisions.body(), r, wait = c.deadline()](auto done) {
        body->ask(r, body->deadline_after(wait), posted_to(body->context().setup.executor, done));
    });
}

awaitable<deciding::result> ask_about_claim(checked_call const& c, deciding::operation what) {
    auto const holder = c.body.contains("holder") ? c.text("holder") : "";
    return ask_decider(c, deciding::claim_request(what, c.name, c.text("name"), holder));
}

awaitable<void> call_claim(checked_call& c) {
    auto const found = co_await ask_about_claim(c, deciding::operation::claim);
    c.confirm(found.is_yes(), 409, "Another holder has this name.");
}

awaitable<void> call_holder(checked_call& c) {
    auto const found = co_await ask_about_claim(c, deciding::operation::read);
    c.show("holder", found.is_yes() ? json::value(json_name(found.value)) : json::value());
}

awaitable<void> call_release(checked_call& c) {
    co_await ask_about_claim(c, deciding::operation::release);
    c.confirm();
}

awaitable<void> call_owner(checked_call& c) {
    deciding::request const asked{deciding::operation::find_owner, deciding::owner_key(c.name)};
    auto const found = co_await ask_decider(c, asked);
    decoder in(found.value);
    c.show("node", found.is_yes() ? json::value(hex_of(deciding::read_node(in))) : json::value());
}

// ---- sequences and stock

awaitable<void> call_next(checked_call& c) {
    unique_numbers const numbers(c.in.node->decisions.body(), c.name);
    auto const number = co_await numbers.next(c.deadline(), asio::use_awaitable);
    c.show("number", number);
}

awaitable<void> call_left(checked_call& c) {
    auto const left = co_await c.stock().left(c.deadline(), asio::use_awaitable);
    c.show("left", left);
}

awaitable<void> call_add(checked_call& c) {
    auto const delivery = c.text("delivery");
    co_await c.stock().add(c.number("amount"), delivery, c.deadline(), asio::use_awaitable);
    c.confirm();
}

awaitable<void> call_take(checked_call& c) {
    auto const order = c.text("order");
    bool const is_taken = co_await c.stock().take(c.number("amount"), order, c.deadline(), asio::use_awaitable);
    c.confirm(is_taken, 409, "Less than this amount is left, or the order was given back. Nothing was taken.");
}

awaitable<void> call_give_back(checked_call& c) {
    auto const order = c.text("order");
    co_await c.stock().give_back(order, c.deadline(), asio::use_awaitable);
    c.confirm();
}

// ---- jobs

awaitable<void> until_job_is_saved(checked_call& c, receipt made) {
    if (!made) co_return;
    if (auto const token = made.token(); !token.empty()) c.a.add_header(token_field, token);
    co_await service::confirm_change(made, c.copies, c.deadline());
}

std::string push_called_job(checked_call const& c, job_queue const& queue) {
    std::chrono::milliseconds const delay(c.number("delay"));
    if (!c.body.contains("id")) return queue.push(c.text("payload"), delay);
    unique_job_id id(c.text("id"));
    if (auto const time = c.number("unique_for")) id.unique_for = std::chrono::milliseconds(time);
    return queue.push(c.text("payload"), id, delay);
}

awaitable<void> call_push(checked_call& c) {
    auto const main = c.main();
    std::string const scope = c.is_authorized ? std::string(queues_family) + "/" + c.name : "";
    co_await service::ready(main);
    auto const repeat = repeat_of(c.q, scope, c.in.options.kept_max());
    std::optional<service::reply_keeper> kept;
    if (!repeat.key.empty()) kept = co_await service::reply_keeper::open(main, repeat, c.deadline());
    service::write_result done;
    if (kept && kept->has_answer()) {
        kept->repeat(done);
    } else if (kept && kept->is_full()) {
        done.is = service::verdict::too_many_kept;
    } else {
        auto const queue = c.queue();
        done.made = main.atomic([&] {
            done.json = json_text(json::object{{"id", push_called_job(c, queue)}});
            if (kept) kept->keep(done);
        });
        if (kept) kept->count(done);
    }
    if (show_result(done, c.a)) co_await until_job_is_saved(c, done.made);
}

awaitable<void> call_failed(checked_call& c) {
    auto jobs = co_await c.queue().failed(SIZE_MAX, asio::use_awaitable); // it reads all anyway, ordered by id
    if (!c.after.empty()) std::erase_if(jobs, [&](auto const& job) { return job.id <= c.after; });
    bool const has_more = jobs.size() > c.limit;
    if (has_more) jobs.resize(c.limit);
    json::array all;
    for (auto const& job : jobs)
        all.push_back(json::object{{"id", json_name(job.id)},
                                   {"payload", json_name(job.payload)},
                                   {"failures", job.attempt},
                                   {"error", json_name(job.error)}});
    json::object page;
    page["failed"] = std::move(all);
    if (has_more)
        page["next"] = "/v1/dunlin.queues/" + percent_encoded(c.name) + "/failed?limit=" + std::to_string(c.limit) +
                       "&after=" + percent_encoded(jobs.back().id);
    c.a.body = json_text(std::move(page)) + "\n";
}

/// `missing` is the problem if the change has found no job.
awaitable<void> change_job(checked_call& c, awaitable<receipt> change, char const* missing) {
    auto const made = co_await std::move(change);
    c.confirm(bool(made), 404, missing);
    co_await until_job_is_saved(c, made);
}

awaitable<void> call_retry(checked_call& c) {
    return change_job(c, c.queue().retry(c.text("id"), asio::use_awaitable),
                      "On this node, the queue has no job with this id that has failed.");
}

awaitable<void> call_cancel(checked_call& c) {
    return change_job(c, c.queue().cancel(c.text("id"), asio::use_awaitable),
                      "On this node, the queue has no job with this id.");
}

// ---- what a request must look like

/// A member of a body. The bounds are those of a number, or of the bytes of a string.
struct body_member {
    std::string_view name;
    bool is_number;
    std::int64_t least, most;
    bool is_needed = true;

    bool allows(json::value const& v) const {
        if (is_number ? !v.is_int64() : !v.is_string()) return false;
        auto const n = is_number ? v.get_int64() : std::int64_t(v.get_string().size());
        return n >= least && n <= most;
    }
    std::string rule() const {
        return "'" + std::string(name) + "' must be " + (is_number ? "a whole number from " : "a string of ") +
               std::to_string(least) + " to " + std::to_string(most) + (is_number ? "." : " bytes.");
    }
};

constexpr std::int64_t job_delay_max = std::chrono::milliseconds(std::chrono::hours(24 * 365 * 100)).count();
constexpr body_member name_member{"name", false, 1, 4096}, holder_member{"holder", false, 1, 1024},
    order_member{"order", false, 1, 4096}, delivery_member{"delivery", false, 1, 4096},
    amount_member{"amount", true, 1, std::int64_t(deciding::amount_max)}, id_member{"id", false, 1, called_name_max},
    payload_member{"payload", false, 0, 512 << 10}, delay_member{"delay", true, 0, job_delay_max, false},
    new_id_member{"id", false, 1, called_name_max, false},
    unique_for_member{"unique_for", true, 1, job_delay_max / 100, false};

struct call_route {
    std::string_view family, name;
    verb method;
    awaitable<void> (*answer)(checked_call&);
    std::array<body_member const*, 4> members = {};
};

constexpr call_route call_routes[] = {
    {claims_family, "claim", verb::post, call_claim, {&name_member, &holder_member}},
    {claims_family, "holder", verb::post, call_holder, {&name_member}},
    {claims_family, "release", verb::post, call_release, {&name_member, &holder_member}},
    {sequences_family, "next", verb::post, call_next},
    {stock_family, "left", verb::get, call_left},
    {stock_family, "add", verb::post, call_add, {&amount_member, &delivery_member}},
    {stock_family, "take", verb::post, call_take, {&amount_member, &order_member}},
    {stock_family, "give_back", verb::post, call_give_back, {&order_member}},
    {owners_family, "owner", verb::get, call_owner},
    {queues_family,
     "push",
     verb::post,
     call_push,
     {&payload_member, &delay_member, &new_id_member, &unique_for_member}},
    {queues_family, "failed", verb::get, call_failed},
    {queues_family, "retry", verb::post, call_retry, {&id_member}},
    {queues_family, "cancel", verb::post, call_cancel, {&id_member}}};

call_route const* route_of_call(target const& t) {
    for (auto const& r : call_routes)
        if (t.size() == 4 && t[0] == "v1" && t[1] == r.family && t[3] == r.name) return &r;
    return nullptr;
}

refusal check_call_path(gateway_options const& o, request const& q, target const& t) {
    bool const is_queue = t[1] == queues_family;
    std::string const family(t[1]);
    if (!(is_queue ? o.serves_jobs() : o.serves_decisions()))
        return {404, "This gateway does not serve " + family + ". The program allows that with gateway_options::" +
                         (is_queue ? "jobs(), and `dunlin serve` with --jobs."
                                   : "decisions(), and `dunlin serve` with --decisions.")};
    auto const* const route = route_of_call(t);
    if (!route) {
        std::string names;
        for (auto const& r : call_routes)
            if (r.family == family) names.append(names.empty() ? "" : ", ").append(r.name);
        return {404, "Calls are at /v1/" + family +
                         "/NAME/CALL. A slash in a name is written as %2F. Possible: " + names + "."};
    }
    if ((q.method == verb::head ? verb::get : q.method) != route->method)
        return {405, route->method == verb::get ? "Use GET for this call." : "Use POST for this call."};
    if (t[2].empty() || std::ssize(t[2]) > called_name_max) return {400, "The name in the path has 1 to 250 bytes."};
    if (is_queue && t[2].find('/') != std::string_view::npos) return {400, "The name of a queue has no slash."};
    return {};
}

refusal check_call_header(call_route const& route, request const& q) {
    if (q.is_conditional) return {400, "A call has no conditions. Leave out If-Match and If-None-Match."};
    if (q.idempotency_key.data() && route.answer != call_push)
        return {400, "Only 'push' takes an Idempotency-Key. Leave it out: this call is safe to repeat without one."};
    if (q.idempotency_key.data() && q.idempotency_key.empty())
        return {400, "The Idempotency-Key is empty. Send a new random text for each request."};
    return unsupported(q);
}

refusal read_call_query(call_route const& route, target& t, checked_call& c) {
    if (route.answer == call_failed) {
        c.limit = t.take_number("limit", 1, 1000).value_or(c.limit);
        c.after = t.take("after").value_or("");
        t.finish("limit, after, deadline, reach");
    } else if (route.family == queues_family) {
        c.copies = t.take_number("copies", 1, 1000).value_or(0);
        t.finish("copies, deadline, reach");
    } else {
        t.finish("deadline, reach");
    }
    return t.why();
}

refusal read_call_body(call_route const& route, checked_call& c) {
    if (!c.q.body.empty()) {
        std::string problem;
        auto parsed = read_json(c.q.body, problem);
        if (!problem.empty()) return {400, "The body is not JSON: " + problem};
        if (!parsed.is_object()) return {400, "The body must be a JSON object."};
        c.body = std::move(parsed.get_object());
    }
    for (auto const& sent : c.body)
        if (std::ranges::none_of(route.members, [&](auto const* m) { return m && m->name == sent.key(); }))
            return {400, "The member '" + printable(sent.key()) + "' is not known here. Leave it out."};
    for (auto const* const m : route.members) {
        if (!m) continue;
        auto const* const sent = c.body.if_contains(m->name);
        if (sent ? !m->allows(*sent) : m->is_needed) return {400, "In the body, " + m->rule()};
    }
    if (c.body.contains("unique_for") && !c.body.contains("id"))
        return {400, "In the body, 'unique_for' needs an 'id'."};
    return {};
}

/// The node's own texts are not passed on, because they have the addresses of its peers.
void show_call_error(boost::system::system_error const& e, call_route const& route, checked_call const& c) {
    auto& a = c.a;
    bool const has_no_majority = e.code() == node_errc::no_majority;
    if (has_no_majority || e.code() == node_errc::timed_out) {
        bool const is_safe = route.answer != call_push || !c.q.idempotency_key.empty() || c.body.contains("id");
        std::string detail = has_no_majority ? "Too few voters answer this node; `dunlin decisions` says why. "
                                             : "The deadline has passed. ";
        detail += is_safe ? "The call may have taken effect, and is safe to repeat."
                          : "The job may have been pushed. Only with an Idempotency-Key or an id is a repeat safe.";
        if (is_safe) a.add_header("Retry-After", "1");
        a.problem(is_safe ? 503 : 504, detail, has_no_majority ? "dunlin.node.no_majority" : "dunlin.node.timed_out");
    } else if (e.code() == node_errc::bad_call && route.family == stock_family) {
        a.problem(422, "This id was used before with another amount. Repeat that amount, or send a new id.",
                  "dunlin.node.bad_call");
    } else {
        a.problem(e);
    }
}
} // namespace

bool is_call(target const& t) {
    return t[0] == "v1" && t[1].starts_with("dunlin.") &&
           std::ranges::any_of(call_routes, [&](auto const& r) { return r.family == t[1]; });
}

bool is_reading_call(request const& q) {
    auto const* const route = route_of_call(target(q.target));
    return q.method == verb::post && route && route->answer == call_holder;
}

std::string_view methods_of_call(target const& t) {
    auto const* const route = route_of_call(t);
    return !route ? "OPTIONS" : route->method == verb::get ? "GET, HEAD, OPTIONS" : "POST, OPTIONS";
}

awaitable<void> answer_call(call_setting const& in, request const& q, target& t, std::shared_ptr<applicant const> who,
                            response& a) {
    auto wrong = check_call_path(in.options, q, t);
    if (wrong.status == 405) a.add_header("Allow", methods_of_call(t));
    if (wrong) co_return a.problem(wrong);
    auto const& route = *route_of_call(t);
    checked_call c{in, q, a, std::string(t[2]), earlier_changes(t, q.field(token_field).value_or(""))};
    wrong = check_call_header(route, q);
    if (!wrong) wrong = read_call_query(route, t, c);
    if (!wrong) wrong = read_call_body(route, c);
    if (wrong) co_return a.problem(wrong);
    try {
        if (!in.node->spaces.all().contains("main"))
            throw boost::system::system_error(make_error_code(node_errc::stopped));
        if (who) {
            // The client chooses the name. As a type, it could match a rule that the program has for its own objects.
            std::string const family(route.family);
            permit asks(who, {family, family, c.name, access::call, {{{}, std::string(route.name), c.body}}});
            co_await asks.require();
            c.is_authorized = true;
        }
        if (!c.earlier.empty()) co_await c.earlier.wait(c.main());
        co_await route.answer(c);
    } catch (boost::system::system_error const& e) {
        if (e.code() == asio::error::operation_aborted) throw;
        show_call_error(e, route, c);
    } catch (std::exception const& e) { a.problem(500, e.what()); }
}

} // namespace dunlin::web
