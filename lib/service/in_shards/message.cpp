#include "message.hpp"
#include "../../../crdt/json/json_text.hpp"
#include "../../../crdt/json/parse_json.hpp"
#include "../../../net/explain.hpp"
#include "../../shards/call_message.hpp"

namespace dunlin::service {

namespace {
constexpr unsigned has_names = 1, has_name = 2, has_bytes = 4, keeps_zero = 8, flags_end = 16;

/// The parts of a request that travel in another form.
struct flat_parts {
    std::string operations{}, words{}, checked{}, arguments{};
    std::optional<std::int64_t> deadline_ms{};
};

template <class Request> auto travelling(Request& r, flat_parts& f) {
    auto& c = r.condition;
    auto& again = r.repeat;
    return std::tie(r.type, r.key, r.action, f.operations, f.words, f.checked, f.arguments, c.life, c.if_match,
                    c.if_none_match, c.version, again.key, again.request, again.change, again.shows_current,
                    again.kept_max, again.is_retry, r.tokens, r.confirm, r.copies, r.waits_for_rights, f.deadline_ms,
                    r.shows_json, r.lines, r.has_new_key);
}

/// An optional could not hold a large object.
template <class Result> auto travelling(Result& r, std::string& json) {
    return std::tie(r.is, r.existed, r.exists, json, r.problem, r.value, r.snapshot, r.now_ms, r.token, r.has_entry,
                    r.is_spread);
}

std::string operations_bytes(std::vector<operation> const& all) {
    encoder out;
    operation const none;
    for (auto const* last = &none; auto const& one : all) {
        auto const shared = std::size_t(std::ranges::mismatch(one.path, last->path).in1 - one.path.begin());
        auto const more = std::span(one.path).subspan(shared);
        out.u(shared * flags_end | (more.empty() ? 0 : has_names) | (one.name == last->name ? 0 : has_name) |
              (one.bytes ? has_bytes : 0) | (one.keeps_zero ? keeps_zero : 0));
        if (!more.empty()) out.u(more.size());
        for (auto const& name : more) out.bytes(name);
        if (one.name != last->name) out.bytes(one.name);
        out.bytes(one.bytes ? *one.bytes : json_text(one.argument));
        last = &one;
    }
    return out.take();
}

std::vector<operation> read_checked_operations(bytes_view bytes) {
    constexpr std::size_t memory_max = 256 << 20; // each operation gets a copy of the names that it shares
    std::vector<operation> all;
    std::size_t memory = 0;
    operation one{{}, {}, {}, false, true};
    decoder in(bytes);
    while (!in.done()) {
        auto const head = in.u();
        one.path.resize(std::min<std::uint64_t>(head / flags_end, one.path.size()));
        for (auto n = head & has_names ? in.count(1) : 0; n; --n) one.path.emplace_back(in.bytes());
        if (head & has_name) one.name = in.bytes();
        auto& made = all.emplace_back(one);
        made.keeps_zero = head & keeps_zero;
        boost::system::error_code no_json;
        head& has_bytes ? void(made.bytes = in.bytes()) : void(made.argument = parse_json(in.bytes(), no_json));
        memory += one.name.size();
        for (auto const& name : one.path) memory += sizeof(std::string) + name.size();
        if (no_json || one.path.size() > path_names_max || memory > memory_max) in.fail();
    }
    if (!in.ok()) sharding::throw_other_types();
    return all;
}
} // namespace

std::string request_bytes(write_request const& r) {
    flat_parts f;
    if (auto const* const json = r.as<json_operations>()) f = {json->text, json->words};
    if (auto const* const list = r.as<operation_list>()) f.checked = operations_bytes(list->all);
    if (auto const* const values = r.as<draft>()) f.checked = operations_bytes(values->operations());
    if (auto const* const method = r.as<method_request>()) f.arguments = method->arguments;
    if (auto const* const edit = r.as<own_edit>()) f.arguments = edit->arguments;
    if (r.deadline) f.deadline_ms = r.deadline->count();
    return sharding::encoded_parts(travelling(r, f));
}

write_request read_write_request(bytes_view bytes) {
    write_request r;
    flat_parts f;
    sharding::decode_parts(bytes, travelling(r, f));
    if (r.action > write_action::call || r.confirm > confirmation::readable) sharding::throw_other_types();
    if (r.action == write_action::call)
        r.change = method_request{{}, std::move(f.arguments)};
    else if (!f.arguments.empty())
        r.change = own_edit{.arguments = std::move(f.arguments)};
    else if (!f.operations.empty())
        r.change = json_operations{std::move(f.operations), std::move(f.words)};
    else
        r.change = operation_list{read_checked_operations(f.checked)};
    if (f.deadline_ms) r.deadline = std::chrono::milliseconds(std::clamp<std::int64_t>(*f.deadline_ms, 0, INT32_MAX));
    return r;
}

std::string outcome_bytes(write_result const& done) {
    auto json = done.json.value_or("");
    return '=' + sharding::encoded_parts(travelling(done, json));
}

std::string outcome_bytes(boost::system::system_error const& failure) {
    auto const* const late = dynamic_cast<unconfirmed const*>(&failure);
    sharding::call_message const code{.kind = sharding::call_message::failed, .error = failure.code()};
    return '!' + sharding::encoded(code.bytes(), code_of(failure).message(), subject_of(failure),
                                   late ? std::optional(late->token) : std::nullopt);
}

write_result read_write_outcome(bytes_view bytes) {
    if (bytes.empty()) sharding::throw_other_types();
    if (bytes[0] == '=') {
        write_result done;
        std::string json;
        sharding::decode_parts(bytes.substr(1), travelling(done, json));
        if (!json.empty()) done.json = std::move(json);
        return done;
    }
    auto const [code, text, subject, token] =
        sharding::decoded<std::string, std::string, std::string, std::optional<std::string>>(bytes.substr(1));
    auto const sent = sharding::call_message::read(code);
    if (!sent || !sent->error) sharding::throw_other_types();
    auto const colon = text.find(": ");
    auto const why = text == sent->error.message()
                         ? sent->error
                         : reworded(sent->error, colon == text.npos ? text : text.substr(colon + 2));
    if (token) throw unconfirmed(why, *token);
    throw subject.empty() ? boost::system::system_error(why) : boost::system::system_error(why, subject);
}

} // namespace dunlin::service
