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

/// An edit of a text, as the two steps of a write request.
class text_change {
public:
    text_change(space in, request const& q, target const& t, std::string const& path, std::shared_ptr<permit> asks,
                std::chrono::milliseconds deadline)
        : in_(std::move(in)), q_(q), edit_(q.body), text_(t[2], t[3], path, edit_.version, text_unit::utf16),
          asks_(std::move(asks)), deadline_(deadline) {
        if (asks_) asks_->what.operations = {edit_.at_path(read_path(path))};
    }

    void add_to(service::write_request& r) {
        r.shows_json = r.repeat.shows_current = false;
        auto const edit = [this](any_ref const& object) {
            auto& body = *in_.body();
            std::string reply;
            text_.edit(found(object), edit_, body.known(), dot(body.self(), body.known()[body.self()].number + 1),
                       reply);
            return reply;
        };
        r.change = service::own_edit{[this](any_ref object) { return prepare(std::move(object)); }, edit};
    }

private:
    space const in_;
    request const& q_;
    text_edit const edit_;
    shown_text text_;
    std::shared_ptr<permit> const asks_;
    std::chrono::milliseconds const deadline_;

    dunlin::object& found(any_ref const& object) const {
        auto& body = *in_.body();
        body.turns().try_seal(); // new characters get their ids only when the turn ends
        return *body.find(*body.find_type(object.type()), object.key());
    }

    awaitable<void> prepare(any_ref object) {
        co_await until_arrived(in_, object, text_, deadline_);
        // A version follows its list element. So the program must also allow the place where that element is now.
        if (!asks_ || text_.path(found(object)) == asks_->what.operations[0].path) co_return;
        asks_->what.operations[0].path = text_.path(found(object));
        co_await require_change(*asks_, q_, true);
    }
};
} // namespace

awaitable<bool> objects::ask_for_change(permit& asks, request const& q, target& t) {
    auto const text = q.method == verb::patch ? t.take("text") : std::nullopt;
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
    auto const text = c.t.take("text"); // for a text edit: the path of the text
    if (text && c.q.method == verb::delete_) c.t.refuse("DELETE erases an object, not a text: leave out 'text'.");
    auto r = write_request_of(c.q, c.t, c.earlier, c.asks != nullptr, options_.kept_max());
    if (c.t.why()) co_return c.a.problem(c.t.why());
    std::optional<text_change> edit;
    if (text) edit.emplace(in.in(), c.q, c.t, *text, c.asks, c.earlier.deadline());
    if (c.asks) {
        if (!edit) c.asks->what.operations = operations_of(c.q);
        bool const may_read = co_await require_change(*c.asks, c.q, edit.has_value());
        if (!may_read) hide_object(r);
    }
    if (edit) edit->add_to(r);
    if (c.ticket) r.may_begin = [&] { return c.ticket->may_begin(in.in().body()->context().now()); };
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
