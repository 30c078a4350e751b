// Object changes: answers the requests PATCH and DELETE, which change or erase an object.
#include "../node/node_body.hpp"
#include "../rules.hpp"
#include "../space/features/space_waits.hpp"
#include "../space/space_body.hpp"
#include "conditions.hpp"
#include "kept_reply.hpp"
#include "objects.hpp"
#include "text_requests.hpp"
#include <boost/asio/use_awaitable.hpp>

namespace dunlin::web {

namespace asio = boost::asio;

namespace {
/// What the answer must wait for, as the client requests it: the local disk, copies on several nodes, or nothing.
struct confirmation {
    bool saved = true;
    bool rights = false; // a spend waits for its rights first
    std::size_t copies = 0;

    explicit confirmation(target& t) {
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
};

void make_changes(std::vector<operation> const& all, any_ref const& object, request const& q) {
    for (auto& one : all) object.change(one);
    if (q.method == verb::delete_) object.erase();
}

/// Writes the answer to a change: the object, unless `is_hidden`.
void show_changed(any_ref const& object, request const& q, bool is_hidden, response& a) {
    a.body.clear();
    a.status = q.method == verb::delete_ || q.prefers_minimal || is_hidden ? 204 : 200;
    if (a.status == 204) return;
    a.type = json_type;
    a.body = object.json();
    a.body += '\n';
}

/// Adds the header fields of the answer to a change that was made.
void describe_answer(request const& q, response& a) {
    if (a.status == 200) a.add_header("ETag", entity_tag(std::string_view(a.body).substr(0, a.body.size() - 1)));
    if (a.status == 204 && q.prefers_minimal) a.add_header("Preference-Applied", "return=minimal");
}

std::vector<operation> operations_of(request const& q) {
    return q.method == verb::patch ? read_operations(q.body) : std::vector<operation>();
}

bool sets_guarded_field(object_type const& type, std::vector<operation> const& all) {
    return type.has_lives && std::ranges::any_of(all, [&](operation const& one) {
               return !one.path.empty() && rules::is_guarded(*type.ops, one.path.front());
           });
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
    if (!found || wanted.copies > 0 || wanted.rights || !q.idempotency_key.empty()) return outcome::waits;
    bool const is_alone = s.saving->comes_alone() && !wanted.saved;
    try {
        auto all = operations_of(q);
        if (sets_guarded_field(*type, all)) return outcome::waits;
        body->objects().pin(*found);
        any_ref object(body, *found);
        auto const make = [&] {
            if (all.size() > 1)
                s.all.space().atomic([&] { make_changes(all, object, q); });
            else
                make_changes(all, object, q);
            show_changed(object, q, false, a);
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

/// One change of an object or of a text. prepare() does all the waiting that comes before the change. make() does not
/// wait, so nothing comes between its checks and the change.
class objects::change_call {
    call& c_;
    space const space_;
    std::vector<operation> operations_;
    std::optional<text_edit> edit_;
    std::optional<shown_text> text_;
    any_ref object_;
    reply_keeper kept_;
    bool const keeps_ = !c_.q.idempotency_key.empty();
    bool may_read_ = true;
    std::uint64_t before_ = 0; // our last entry before the change

    dunlin::object& found() const {
        auto& body = *space_.body();
        body.turns().try_seal(); // new characters get their ids only when the turn ends
        return *body.find(*body.find_type(object_.type()), object_.key());
    }
    /// True if a repeated request gets the object as it is then, so that the kept reply need not have it.
    bool repeats_current() const { return c_.q.prefers_current && !edit_; }

    awaitable<void> ask_program() {
        c_.asks->what.operations = operations_;
        may_read_ = co_await require_change(*c_.asks, c_.q, edit_.has_value());
    }

    receipt repeat() {
        auto made = kept_.repeat(space_, c_.a);
        bool has_worked = c_.a.status < 300;
        if (has_worked && !edit_ && (repeats_current() || !may_read_)) show_changed(object_, c_.q, !may_read_, c_.a);
        return made;
    }

    void change_and_keep() {
        auto& a = c_.a;
        if (edit_) {
            auto& body = *space_.body();
            text_->edit(found(), *edit_, body.known(), dot(body.self(), last_entry() + 1), a.body);
            a.body += '\n';
        } else {
            make_changes(operations_, object_, c_.q);
            show_changed(object_, c_.q, !may_read_ || (keeps_ && repeats_current()), a);
        }
        if (keeps_) kept_.keep(a);
    }

public:
    /// `text_path` is set for an edit of a text.
    change_call(call& c, std::optional<std::string> const& text_path) : c_(c), space_(c.s.all.space()) {
        if (!text_path) {
            operations_ = operations_of(c.q);
            return;
        }
        auto& edit = edit_.emplace(c.q.body);
        text_.emplace(c.t[2], c.t[3], *text_path, edit.version, text_unit::utf16);
        if (c.asks) operations_.push_back(edit.at_path(read_path(*text_path)));
    }

    std::uint64_t last_entry() const { return space_.body()->known()[space_.body()->self()].number; }

    awaitable<void> prepare() {
        std::string type(c_.t[2]), key(c_.t[3]);
        if (c_.asks) co_await ask_program();
        query_scope const in(space_);
        if (!c_.earlier.empty()) co_await c_.earlier.wait(in);
        object_ = co_await c_.s.all.open(type, key, asio::use_awaitable);
        // Users choose their keys independently. Those who may change the same object can share its replies.
        std::string scope = c_.asks ? type + "/" + key : "";
        if (keeps_) kept_ = co_await reply_keeper::open(space_, c_.q, scope);
        if (!text_ || (keeps_ && kept_.has_answer())) co_return;
        co_await until_arrived(space_, object_, *text_, c_.earlier.deadline());
        // A version follows its list element. So the program must also allow the place where that element is now.
        if (!c_.asks || text_->path(found()) == operations_[0].path) co_return;
        operations_[0].path = text_->path(found());
        co_await ask_program();
    }

    /// True if the change needs no atomic, and so can share an entry with other requests.
    bool is_single() const { return !edit_ && !keeps_ && !c_.q.is_conditional && operations_.size() <= 1; }

    /// Only a request with `If-None-Match: *` creates an object whose erase wins.
    bool creates() const { return !edit_ && c_.q.method == verb::patch && c_.q.field("If-None-Match") == "*"; }
    bool needs_rules() const {
        auto const& type = *space_.body()->find_type(object_.type());
        return type.has_lives && !edit_ && !(keeps_ && kept_.has_answer()) &&
               (creates() || sets_guarded_field(type, operations_));
    }
    /// Like make(). A condition is checked again after each wait.
    awaitable<receipt> make_by_rules(std::size_t kept_max) {
        before_ = last_entry();
        if (!is_allowed(kept_max)) co_return receipt();
        auto const make = [&] {
            if (!creates() && !is_allowed(kept_max)) throw refused();
            change_and_keep();
        };
        rules::change const what{object_.type(), object_.key(), make, creates()};
        try {
            auto const made = co_await rules::write(space_, what);
            finish();
            co_return made;
        } catch (refused const&) { co_return receipt(); }
    }

    awaitable<void> make_and_wait(bool needs_disk) {
        change_and_keep();
        describe_answer(c_.q, c_.a);
        auto const saving = c_.s.saving;
        auto const token = co_await saving->wait(needs_disk);
        if (!token.empty()) c_.a.add_header(token_field, token);
    }

    /// Like make(), but a spend that is refused is tried again when its rights are here.
    awaitable<receipt> make_with_rights(std::size_t kept_max) {
        rights_wait const waiting(space_.body(), c_.earlier.deadline());
        for (;;) {
            before_ = last_entry();
            auto made = attempt(kept_max, &waiting);
            if (made) co_return *made;
            co_await waiting.next();
        }
    }
    /// Returns a receipt that converts to false if the request was refused.
    receipt make(std::size_t kept_max) {
        before_ = last_entry();
        return attempt(kept_max, nullptr).value_or(receipt());
    }
    bool has_made_entry() const { return last_entry() > before_; }

private:
    struct refused : std::exception {};

    auto now() const { return space_.body()->context().setup.clock->wall_now(); }
    /// Writes the answer if it returns false.
    bool is_allowed(std::size_t kept_max) {
        if (c_.q.is_conditional && !check_conditions(c_.q, object_.exists(), entity_tag(object_.json()), c_.a))
            return false;
        bool const is_full = keeps_ && c_.s.kept.sum(now()) > kept_max;
        if (is_full) reply_keeper::refuse_more(c_.a);
        return !is_full;
    }
    void finish() {
        auto& a = c_.a;
        if (keeps_) c_.s.kept.add(reply_keeper::size_of(a), now());
        if (keeps_ && repeats_current() && a.status < 300) show_changed(object_, c_.q, !may_read_, a);
    }
    /// Returns nothing if the request should wait for rights.
    std::optional<receipt> attempt(std::size_t kept_max, rights_wait const* waiting) {
        auto& a = c_.a;
        if (keeps_ && kept_.has_answer()) return repeat();
        if (!is_allowed(kept_max)) return receipt();
        receipt made;
        try {
            made = space_.atomic([&] { change_and_keep(); });
        } catch (boost::system::system_error const& e) {
            if (e.code() != crdt_errc::too_few_rights) throw;
            auto const next = waiting ? waiting->after_attempt() : rights_wait::advice::give_up;
            if (next == rights_wait::advice::wait) return std::nullopt;
            auto const why =
                next == rights_wait::advice::too_late
                    ? boost::system::system_error(
                          e.code(), "the counter is high enough, but its rights did not arrive before the deadline")
                    : e;
            // With an Idempotency-Key, store a too_few_rights error as the answer, so that a repeated request gets it
            // too. Other errors are not stored: they recur anyway if the request is repeated.
            if (!keeps_) throw boost::system::system_error(why);
            a.problem(why);
            made = space_.atomic([&] { kept_.keep(a); });
        }
        finish();
        return made;
    }
};

/// Changes or erases an object, and loads it first if necessary. If the request has an Idempotency-Key, the atomic that
/// makes the change also stores the answer, for repetitions of the request.
awaitable<void> objects::change(call& c) const {
    auto const text = c.t.take("text"); // for a text edit: the path of the text
    if (text && c.q.method == verb::delete_) c.t.refuse("DELETE erases an object, not a text: leave out 'text'.");
    confirmation wanted(c.t);
    if (c.t.why()) co_return c.a.problem(c.t.why());
    if (auto const why = c.s.all.space().body()->waits().refusal_of_copies(wanted.copies))
        co_return c.a.problem(400, why.message());
    change_call one(c, text);
    co_await one.prepare();
    if (c.ticket && !c.ticket->may_begin(c.s.all.space().body()->context().now())) co_return; // the disk was slow
    bool const has_own_wait = wanted.copies || wanted.rights || c.earlier.has_deadline() || !c.earlier.empty();
    if (one.is_single() && !one.needs_rules() && !has_own_wait && c.s.is_here) {
        co_await one.make_and_wait(wanted.saved);
        co_return;
    }
    receipt made;
    if (one.needs_rules())
        made = co_await one.make_by_rules(options_.kept_max());
    else if (wanted.rights)
        made = co_await one.make_with_rights(options_.kept_max());
    else
        made = one.make(options_.kept_max());
    if (!made) co_return;
    if (!text) describe_answer(c.q, c.a);
    // A new entry follows all that this node has, so its token covers the client's tokens too.
    auto token = one.has_made_entry() || c.earlier.empty() ? made.token() : c.earlier.tokens();
    if (!token.empty()) c.a.add_header(token_field, token);
    auto deadline = wanted.copies || c.earlier.has_deadline() ? c.earlier.deadline() : std::chrono::nanoseconds::max();
    if (wanted.saved) co_await confirm_change(made, wanted.copies, deadline);
}

} // namespace dunlin::web
