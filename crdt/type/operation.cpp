#include "operation.hpp"
#include "../error.hpp"
#include "../json/json_text.hpp"
#include "../json/parse_json.hpp"
#include "../json/time_text.hpp"
#include "../set.hpp"
#include "applying.hpp"
#include "kept_members.hpp"
#include "peer_rules.hpp"
#include "plain_operation.hpp"
#include "type_ops.hpp"
#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/monotonic_resource.hpp>
#include <boost/json/object.hpp>

namespace dunlin {

namespace {
[[noreturn]] void refuse(std::string const& text) { throw boost::system::system_error(crdt_errc::bad_operation, text); }

std::string shown(std::string_view text) { return short_json(boost::json::string_view(text)); }

operation read_operation(boost::json::value const& from) {
    auto o = from.if_object();
    if (!o) refuse(short_json(from) + R"( is not an operation such as {"op":"add","path":"/score","value":5})");
    operation one;
    for (auto& [name, value] : *o) {
        auto text = value.if_string();
        if (name == "value")
            one.argument = value;
        else if (name != "op" && name != "path")
            refuse("an operation has no member " + shown(name) + ": it has op, path and value");
        else if (!text)
            refuse("the " + std::string(name) + " of an operation is a string, not " + short_json(value));
        else if (name == "op")
            one.name = *text;
        else
            one.path = read_path(*text);
    }
    if (one.name.empty() || one.path.empty())
        refuse(short_json(from) + " needs an op and a path, such as " + R"({"op":"add","path":"/score","value":5})");
    return one;
}
} // namespace

std::vector<operation> operations_in(boost::json::value const& from) {
    auto list = from.if_array();
    std::vector<operation> all;
    if (!list) {
        all.push_back(read_operation(from));
        return all;
    }
    if (list->size() > operations_max)
        refuse(std::to_string(list->size()) + " operations are too many for one change: send at most " +
               std::to_string(operations_max));
    for (auto& one : *list) all.push_back(read_operation(one));
    return all;
}

std::vector<operation> read_operations(std::string_view json) {
    if (auto plain = read_plain_operation(json)) {
        std::vector<operation> all;
        all.push_back(std::move(*plain));
        return all;
    }
    std::string problem;
    unsigned char memory[1024]; // enough for a few operations, which then need no allocations while they are parsed
    boost::json::monotonic_resource there(memory, sizeof memory);
    auto from = read_json(json, problem, &there);
    if (!problem.empty()) refuse("the operations are not JSON: " + problem);
    return operations_in(from);
}

std::vector<std::string> read_path(std::string_view pointer) {
    std::vector<std::string> path;
    if (pointer.empty()) return path;
    auto wrong = [&](std::string const& why) { refuse("the path " + shown(pointer) + " " + why); };
    auto rest = pointer;
    if (rest.starts_with('/')) rest.remove_prefix(1);
    for (bool more = true; more;) {
        auto end = std::min(rest.find('/'), rest.size());
        std::string name;
        for (std::size_t k = 0; k < end; ++k) {
            if (rest[k] != '~') {
                name.push_back(rest[k]);
                continue;
            }
            auto next = ++k < end ? rest[k] : ' ';
            if (next != '0' && next != '1')
                wrong("has a ~ that is followed by neither 0 nor 1: write ~0 for ~, ~1 for /");
            name.push_back(next == '0' ? '~' : '/');
        }
        path.push_back(std::move(name));
        if (path.size() > path_names_max) wrong("has more than " + std::to_string(path_names_max) + " names");
        more = end < rest.size();
        rest.remove_prefix(more ? end + 1 : end);
    }
    return path;
}

std::string path_text(std::span<std::string const> path) {
    std::string text;
    for (auto& name : path) {
        text += '/';
        for (char c : name) {
            if (c == '~' || c == '/')
                text += c == '~' ? "~0" : "~1";
            else
                text += c;
        }
    }
    return text;
}

void apply(type_ops const& type, void* value, operation const& what, kind_registry const* kinds) {
    applying a(what, value, kinds);
    type.apply(a);
}

// ---- applying

static bool has_objects(boost::json::value const& v) {
    return v.is_object() || (v.is_array() && std::ranges::any_of(v.get_array(), has_objects));
}

std::string applying::place(std::size_t names) const { return shown(path_text(std::span(what_.path).first(names))); }

void applying::fail(std::string const& problem) const {
    if (secret_at_)
        refuse(place(secret_at_) + ": " + shown(what_.name) + " or its value does not fit this secret field");
    refuse(place(what_.path.size()) + ": " + problem);
}

void applying::enter(std::string_view type, std::string_view field, std::uint32_t id,
                     field_description const* described, field_rules const* rules) {
    described_ = described;
    type_ = type;
    field_ = field;
    id_ = id;
    rules_ = rules;
    keys_taken_ = 0;
    if (secret_at_ || !((described && described->is_secret) || (kinds && kinds->is_secret_at_peers(type, id)))) return;
    secret_at_ = done_;
    if (what_.relies_on_tag)
        refuse(place(done_) + ": an ETag does not cover this secret field; change it in a method, or without If-Match");
    if (is_checked() && argument() == secret_text)
        refuse(place(done_) + ": " + secret_text +
               " only stands for the hidden value; leave the field out to keep that");
}

void applying::check(logical_type const& as, bytes_view bytes) const {
    if (!is_checked() || as.problem_with(bytes).empty()) return;
    field_description{.is_secret = secret_at_ != 0}.check(std::string(type_).append(".").append(field_), as, bytes);
}

void applying::check_for_peers(bytes_view bytes, std::optional<std::size_t> key_level) const {
    if (kinds && kinds->peers && is_checked()) kinds->peers->check(type_, field_, id_, rules_, bytes, key_level);
}

logical_type const* applying::value_type() const { return described_ ? &described_->value : nullptr; }

/// JSON that leaves out a member of a model means its default.
bool applying::keeps_members(char kind) const {
    return what_.bytes ? kind != 's' || (described_ && !described_->value.model.empty())
                       : is_checked() && described_ && kind != 's' && has_members(described_->value);
}

std::size_t applying::choose(char const* type, std::initializer_list<char const*> names) const {
    if (!at_end()) fail(place(done_) + " is " + type + ", and nothing is below it");
    auto found = std::find(names.begin(), names.end(), what_.name);
    if (found != names.end()) return std::size_t(found - names.begin());
    std::string all;
    for (auto name : names) all += (all.empty() ? "" : ", ") + std::string(name);
    fail(std::string(type) + " has no operation " + shown(what_.name) + "; it has: " + all);
}

void applying::no_argument() const {
    if (!argument().is_null()) fail(shown(what_.name) + " takes no value, and got " + short_json(argument()));
}

std::int64_t applying::integer() const {
    if (auto const* const whole = argument().if_int64()) return *whole;
    auto text = argument().if_string();
    if (text && time_from_text(*text)) fail(shown(what_.name) + " takes a whole number, not the time " + shown(*text));
    return decoder(read('i', argument(), {}, nullptr)).i();
}

std::size_t applying::position(boost::json::value const& from) const {
    return decoder(read('u', from, {}, nullptr)).u();
}

bool applying::yes_or_no() const { return value('b')[0] != 0; }

std::string applying::read(char kind, boost::json::value const& from, value_hint const& of,
                           logical_type const* as) const {
    std::string problem;
    value_hint const declared{as && !of.holds ? as->sample() : std::string()};
    auto bytes = value_from_json(kind, from, declared.like.empty() ? of : declared, problem);
    // Another version of the program may have other members in its struct.
    if (std::string ignored; !bytes && !declared.like.empty() && (has_objects(from) || !as->is_complete()))
        bytes = value_from_json(kind, from, of, ignored);
    if (!bytes && as && as->without_optional().name == "duration")
        problem =
            short_json(from) + R"( is no duration that the field can hold; write "8:30:00", "PT8H30M" or nanoseconds)";
    if (!bytes) fail(shown(what_.name) + ": " + problem);
    return std::move(*bytes);
}

std::string applying::value(char kind, boost::json::value const& from, value_hint const& of) const {
    auto bytes = own_value(kind, from, of);
    check_for_peers(bytes, std::nullopt);
    return bytes;
}

std::string applying::own_value(char kind, boost::json::value const& from, value_hint const& of) const {
    if (auto const& bytes = what_.bytes) {
        if (!value_fits(kind, *bytes) || !check_value(kind, *bytes) || (of.holds && !of.holds(*bytes)))
            fail("the value is outside of what the type of this node's program can hold");
        return *bytes;
    }
    if (!described_ || keys_taken_ < described_->keys.size() || described_->value.kind != kind)
        return read(kind, from, of, nullptr);
    auto const& as = described_->value;
    if (what_.is_verbatim) return read(kind, from, of, &as);
    // In C++ and in `dunlin serve`, an int may be meant as a time.
    if (auto const& name = as.without_optional().name;
        from.is_string() && (name == "duration" || (name == "int" && described_->is_typed)))
        if (time_from_text(from.get_string())) fail(short_json(from) + " is a time, and this field holds none");
    if (!as.is_special() && as.inside.empty() && as.target.empty()) return read(kind, from, of, &as);
    auto bytes = read(kind, as.normalized(from), of, &as);
    check(as, bytes);
    return bytes;
}

std::string applying::element(char kind, boost::json::value const& from, value_hint const& of) const {
    auto bytes = value(kind, from, of);
    return minus_zeros::may_be_in(bytes) ? with_plain_zeros(kind, bytes) : bytes;
}

std::optional<std::string> applying::element_as_written(char kind, boost::json::value const& from,
                                                        bytes_view like) const {
    std::string problem;
    return value_from_json(kind, from, {std::string(like), {}}, problem);
}

std::string applying::next_key(char kind, value_type_test type) {
    auto const level = keys_taken_++;
    auto const* const as = described_ && level < described_->keys.size() ? &described_->keys[level] : nullptr;
    bool const is_special = as && as->kind == kind && !what_.is_verbatim && as->is_special();
    auto bytes = key(kind, is_special ? as->normalized_key(next()) : next(), type);
    if (is_special) check(*as, bytes);
    check_for_peers(bytes, level);
    return bytes;
}

std::string applying::key(char kind, std::string_view name, value_type_test type) const {
    std::string problem;
    auto bytes = value_from_key(kind, name, problem, type);
    if (!bytes) fail(problem);
    return minus_zeros::may_be_in(*bytes) ? with_plain_zeros(kind, *bytes) : std::move(*bytes);
}

} // namespace dunlin
