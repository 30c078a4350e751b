#include "write_requests.hpp"
#include "../../net/system/crypto.hpp"
#include "conditions.hpp"

namespace dunlin::web {

namespace {
std::string hash_of(std::initializer_list<std::string_view> texts) {
    hasher<16> h;
    for (auto t : texts) {
        std::uint64_t size = t.size();
        h.update({reinterpret_cast<char const*>(&size), sizeof size});
        h.update(t);
    }
    return to_base64url(view_of(h.finish()));
}

/// A client that repeats a request may want to wait for longer, or for something else.
std::string without_waiting(std::string_view target) {
    auto end = std::min(target.find('?'), target.size());
    std::string rest(target.substr(0, end));
    for (char separator = '?'; end < target.size();) {
        target.remove_prefix(end + 1);
        end = std::min(target.find('&'), target.size());
        auto one = target.substr(0, end), name = one.substr(0, one.find('='));
        if (!one.empty() && name != "deadline" && name != "copies" && name != "wait" && name != "reach")
            rest.append(1, std::exchange(separator, '&')).append(one);
    }
    return rest;
}
} // namespace

confirmation::confirmation(target& t) {
    if (!t.has_query()) return;
    if (auto n = t.take_number("copies", 1, 1000)) copies = *n;
    if (auto wait = t.take("wait")) {
        saved = rights = *wait == "rights";
        if (!rights && *wait != "no")
            t.refuse("'wait' can be 'no', to answer before the change is saved, or 'rights', to wait for the "
                     "rights to spend.");
        if (copies && !rights) t.refuse("'copies' waits, and 'wait=no' does not. Leave out one of them.");
    }
    t.finish("copies, deadline, wait, reach, text");
}

service::write_repeat repeat_of(request const& q, std::string const& scope, std::size_t kept_max) {
    if (q.idempotency_key.empty()) return {};
    auto const* const method = q.method == verb::patch ? "PATCH" : q.method == verb::post ? "POST" : "DELETE";
    return {scope.empty() ? hash_of({q.idempotency_key}) : hash_of({q.idempotency_key, scope}),
            hash_of({method, q.target, q.body}),
            hash_of({method, without_waiting(q.target), q.body}),
            q.prefers_current,
            kept_max,
            q.is_retry};
}

service::write_request write_request_of(request const& q, target& t, earlier_changes const& earlier, bool is_authorized,
                                        std::size_t kept_max) {
    bool const erases = q.method == verb::delete_;
    service::write_request r{std::string(t[2]), std::string(t[3]),
                             erases ? service::write_action::erase : service::write_action::change};
    // An empty body is no JSON.
    if (!erases) r.change = service::json_operations{std::string(q.body.empty() ? " " : q.body)};
    r.shows_json = !erases && !q.prefers_minimal;
    // Users choose their keys independently. Those who may change the same object can share its replies.
    r.repeat = repeat_of(q, is_authorized ? r.type + "/" + r.key : "", kept_max);
    for (auto const one : items_of(earlier.tokens())) r.tokens.emplace_back(one);
    if (earlier.has_deadline()) r.deadline = earlier.deadline();
    confirmation const wanted(t);
    r.confirm = wanted.saved ? service::confirmation::saved : service::confirmation::none;
    r.copies = wanted.copies;
    r.waits_for_rights = wanted.rights;
    if (auto const wrong = q.is_conditional ? read_conditions(q, r.condition) : refusal()) t.refuse(wrong.detail);
    return r;
}

std::optional<std::string> take_text_path(request const& q, target& t) {
    auto path = t.take("text");
    if (path && q.method == verb::delete_) t.refuse("DELETE erases an object, not a text: leave out 'text'.");
    return path;
}

void set_edit(service::write_request& r, service::own_edit edit) {
    r.shows_json = r.repeat.shows_current = false;
    r.change = std::move(edit);
}

void hide_object(service::write_request& r) {
    r.shows_json = false;
    r.repeat.shows_current = true; // the kept reply may have been made for another user
}

bool show_result(service::write_result const& done, response& a) {
    using service::verdict;
    if (done.is == verdict::no_match || done.is == verdict::has_match)
        a.problem(failed_condition(done.is == verdict::no_match));
    if (done.is == verdict::too_many_copies) a.problem(400, done.value);
    if (done.is == verdict::key_reused)
        a.problem(422, "This Idempotency-Key was used for another request. Each request needs its own.");
    if (done.is == verdict::too_many_kept) {
        a.add_header("Retry-After", "3600");
        a.problem(503,
                  "This node has kept too many answers for one day. Send the request without an Idempotency-Key, or "
                  "ask another node.");
    }
    if (done.is != verdict::made && done.is != verdict::in_turn) return false;
    bool const is_refused = !done.problem.empty();
    a.status = is_refused ? 409 : done.json ? 200 : 204;
    a.type = is_refused ? "application/problem+json" : json_type;
    a.body = is_refused ? done.problem + '\n' : done.json ? *done.json + '\n' : "";
    return true;
}

void describe_answer(request const& q, response& a) {
    if (a.status == 200) a.add_header("ETag", entity_tag(std::string_view(a.body).substr(0, a.body.size() - 1)));
    if (a.status == 204 && q.prefers_minimal) a.add_header("Preference-Applied", "return=minimal");
}

awaitable<service::verdict> answer_write(query_scope in, service::write_request r, request const& q,
                                         std::string other_tokens, response& a) {
    // The tokens of an answer replace those of its request.
    auto const add_tokens = [&](std::string const& own) {
        if (!own.empty()) a.add_header(token_field, other_tokens.empty() ? own : other_tokens + "," + own);
    };
    std::string sent;
    for (auto const& one : r.tokens) sent.append(sent.empty() ? "" : ",").append(one);
    bool const is_edit = r.as<service::own_edit>() != nullptr;
    try {
        auto const done = co_await service::write(in, std::move(r));
        if (!show_result(done, a)) co_return done.is;
        if (!is_edit) describe_answer(q, a);
        add_tokens(done.has_entry || sent.empty() ? done.token : sent);
        co_return done.is;
    } catch (service::unconfirmed const& e) {
        add_tokens(sent.empty() || e.token.empty() ? sent + e.token : sent + "," + e.token);
        throw;
    }
}

} // namespace dunlin::web
