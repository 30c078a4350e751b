#include "translators.hpp"
#include "../../../net/explain.hpp"
#include "../in_space/space_place.hpp"

namespace dunlin::service {

namespace {
using octet_list = std::vector<std::uint8_t>;

std::string older_write_function(std::string const& type) { return "write " + type.substr(0, 200); }

void put_content(field_content const& content, encoder& out) {
    out.u(content.values.size());
    for (auto const& one : content.values) {
        out.u8(std::uint8_t(one.kind()));
        out.bytes(one.bytes());
    }
    out.u(content.parts.size());
    for (auto const& part : content.parts) put_content(part, out);
}

field_content take_content(decoder& in, unsigned depth = 0) {
    field_content content;
    if (depth > depth_max) in.fail();
    for (auto n = in.count(2); n && in.ok(); --n) {
        auto const kind = char(in.u8());
        content.values.emplace_back(kind, std::string(in.bytes()));
    }
    for (auto n = in.count(2); n && in.ok(); --n) content.parts.push_back(take_content(in, depth + 1));
    return content;
}

bool has_form(field_form const& form, field_content const& content) {
    char const kind = letter_of(form) == 'E' ? 'd' : letter_of(form) == 'A' ? 's' : form.value_kind;
    for (std::size_t at = 0; at < content.parts.size(); ++at) {
        auto const* const part = at < form.members.size() ? form.members[at].form : form.child;
        if (!part || !has_form(*part, content.parts[at])) return false;
    }
    return std::ranges::all_of(content.values, [&](dynamic_value const& one) { return one.kind() == kind; });
}

draft read_older_draft(dynamic_type type, bytes_view bytes) {
    draft all{type, {}};
    decoder in(bytes);
    while (!in.done()) {
        auto const& member = type.form().at(in.bytes());
        all.fields.emplace_back(&member, take_content(in));
        if (!has_form(*member.form, all.fields.back().second)) in.fail();
    }
    if (!in.ok()) sharding::throw_other_types();
    return all;
}

// ---- at the holder

awaitable<std::string> answer_older_write(dynamic_type type, space here, std::string arguments,
                                          std::shared_ptr<sharding::call_ticket>) {
    auto const [key, how, bytes] = sharding::decoded<std::string, std::string, std::string>(arguments);
    write_request r{type.name(), key,
                    how == "erase"    ? write_action::erase
                    : how == "create" ? write_action::create
                                      : write_action::update};
    // As operations, because the older program may write what the newer one refuses.
    r.change = operation_list{read_older_draft(type, bytes).operations()};
    r.lines.emplace();
    auto const done = co_await in_space::write(here, r);
    if (r.action != write_action::erase && !done.exists) throw_not_found(r.type, r.key);
    co_return sharding::encoded(done.snapshot, done.now_ms);
}

awaitable<std::string> answer_older_method(std::string type, method_code method, space here, std::string arguments,
                                           std::shared_ptr<sharding::call_ticket> ticket) {
    auto const sent = sharding::decoded<std::string, octet_list>(arguments);
    std::string const values(std::get<1>(sent).begin(), std::get<1>(sent).end());
    write_request r{type, std::get<0>(sent), write_action::call};
    r.lines.emplace();
    r.change = method_request{.run = [&](pinned o) { return method({here, std::move(o), values, ticket, true}); }};
    auto const done = co_await in_space::write(here, r);
    co_return sharding::encoded(octet_list(done.value.begin(), done.value.end()));
}

// ---- at the caller

awaitable<std::string> call_older(sharding::address const& in, write_request const& r, std::string function,
                                  std::string arguments) {
    return sharding::call(in, sharding::shard_of(in, r.key), std::move(function), std::move(arguments), r.patience);
}

awaitable<write_result> send_older_draft(sharding::address in, write_request const& r, draft const& values) {
    encoder out;
    for (auto const& [member, content] : values.fields) {
        out.bytes(member->name);
        put_content(content, out);
    }
    std::string const how = r.action == write_action::erase    ? "erase"
                            : r.action == write_action::create ? "create"
                                                               : "update";
    auto const answer =
        co_await call_older(in, r, older_write_function(r.type), sharding::encoded(r.key, how, out.take()));
    write_result done{.exists = r.action != write_action::erase};
    std::tie(done.snapshot, done.now_ms) = sharding::decoded<std::string, std::int64_t>(answer);
    co_return done;
}

awaitable<write_result> send_older_method(sharding::address in, write_request const& r, method_request const& m) {
    auto const arguments = sharding::encoded(r.key, octet_list(m.arguments.begin(), m.arguments.end()));
    auto const answer = co_await call_older(in, r, r.type + "." + m.name, arguments);
    decoder outcome(answer); // it may be larger than a value
    outcome.u8();
    co_return write_result{.value = std::string(outcome.bytes())};
}

/// Such a holder keeps no reply. It can only be asked beforehand whether the object exists.
awaitable<write_result> send_older_words(sharding::address in, write_request const& r) {
    if (r.condition.if_match) {
        object_request const one{r.type, r.key};
        query_scope const scope(std::make_shared<sharding::address const>(in));
        auto const json = co_await ask(scope, one);
        if (json == "null") co_return write_result{verdict::no_match};
    }
    bool const erases = r.action == write_action::erase;
    std::vector<std::string> words{erases ? "erase" : "set", in.name, r.type, r.key};
    if (auto const* const json = r.as<json_operations>())
        words.insert(words.end(), {json->text, json->words.empty() ? "[]" : json->words});
    auto const answer = co_await call_older(in, r, "dunlin.tool", sharding::encoded(words));
    auto const [failed, text] = sharding::decoded<bool, std::string>(answer);
    constexpr std::string_view taken = "dunlin.node.taken: ";
    if (failed && text.starts_with(taken))
        throw boost::system::system_error(reworded(node_errc::taken, text.substr(taken.size())));
    if (failed) throw boost::system::system_error(reworded(crdt_errc::bad_operation, "says the holder"), text);
    write_result done{.existed = text != R"({"erased":0})", .exists = !erases && text != "null"};
    if (r.shows_json) done.json = text;
    co_return done;
}
} // namespace

awaitable<write_result> write_at_older_holder(sharding::address in, write_request const& r) {
    auto const& wanted = r.condition;
    bool const needs_more = (wanted.if_none_match && !r.shares_life()) || wanted.unwritten || r.copies ||
                            (wanted.if_match && !std::ranges::count(*wanted.if_match, "*"));
    if (auto const* const method = r.as<method_request>()) return send_older_method(std::move(in), r, *method);
    if (auto const* const values = r.as<draft>(); values && !needs_more)
        return send_older_draft(std::move(in), r, *values);
    if (!r.declared && !needs_more) return send_older_words(std::move(in), r);
    throw boost::system::system_error(
        reworded(node_errc::older_member,
                 "a holder of this shard has an older release, which cannot make this change; update it"));
}

void offer_older_writes(sharding::address const& in, dynamic_type type) {
    sharding::offer_with_ticket(in, older_write_function(type.name()), std::bind_front(answer_older_write, type));
}

void offer_older_method(sharding::address const& in, std::string const& type, std::string const& name,
                        method_code const& code) {
    sharding::offer_with_ticket(in, type + "." + name, std::bind_front(answer_older_method, type, code));
}

} // namespace dunlin::service
