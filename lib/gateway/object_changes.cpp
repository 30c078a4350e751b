// Object changes: answers the requests PATCH and DELETE, which change or erase an object.
#include "../../crdt/type/description.hpp"
#include "../space/space_body.hpp"
#include "objects.hpp"
#include "text_requests.hpp"
#include "write_requests.hpp"

namespace dunlin::web {

namespace {
void make_changes(std::vector<operation> const& all, any_ref const& object, request const& q) {
    for (auto& one : all) object.change(one);
    if (q.method == verb::delete_) object.erase();
}

void show_changed(any_ref const& object, request const& q, response& a) {
    a.status = q.method == verb::delete_ || q.prefers_minimal ? 204 : 200;
    if (a.status == 204) return;
    a.body = object.json();
    a.body += '\n';
}

std::vector<operation> operations_of(request const& q) {
    return q.method == verb::patch ? read_operations(q.body) : std::vector<operation>();
}

/// Throws if the program refuses the change. Returns whether the answer may show the object.
awaitable<bool> require_change(permit& asks, request const& q, bool is_edit) {
    co_await asks.require();
    bool may_read = true;
    bool const shows = q.method == verb::patch && !is_edit && !q.prefers_minimal;
    if (shows || q.is_conditional) may_read = co_await asks.allows(access::read);
    if (q.is_conditional && !may_read) throw permit::refusal(); // the answer would show what the object holds
    co_return may_read;
}

awaitable<void> require_edit_at(std::shared_ptr<permit> asks, std::vector<std::string> path) {
    asks->what.operations.at(0).path = std::move(path);
    co_await asks->require();
}
} // namespace

awaitable<bool> objects::ask_for_change(permit& asks, request const& q, std::optional<std::string> const& text) {
    asks.what.operations = text ? std::vector{text_edit(q.body).at_path(read_path(*text))} : operations_of(q);
    return require_change(asks, q, text.has_value());
}

/// The fast path for a change of an object that is in memory. It shares one entry and one save with other requests
/// (shared_save.hpp). Requests that cannot use this path are left to change().
outcome objects::change_now(served_space& s, request const& q, target& t, response& a) const {
    if (t.has("deadline")) return outcome::waits;
    confirmation wanted(t);
    if (t.why()) return a.problem(t.why()), outcome::answered;
    auto& body = s.all.space().body();
    body->prefetch_for_change();
    auto type = body->find_type(t[2]);
    auto found = type && body->synced() ? body->find(*type, t[3]) : nullptr;
    if (!found || type->is_transactional || wanted.copies > 0 || wanted.rights || !q.idempotency_key.empty())
        return outcome::waits;
    one_moment const moment(body.get());
    if (checks_new_objects(*type->ops, type->schema) && !found->shows()) return outcome::waits;
    bool const is_alone = s.saving->comes_alone() && !wanted.saved;
    try {
        auto all = operations_of(q);
        if (service::sets_guarded_field(*type, all)) return outcome::waits;
        body->objects().pin(*found);
        any_ref object(body, *found);
        auto const make = [&] {
            if (all.size() > 1)
                s.all.space().atomic([&] { make_changes(all, object, q); });
            else
                make_changes(all, object, q);
            show_changed(object, q, a);
        };
        is_alone ? body->turns().seal_after(make) : make();
    } catch (boost::system::system_error const& e) { return a.problem(e), outcome::answered; }
    describe_answer(q, a);
    if (is_alone) {
        if (auto const token = s.saving->token(); !token.empty()) a.add_header(token_field, token);
        return outcome::answered;
    }
    a.saving = s.saving;
    a.needs_disk = wanted.saved;
    return outcome::waits;
}

/// Changes or erases an object of a space that is open here.
awaitable<void> objects::change(call& c) const {
    query_scope const in(c.s.all.space());
    auto const text = take_text_path(c.q, c.t);
    auto r = write_request_of(c.q, c.t, c.earlier, c.asks != nullptr, options_.kept_max());
    if (c.t.why()) co_return c.a.problem(c.t.why());
    if (c.asks) {
        bool const may_read = co_await ask_for_change(*c.asks, c.q, text);
        if (!may_read) hide_object(r);
    }
    if (text) {
        move_check may_move;
        if (c.asks) may_move = std::bind_front(require_edit_at, c.asks);
        set_edit(r, edit_of_text(in.in(), r, *text, c.q.body, std::move(may_move)));
    }
    r.may_share_entry =
        c.s.is_here && !c.q.is_conditional && !r.copies && !r.waits_for_rights && !r.deadline && r.tokens.empty();
    bool const needs_disk = r.confirm == service::confirmation::saved;
    auto const is = co_await answer_write(in, std::move(r), c.q, std::string(), c.a);
    if (is != service::verdict::in_turn) co_return;
    auto const saving = c.s.saving;
    auto const token = co_await saving->wait(needs_disk);
    if (!token.empty()) c.a.add_header(token_field, token);
}

} // namespace dunlin::web
