// Object changes: answers the requests PATCH and DELETE, which change or erase an object.
#include "../node/node_body.hpp"
#include "../space/space_body.hpp"
#include "kept_reply.hpp"
#include "objects.hpp"
#include <boost/asio/use_awaitable.hpp>

namespace dunlin::web {

namespace asio = boost::asio;

namespace {
/// What the answer must wait for, as the client requests it: the local disk, copies on several nodes, or nothing.
struct confirmation {
    bool saved = true;
    std::size_t copies = 0;
    std::chrono::milliseconds deadline{10'000};

    explicit confirmation(target& t) {
        if (!t.has_query()) return;
        if (auto n = t.take_number("copies", 1, 1000)) copies = *n;
        if (auto ms = t.take_number("deadline", 1, 600'000)) deadline = std::chrono::milliseconds(*ms);
        if (auto wait = t.take("wait")) {
            saved = false;
            if (*wait != "no") t.refuse("'wait' can only be 'no': then the answer comes before the change is saved.");
        }
        t.finish("copies, deadline, wait");
    }
    awaitable<void> wait_for(receipt r) const {
        if (copies > 0)
            co_await r.copies(copies, deadline, asio::use_awaitable);
        else if (saved)
            co_await r.saved(asio::use_awaitable);
    }
};

/// Makes the changes, and writes the answer.
void make(std::vector<operation> const& all, any_ref const& object, request const& q, response& a) {
    for (auto& one : all) object.change(one);
    if (q.method == verb::delete_) {
        object.erase();
    } else if (q.prefer != "return=minimal") {
        a.body = object.json();
        a.body += '\n';
    }
    if (a.body.empty()) a.status = 204;
}

std::vector<operation> operations_of(request const& q) {
    return q.method == verb::patch ? read_operations(q.body) : std::vector<operation>();
}
} // namespace

/// The fast path for a change of an object that is in memory. If the answer has to wait for the disk, it shares one
/// save with other requests (shared_save.hpp). Requests that cannot use this path are left to change().
outcome objects::change_now(served_space& s, request const& q, target& t, response& a) const {
    confirmation wanted(t);
    if (t.why()) return a.problem(t.why()), outcome::answered;
    auto& body = s.all.space().body();
    auto type = body->find_type(t[2]);
    auto found = type && body->synced() ? body->find(*type, t[3]) : nullptr;
    if (!found || wanted.copies > 0 || !q.idempotency_key.empty()) return outcome::waits;
    try {
        auto all = operations_of(q);
        body->pin(*found);
        any_ref object(body, *found);
        if (all.size() > 1)
            s.all.space().atomic([&] { make(all, object, q, a); });
        else
            make(all, object, q, a);
    } catch (boost::system::system_error const& e) { return a.problem(e), outcome::answered; }
    if (wanted.saved) a.saving = s.saving;
    return wanted.saved ? outcome::waits : outcome::answered;
}

/// Changes or erases an object, and loads it first if necessary. If the request has an Idempotency-Key, the atomic that
/// makes the change also stores the answer, for repetitions of the request.
awaitable<void> objects::change(served_space& s, request const& q, target& t, response& a) const {
    auto const text = t.take("text"); // for a text edit: the path of the text
    if (text && q.method == verb::delete_) t.refuse("DELETE erases an object, not a text: leave out 'text'.");
    confirmation wanted(t);
    if (t.why()) co_return a.problem(t.why());
    auto all = text ? std::vector<operation>() : operations_of(q);
    std::string type(t[2]), key(t[3]);
    auto space = s.all.space();
    auto object = co_await s.all.open(type, key, asio::use_awaitable);
    reply_keeper kept;
    bool const keeps = !q.idempotency_key.empty();
    if (keeps) {
        kept = co_await reply_keeper::open(space, q);
        if (kept.has_answer()) co_return co_await wanted.wait_for(kept.repeat(space, a));
    }
    auto now = node_->seams().clock.wall_now();
    if (keeps && s.kept.sum(now) > options_.kept_max()) {
        a.add_header("Retry-After", "3600");
        co_return a.problem(503, "This node has kept too many answers for one day. Send the request without an "
                                 "Idempotency-Key, or ask another node.");
    }
    auto& body = *space.body();
    auto& found = *body.find(*body.find_type(type), key);
    receipt made;
    try {
        made = space.atomic([&] {
            if (text) {
                s.texts->edit(found, *text, q.body, a.body);
                a.body += '\n';
            } else {
                make(all, object, q, a);
            }
            if (keeps) kept.keep(a);
        });
        if (text) s.texts->edited(found);
    } catch (boost::system::system_error const& e) {
        // With an Idempotency-Key, store a too_few_rights error as the answer, so that a repeated request gets it too.
        // Other errors are not stored: they recur anyway if the request is repeated.
        if (!keeps || e.code() != crdt_errc::too_few_rights) throw;
        a.problem(e);
        made = space.atomic([&] { kept.keep(a); });
    }
    if (keeps) s.kept.add(reply_keeper::size_of(a), now);
    co_await wanted.wait_for(made);
}

awaitable<void> objects::read_text(served_space& s, target& t, response& a) const {
    auto path = *t.take("text");
    auto since = t.take("since");
    t.finish("text, since, watch");
    if (t.why()) co_return a.problem(t.why());
    std::string type(t[2]), key(t[3]);
    auto object = co_await s.all.open(type, key, asio::use_awaitable);
    auto& body = *s.all.space().body();
    body.end_turn_before_a_look(); // new characters get their ids only when the turn ends
    auto& found = *body.find(*body.find_type(type), key);
    if (since) {
        auto has = s.texts->version_named(*since, found, path);
        s.texts->show_edits(found, has, a.body);
    } else {
        text_place place(path);
        s.texts->show(found, path, place, a.body);
    }
    a.body += '\n';
}

} // namespace dunlin::web
