#include "objects.hpp"
#include "../../net/explain.hpp"
#include "../node/node_body.hpp"
#include "run_on.hpp"
#include <boost/asio/use_awaitable.hpp>

namespace dunlin::web {

namespace asio = boost::asio;

namespace {
constexpr std::size_t page_usual = 100, page_max = 1000;

std::string in_quotes(std::string_view text) { return "'" + printable(text) + "'"; }

void append_names(char const* what, std::vector<std::string> const& names, std::string& out) {
    out.append("{\"").append(what).append("\":[");
    for (auto& name : names) {
        if (&name != &names.front()) out += ',';
        append_json(name, out);
    }
    out += ']';
}

/// The states of a text, each with its version.
class text_feed final : public object_feed {
    std::string const path_;
    std::optional<text_place> place_;
    std::shared_ptr<edited_texts> const texts_;

public:
    text_feed(any_objects in, std::string type, std::string key, std::string path, std::shared_ptr<edited_texts> texts)
        : object_feed(std::move(in), std::move(type), std::move(key)), path_(std::move(path)),
          texts_(std::move(texts)) {}
    awaitable<void> read(std::string& out) override {
        if (!place_) place_.emplace(path_);
        texts_->show(watched(), path_, *place_, out);
        co_return;
    }
};

/// Reports the edits of a text. The first report has the edits since the version that the client names.
class edit_feed final : public object_feed {
    std::string const path_, since_;
    std::optional<edited_texts::client_version> has_;
    std::shared_ptr<edited_texts> const texts_;

public:
    edit_feed(any_objects in, std::string type, std::string key, std::string path, std::string since,
              std::shared_ptr<edited_texts> texts)
        : object_feed(std::move(in), std::move(type), std::move(key)), path_(std::move(path)), since_(std::move(since)),
          texts_(std::move(texts)) {}
    awaitable<void> begin() override {
        co_await object_feed::begin();
        has_ = texts_->version_named(since_, watched(), path_);
    }
    awaitable<void> read(std::string& out) override {
        texts_->show_edits(watched(), *has_, out);
        co_return;
    }
};
} // namespace

objects::served_space* objects::find(std::string_view space) {
    for (auto& s : spaces_)
        if (s->name == space) return s.get();
    auto found = node_->spaces().find(std::string(space));
    if (found == node_->spaces().end()) return nullptr;
    dunlin::space itself(found->second, node_->weak_from_this());
    bool is_here = itself.executor() == node_->executor();
    auto begun = node_->seams().clock.wall_now().count();
    auto prefix = to_hex(view_of(node_->id())).substr(0, 8) + "-" + std::to_string(begun) + "-";
    spaces_.push_back(std::make_unique<served_space>(served_space{std::string(space),
                                                                  any_objects(itself),
                                                                  std::make_shared<shared_save>(itself),
                                                                  is_here,
                                                                  {},
                                                                  std::make_shared<edited_texts>(prefix)}));
    return spaces_.back().get();
}

/// Returns false if the path or the method is invalid, and writes the error to `a`.
bool objects::check(request const& q, target const& t, response& a) const {
    for (std::size_t n = 1; n < t.size(); ++n)
        if (t[n].empty())
            return a.problem(404, "The path has an empty part. Objects are at /v1/SPACE/TYPE/KEY."), false;
    if (t.size() > 4)
        return a.problem(404, "Objects are at /v1/SPACE/TYPE/KEY. A slash in a key is written as %2F."), false;
    if (!is_write(q)) return true;
    if (t.size() < 4) {
        a.add_header("Allow", "GET, HEAD, OPTIONS");
        return a.problem(405, "This can only be read. Objects, at /v1/SPACE/TYPE/KEY, can be changed."), false;
    }
    if (q.method != verb::patch && q.method != verb::delete_) {
        a.add_header("Allow", "GET, HEAD, PATCH, DELETE, OPTIONS");
        return a.problem(405, "Use PATCH to change an object, and DELETE to erase it."), false;
    }
    if (q.idempotency_key.data() && q.idempotency_key.empty())
        return a.problem(400, "The Idempotency-Key is empty. Send a new random text for each request."), false;
    bool is_ours = t[1].starts_with("dunlin") || t[2].starts_with("dunlin");
    if (is_ours) a.problem(403, "Spaces and types whose names begin with 'dunlin' can only be read here.");
    return !is_ours;
}

outcome objects::begin(request const& q, target& t, response& a) {
    if (!check(q, t, a)) return outcome::answered;
    if (t.size() == 1) {
        if (wants_websocket(q)) return outcome::upgrades;
        name_spaces(a);
        return outcome::answered;
    }
    auto s = find(t[1]);
    if (!s) {
        a.problem(404, "This node has no space " + in_quotes(t[1]) + ". GET /v1 lists those that it has.");
        return outcome::answered;
    }
    if (!is_write(q) && t.has("watch")) {
        if (!watch(t, a) || q.method == verb::head) return outcome::answered;
        return outcome::watches;
    }
    if (t.size() < 4 || !s->is_here || t.has("text")) return outcome::waits;
    if (is_write(q)) return change_now(*s, q, t, a);
    return !t.has_query() && read_now(*s, t, a) ? outcome::answered : outcome::waits;
}

/// Reads an object that is in memory. Returns false if the request has to wait.
bool objects::read_now(served_space& s, target const& t, response& a) const {
    auto& body = *s.all.space().body();
    // If the space is not synced yet, `type` is null, and the request has to wait for the peers.
    auto type = body.synced() ? body.find_type(t[2]) : nullptr;
    auto found = type ? body.find(*type, t[3]) : nullptr;
    if (!found || !found->shows()) return false;
    a.body = object_json(*found);
    a.body += '\n';
    return true;
}

awaitable<void> objects::finish(request const& q, target& t, response& a) {
    auto s = find(t[1]);
    try {
        if (auto saving = std::exchange(a.saving, nullptr))
            co_await saving->wait();
        else if (s->is_here)
            co_await answer(*s, q, t, a);
        else
            co_await run_on(s->all.space().executor(), answer(*s, q, t, a));
    } catch (boost::system::system_error const& e) {
        if (e.code() == asio::error::operation_aborted) throw;
        a.problem(e);
    } catch (std::exception const& e) { a.problem(500, e.what()); }
}

awaitable<void> objects::answer(served_space& s, request const& q, target& t, response& a) const {
    if (is_write(q))
        co_await change(s, q, t, a);
    else if (t.size() == 4 && t.has("text"))
        co_await read_text(s, t, a);
    else if (t.size() == 4)
        co_await read(s, t, a);
    else if (t.size() == 3)
        co_await list(s, t, a);
    else
        co_await name_types(s, a);
}

/// Returns the index for this field. If the program allows none, returns null and sets t.why().
served_index const* objects::index_of(target& t, std::string const& field) const {
    for (auto& one : indexes_)
        if (one.type->name() == t[2] && one.name() == field) return &one;
    t.refuse("Objects cannot be ordered by " + in_quotes(field) +
             ": the program allows that with gateway::order_by().");
    return nullptr;
}

void objects::name_spaces(response& a) const {
    std::vector<std::string> names;
    for (auto& [name, s] : node_->spaces()) names.push_back(name);
    append_names("spaces", names, a.body);
    a.body += "}\n";
}

awaitable<void> objects::name_types(served_space& s, response& a) const {
    auto names = co_await s.all.types(asio::use_awaitable);
    append_names("types", names, a.body);
    a.body += "}\n";
}

awaitable<void> objects::read(served_space& s, target& t, response& a) const {
    t.finish("watch");
    if (t.why()) co_return a.problem(t.why());
    std::string type(t[2]), key(t[3]);
    auto found = co_await s.all.open(type, key, asio::use_awaitable);
    if (!found.exists()) {
        bool is_linked = s.all.space().synced();
        co_return a.problem(404, "There is no " + in_quotes(type) + " with the key " + in_quotes(key) +
                                     (is_linked ? "." : " on this node, which has not heard from the others yet."));
    }
    a.body = found.json();
    a.body += '\n';
}

awaitable<void> objects::list(served_space& s, target& t, response& a) const {
    if (auto field = t.take("order")) {
        auto index = index_of(t, *field);
        if (t.why()) co_return a.problem(t.why());
        ordered_list rows(s.all.space(), *index, t);
        if (t.why()) co_return a.problem(t.why());
        co_return co_await rows.read(a);
    }
    page_cursor cursor;
    if (auto after = t.take_number("cursor", 0, std::uint64_t(INT64_MAX))) cursor.after = std::int64_t(*after);
    auto limit = t.take_number("limit", 1, page_max).value_or(page_usual);
    t.finish("cursor, limit, watch");
    if (t.why()) co_return a.problem(t.why());
    std::string type(t[2]);
    auto [keys, next] = co_await s.all.list(type, cursor, limit, asio::use_awaitable);
    append_names("keys", keys, a.body);
    if (next.end) {
        a.body += ",\"next\":null}\n";
    } else {
        a.body += ",\"next\":\"/v1/" + percent_encoded(t[1]) + "/" + percent_encoded(type) +
                  "?limit=" + std::to_string(limit) + "&cursor=" + std::to_string(next.after) + "\"}\n";
    }
}

std::unique_ptr<feed> objects::watch(target& t, response& a) {
    auto s = t.size() > 1 && t[0] == "v1" ? find(t[1]) : nullptr;
    t.take("watch");
    if (auto field = t.take("order"); s && field) {
        if (t.size() != 3)
            t.refuse("Only the list of a type has an order.");
        else if (!s->is_here)
            t.refuse("The order of a space with an executor of its own cannot be watched.");
        else if (auto index = index_of(t, *field)) {
            ordered_list rows(s->all.space(), *index, t);
            if (!t.why()) return rows.watch();
        }
    }
    auto text = t.size() == 4 ? t.take("text") : std::nullopt;
    auto since = text ? t.take("since") : std::nullopt;
    t.finish("watch, text, and with text also since");
    if (t.why()) return a.problem(t.why()), nullptr;
    if (!s || t.size() < 3 || t.size() > 4 || t[2].empty() || (t.size() == 4 && t[3].empty()))
        return a.problem(404, "Objects can be watched at /v1/SPACE/TYPE/KEY, and all of a type at /v1/SPACE/TYPE."),
               nullptr;
    std::string type(t[2]), key(t[3]);
    std::unique_ptr<feed> made;
    if (since)
        made = std::make_unique<edit_feed>(s->all, type, key, *text, *since, s->texts);
    else if (text)
        made = std::make_unique<text_feed>(s->all, type, key, *text, s->texts);
    else if (t.size() == 4)
        made = std::make_unique<object_feed>(s->all, type, key);
    else
        made = feed_of(s->all, type);
    if (!s->is_here) made = feed_elsewhere(s->all.space().executor(), std::move(made));
    return made;
}

} // namespace dunlin::web
