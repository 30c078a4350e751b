#include "objects.hpp"
#include "../../net/explain.hpp"
#include "../call/run_on.hpp"
#include "../node/node_body.hpp"
#include "../service/place.hpp"
#include "../shards/sharded_spaces.hpp"
#include "conditions.hpp"
#include "inspector.hpp"
#include "text_requests.hpp"
#include "type_requests.hpp"
#include <boost/asio/use_awaitable.hpp>

namespace dunlin::web {

namespace asio = boost::asio;

namespace {
std::string in_quotes(std::string_view text) { return "'" + printable(text) + "'"; }

awaitable<void> show_names(char const* what, std::vector<std::string> names, permit const* only, std::string& out) {
    out.append("{\"").append(what).append("\":[");
    for (auto const& name : names) {
        bool is_allowed = true;
        if (only) is_allowed = co_await only->allows_name(name);
        if (!is_allowed) continue;
        if (out.back() != '[') out += ',';
        append_json(name, out);
    }
    out += "]}\n";
}

void show_object(std::string json, response& a) {
    a.add_header("ETag", entity_tag(json));
    a.body = std::move(json);
    a.body += '\n';
}

std::shared_ptr<permit> permit_for(std::shared_ptr<applicant const> const& who, target const& t,
                                   access::action_type action) {
    if (!who) return nullptr;
    return std::make_shared<permit>(who, access{std::string(t[1]), std::string(t[2]), std::string(t[3]), action});
}

/// The name of the shard with this object, if this node takes calls for it. Otherwise it is empty.
std::string shard_held_here(node_body& node, target const& t) {
    auto& keeper = *node.sharded_spaces().keepers().at(std::string(t[1]));
    auto const number = sharding::shard_of_key(t[3], keeper.options().shards());
    node.sharded_spaces().calls().notice_pause();
    auto const shard = keeper.begin_call(number);
    if (shard) keeper.end_call(number);
    return shard ? shard->name() : "";
}

access::action_type action_of(request const& q, target const& t) {
    if (is_write(q)) return q.method == verb::patch ? access::change : access::erase;
    return t.size() == 4 ? access::read : access::list;
}
} // namespace

refusal check_names(gateway_options const& o, std::string_view space, std::string_view type) {
    if (space.starts_with("dunlin") || (type.starts_with("dunlin") && !is_of_jobs(type)))
        return {403, "The gateway does not show dunlin's own spaces and types. Use the tool `dunlin` to look at them."};
    if (is_of_jobs(type) && !o.serves_jobs())
        return {403, "This gateway does not show jobs. The program allows that with gateway_options::jobs(), and "
                     "`dunlin serve` with --jobs."};
    return {};
}

std::shared_ptr<objects::served_space> objects::find(std::string_view space) {
    if (node_->spaces.lost().contains(space)) return nullptr;
    auto& open = node_->spaces.all();
    auto is_open = [&](served_space const& s) {
        if (s.name == "main" || (s.is_here && !s.all.space().body()->stopped())) return true;
        auto it = open.find(s.name);
        return it != open.end() && it->second == s.all.space().body();
    };
    // This may be the last owner of a closed space, which must be destroyed on its own executor.
    auto forget_closed = [&](auto const& one) {
        if (is_open(*one.second)) return false;
        boost::asio::post(one.second->all.space().executor(), [body = one.second->all.space().body()] {});
        return true;
    };
    if (auto it = spaces_.find(space); it != spaces_.end()) {
        if (!forget_closed(*it)) return it->second;
        spaces_.erase(it);
    }
    if (spaces_.size() >= 2 * spaces_kept_) {
        boost::unordered::erase_if(spaces_, forget_closed);
        spaces_kept_ = spaces_.size();
    }
    auto found = open.find(std::string(space));
    if (found == open.end()) return nullptr;
    dunlin::space itself(found->second, node_->weak_from_this());
    bool is_here = itself.executor() == node_->context.executor;
    return spaces_[found->first] = std::make_shared<served_space>(
               served_space{found->first, any_objects(itself), std::make_shared<shared_save>(itself), is_here});
}

std::shared_ptr<objects::served_space> objects::find_for_client(std::string_view space) {
    bool const is_shard = space.find('#') != space.npos && node_->spaces.is_shard(std::string(space));
    // An ordinary space of that name is a mistake, and must not hide the shards.
    return is_shard || node_->names_sharded(space) ? nullptr : find(space);
}

/// Returns false if the path or the method is invalid, and writes the error to `a`.
bool objects::check(request const& q, target const& t, response& a) const {
    for (std::size_t n = 1; n < t.size(); ++n)
        if (t[n].empty())
            return a.problem(404, "The path has an empty part. Objects are at /v1/SPACE/TYPE/KEY."), false;
    if (t.size() > 4)
        return a.problem(404, "Objects are at /v1/SPACE/TYPE/KEY. A slash in a key is written as %2F."), false;
    if (auto why = unsupported(q)) return a.problem(why), false;
    if (auto why = check_names(options_, t[1], t[2])) return a.problem(why), false;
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
    if (is_of_jobs(t[2])) return a.problem(403, "Jobs can only be read here. Use /v1/dunlin.queues."), false;
    return true;
}

outcome objects::begin(request const& q, target& t, bool is_free, response& a) {
    if (!check(q, t, a)) return outcome::answered;
    if (t.size() == 1) return wants_websocket(q) ? outcome::upgrades : outcome::waits;
    bool const is_sharded = node_->names_sharded(t[1]);
    auto s = is_sharded ? nullptr : find_for_client(t[1]);
    if (!s && !is_sharded) {
        a.problem(404, "This node has no space " + in_quotes(t[1]) + ". GET /v1 lists those that it has.");
        return outcome::answered;
    }
    if (q.method == verb::get && t.take_switch("watch")) {
        if (!q.is_conditional) return outcome::watches;
        t.refuse("A watch has no conditions. Leave out If-Match and If-None-Match.");
    }
    if (t.why()) return a.problem(t.why()), outcome::answered;
    bool is_plain = is_free && !q.is_conditional && !q.has_tokens && !t.has("text") && !t.has("reach");
    if (t.size() < 4 || !is_plain) return outcome::waits;
    if (!s) s = find(shard_held_here(*node_, t));
    if (!s || !s->is_here) return outcome::waits;
    if (is_write(q)) return change_now(*s, q, t, a);
    return !t.has_query() && read_now(*s, t, a) ? outcome::answered : outcome::waits;
}

/// Reads an object that is in memory. Returns false if the request has to wait.
bool objects::read_now(served_space& s, target const& t, response& a) const {
    auto& body = *s.all.space().body();
    // If the space is not synced yet, `type` is null, and the request has to wait for the peers.
    auto type = body.synced() ? body.find_type(t[2]) : nullptr;
    auto found = type ? body.find(*type, t[3]) : nullptr;
    one_moment const moment(&body);
    if (!found || !found->shows()) return false;
    show_object(object_json(*found), a);
    return true;
}

awaitable<void> objects::finish(request const& q, target& t, std::shared_ptr<applicant const> who, response& a) {
    try {
        auto asks = permit_for(who, t, action_of(q, t));
        auto const tokens = q.has_tokens ? q.field(token_field).value_or("") : "";
        auto const served = find_for_client(t[1]);
        auto const shards = served ? nullptr : node_->sharded_address(t[1]);
        if (t.size() == 1) {
            co_await name_spaces(t, asks, a);
        } else if (shards && t.size() == 4) {
            co_await forward(*shards, q, t, asks, a);
        } else if (shards) {
            earlier_changes const earlier(t, tokens);
            query_scope const in(shards);
            co_await answer_about_many(in, t, asks, earlier, a);
        } else {
            if (!served) throw boost::system::system_error(make_error_code(node_errc::closed));
            call c{*served, q, t, a, asks, earlier_changes(t, tokens)};
            auto work = c.s.is_here ? answer(c) : run_on(c.s.all.space().executor(), answer(c));
            co_await std::move(work);
        }
        check_conditions(q, a);
    } catch (boost::system::system_error const& e) {
        if (e.code() == asio::error::operation_aborted) throw;
        a.problem(e);
    } catch (std::exception const& e) { a.problem(500, e.what()); }
}

awaitable<void> objects::answer(call& c) const {
    query_scope const in(c.s.all.space());
    if (is_write(c.q)) co_return co_await change(c);
    if (c.t.size() < 4) co_return co_await answer_about_many(in, c.t, c.asks, c.earlier, c.a);
    c.t.take_switch("watch"); // it is false, or the method is HEAD
    if (c.t.why()) co_return c.a.problem(c.t.why());
    if (c.asks) co_await c.asks->require();
    if (!c.earlier.empty()) co_await c.earlier.wait(in);
    co_await read(c);
}

awaitable<void> objects::answer_about_many(query_scope in, target& t, std::shared_ptr<permit> asks,
                                           earlier_changes const& earlier, response& a) const {
    t.take_switch("watch");
    if (t.why()) co_return a.problem(t.why());
    if (asks) co_await asks->require();
    if (!earlier.empty()) co_await earlier.wait(in);
    auto work = t.size() == 3 ? list(in, t, asks, a) : name_types(in, t, asks, a);
    co_await std::move(work);
}

awaitable<void> objects::name_spaces(target& t, std::shared_ptr<permit> asks, response& a) const {
    t.finish("");
    if (t.why()) co_return a.problem(t.why());
    if (asks) co_await asks->require();
    std::vector<std::string> names;
    for (auto& [name, s] : node_->spaces.all())
        if (!node_->spaces.is_shard(name) && !node_->names_sharded(name)) names.push_back(name);
    for (auto& one : node_->shard_figures())
        if (!one.stands_in) names.push_back(std::move(one.name));
    std::erase_if(names, [this](auto const& name) { return bool(check_names(options_, name, {})); });
    co_await show_names("spaces", std::move(names), asks.get(), a.body);
}

awaitable<void> objects::name_types(query_scope in, target& t, std::shared_ptr<permit> asks, response& a) const {
    t.finish("reach, deadline");
    if (t.why()) co_return a.problem(t.why());
    auto names = co_await service::ask(in, service::types_request());
    std::erase_if(names, [&](auto const& name) { return bool(check_names(options_, t[1], name)); });
    co_await show_names("types", std::move(names), asks.get(), a.body);
}

awaitable<void> objects::show_first_report(std::unique_ptr<feed> from, response& a) {
    co_await from->begin();
    co_await from->read(a.body);
    a.body += '\n';
}

awaitable<void> objects::read(call& c) {
    auto& t = c.t;
    std::optional<text_query> text;
    if (t.has("text")) text.emplace(t);
    t.finish("watch, reach, deadline, text, and with text also since and unit");
    if (t.why()) co_return c.a.problem(t.why());
    if (text) co_return co_await show_first_report(feed_of_text(c.s.all, t, *text, c.earlier.deadline()), c.a);
    service::object_request const one{std::string(t[2]), std::string(t[3])};
    auto json = co_await service::ask(c.s.all.space(), one);
    show_found(std::move(json), t, c.s.all.space().synced(), c.a);
}

void objects::show_found(std::string json, target const& t, bool is_synced, response& a) {
    if (json != "null") return show_object(std::move(json), a);
    a.problem(404, "There is no " + in_quotes(t[2]) + " with the key " + in_quotes(t[3]) +
                       (is_synced ? "." : " on this node, which has not heard from the others yet."));
}

awaitable<void> objects::list(query_scope in, target& t, std::shared_ptr<permit> asks, response& a) const {
    if (asks_for_index(t)) {
        auto const rows = ordered_list::of(in, indexes_, t, asks);
        if (!rows || t.why()) co_return a.problem(t.why());
        co_return co_await rows->read(a);
    }
    co_await answer_type_request(in, t, asks, a);
}

std::unique_ptr<feed> objects::feed_of_object(any_objects const& in, target& t, earlier_changes const& earlier) {
    std::string type(t[2]), key(t[3]);
    if (is_inspected(t)) return inspect(in, type, key);
    if (auto const pointer = t.take("holds")) return feed_that_holds(in, type, key, *pointer);
    if (t.has("text")) return feed_of_text(in, t, text_query(t), earlier.deadline());
    return std::make_unique<object_feed>(in, type, key);
}

/// May return null if it sets t.why().
std::unique_ptr<feed> objects::feed_of_type(query_scope const& in, target& t,
                                            std::shared_ptr<permit> const& asks) const {
    if (!asks_for_index(t)) return feed_of(in, std::string(t[2]), t.take_switch("listed"), asks);
    if (in.executor() != node_->context.executor)
        return t.refuse("The order of a space with an executor of its own cannot be watched."), nullptr;
    if (t.has("objects")) return t.refuse("A watch of an order has no objects. Watch those that you show."), nullptr;
    if (t.has("count") || t.has("count_by") || t.has("scan"))
        return t.refuse("Counts and scans cannot be watched. Watch the rows, or ask again."), nullptr;
    auto const rows = ordered_list::of(in, indexes_, t, asks);
    if (rows && !rows->can_be_watched())
        return t.refuse("This query cannot be watched, because it has `filter`, `aggregate`, `explain`, several "
                        "orders or `order=-FIELD`. Use `descending`, or watch the type and repeat the query."),
               nullptr;
    return rows ? rows->watch() : nullptr;
}

std::unique_ptr<feed> objects::watch(target& t, std::string_view tokens, std::shared_ptr<applicant const> const& who,
                                     response& a) {
    if (t.why()) return a.problem(t.why()), nullptr;
    bool has_names = t.size() >= 3 && t.size() <= 4 && !t[2].empty() && (t.size() == 3 || !t[3].empty());
    bool const is_target = has_names && (t[0] == "v1" || is_inspected(t));
    if (auto why = is_target ? check_names(options_, t[1], t[2]) : refusal()) return a.problem(why), nullptr;
    auto const s = is_target ? find_for_client(t[1]) : nullptr;
    auto const shards = is_target && !s ? node_->sharded_address(t[1]) : nullptr;
    if (!s && !shards && is_inspected(t))
        return a.problem(404, "This node has no space " + in_quotes(t[1]) + "."), nullptr;
    if (!s && !shards)
        return a.problem(404, "Objects can be watched at /v1/SPACE/TYPE/KEY, and all of a type at /v1/SPACE/TYPE."),
               nullptr;
    t.take_switch("watch");
    earlier_changes earlier(t, tokens);
    auto asks = permit_for(who, t, t.has("holds") ? access::change : access::watch);
    bool const sends_patches = t.size() == 4 && t.take_switch("patches");
    auto const in = s ? query_scope(s->all.space()) : query_scope(shards);
    auto made = t.size() == 3 ? feed_of_type(in, t, asks)
                : s           ? feed_of_object(s->all, t, earlier)
                              : forwarded_feed(*shards, t, earlier);
    t.finish(t.size() == 4 ? "watch, reach, deadline, patches, holds, text, and with text also since and unit"
                           : "watch, reach, deadline, listed, order");
    if (t.why()) return a.problem(t.why()), nullptr;
    if (s && !s->is_here) made = feed_elsewhere(in.executor(), std::move(made));
    if (sends_patches) made = feed_of_patches(std::move(made));
    if (shards && t.size() == 4) earlier = earlier_changes(t, {}); // the holder waits for them
    if (!asks && earlier.empty()) return made;
    return feed_when_admitted(std::move(made), asks, in, std::move(earlier));
}

} // namespace dunlin::web
