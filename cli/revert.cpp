// Revert: takes objects of a running cluster back to their values in a backup or at a time of the archive.
#include "archive_source.hpp"
#include "terminal.hpp"
#include "transfer.hpp"
#include <boost/json.hpp>
#include <dunlin/crdt/json/json_text.hpp>
#include <dunlin/crdt/json/time_text.hpp>
#include <dunlin/crdt/type/description.hpp>
#include <dunlin/lib/figures/alarm_lines.hpp>
#include <dunlin/net/system.hpp>
#include <iostream>

namespace cli {

namespace {
namespace json = boost::json;

char const* verb_of(planned_change::kind does) {
    return does == planned_change::kind::creates    ? "create"
           : does == planned_change::kind::replaces ? "replace"
                                                    : "erase";
}

using field_list = std::vector<dunlin::field_shape>;
using plan_steps = std::vector<planned_change>;

void require_revertible(call const& c, field_list const& fields) {
    auto const& type = c.words[2];
    auto const [first, end] = c.options.equal_range("--ignore");
    for (auto const& f : fields) {
        if (f.kind == "B")
            throw std::runtime_error("'" + type + "' has the bounded_counter '" + f.name +
                                     "', whose rights cannot be taken back; correct it with `dunlin set`");
        if (std::any_of(first, end, [&](auto const& ignored) { return ignored.second == f.name; }))
            throw wrong_arguments{"--ignore is for fields that the program no longer has; a revert would erase '" +
                                  f.name + "'"};
    }
}

/// Finds out before the first write whether each object can have its earlier unique values.
class unique_values {
public:
    explicit unique_values(field_list const& fields) : fields_(fields) {}
    void note_present(stored_object const& o) { note(o, present_); }
    void note_earlier(stored_object const& o) { note(o, earlier_); }

    /// Returns true if an object needs a value that another gives up.
    bool check(plan_steps const& plan) const {
        std::set<std::string> changed;
        for (auto const& one : plan) changed.insert(one.key);
        bool has_swap = false;
        for (auto const& [value, key] : earlier_) {
            auto const holder = present_.find(value);
            if (holder == present_.end() || holder->second == key || !changed.contains(key)) continue;
            if (!changed.contains(holder->second))
                throw std::runtime_error("'" + holder->second + "' now has the unique " + value.first + " that '" +
                                         key +
                                         "' had, so nothing was changed; revert both, or change that value first");
            has_swap = true;
        }
        return has_swap;
    }

private:
    using keys = std::map<std::pair<std::string, std::string>, std::string>; // by field and value
    field_list const& fields_;
    keys present_, earlier_;

    void note(stored_object const& o, keys& in) const {
        for (auto const& f : fields_)
            if (auto const* const value = o.value.if_contains(f.name); f.is_unique && value && !value->is_null())
                in[{f.name, dunlin::json_text(*value)}] = o.key;
    }
};

bool has_expired(stored_object const& o, field_list const& fields) {
    return std::ranges::any_of(fields, [&](auto const& f) {
        auto const* const deadline = f.kind == "Ei" ? o.value.if_contains(f.name) : nullptr;
        auto const ns =
            deadline && deadline->is_string() ? dunlin::time_from_text(deadline->get_string()) : std::nullopt;
        return ns && std::chrono::nanoseconds(*ns) <= dunlin::machine_clock().wall_now();
    });
}

void warn_of_cascades(connection& node, std::string const& type) {
    auto const rules = node.json({"rules"});
    for (auto const& one : rules.at("fields").as_array()) {
        auto const child = plain_text(one.at(1)), name = plain_text(one.at(2));
        auto shapes = ask_fields(node, plain_text(one.at(0)), child);
        for (auto const& f : shapes[child])
            if (f.name == name && f.parent == type)
                std::cerr << "These erases also follow the reference " << shown_text(child + "." + name)
                          << ", and may cascade. To keep those objects, first revert " << shown_text(child) << ".\n";
    }
}

/// Classes are reverted one by one, so a parent may still be missing. Returns false in that case.
bool has_all_parents(call const& c, connection& node, field_list const& fields, std::set<std::string> const& written) {
    constexpr std::size_t lines_max = 20;
    std::size_t orphans = 0;
    for (auto const& f : fields)
        for (json::value cursor = ""; !f.parent.empty() && f.kind[0] == 'R' && !written.empty() && !cursor.is_null();) {
            auto const page = node.json({"rules", c.space(), c.words[2], f.name, plain_text(cursor)});
            for (auto const& one : page.at("orphans").as_array())
                if (written.contains(plain_text(one.at(0))) && ++orphans <= lines_max)
                    std::cerr << shown_text("'" + plain_text(one.at(0)) + "' refers to " + f.parent + " '" +
                                            plain_text(one.at(1)) + "'")
                              << ", which does not exist; revert that too.\n";
            cursor = page.at("next");
        }
    return !orphans;
}

bool has_secret(dunlin::struct_shapes const& shapes, dunlin::field_shape const& f, int levels_left = 16) {
    if ((f.described && f.described->is_secret) || !levels_left) return true;
    auto kind = std::string_view(f.kind);
    while (!dunlin::child_kind(kind).empty()) kind = dunlin::child_kind(kind);
    auto const inner = shapes.find(dunlin::struct_name(kind));
    return inner != shapes.end() && std::ranges::any_of(inner->second, [&](auto const& member) {
               return has_secret(shapes, member, levels_left - 1);
           });
}

/// A name such as `token:Rs` is an earlier type of that field.
std::string without_secrets(std::string const& object, dunlin::struct_shapes const& shapes, field_list const& fields) {
    auto const stem = [](std::string_view name) { return name.substr(0, name.find(':')); };
    auto value = json::parse(object, {}, {.max_depth = 256});
    for (auto& member : value.as_object())
        for (auto const& f : fields)
            if (stem(f.name) == stem(member.key()) && has_secret(shapes, f)) member.value() = dunlin::secret_text;
    return dunlin::json_text(value);
}

/// The archive cannot tell a quiet time from one in which it got nothing, so the node must confirm that.
void require_archived_time(call const& c, connection& node) {
    using namespace std::chrono;
    auto const now = dunlin::machine_clock().wall_now(), at = read_time(c.option("--at"), now);
    auto const last = ceil<seconds>(found_in_archive().last_change);
    if (!found_in_archive().warnings.empty() && !c.has("--skip-damaged"))
        throw std::runtime_error("the archive may lack changes from before that time, and a revert would undo them "
                                 "too. Nothing was changed. To go on all the same, add --skip-damaged");
    if (at <= last) return;
    auto const status = node.json({"status", "quick"});
    auto const* archive = status.as_object().if_contains("archive");
    auto const bare = [](std::string url) { return url.erase(url.find_last_not_of('/') + 1); };
    if (archive && (bare(plain_text(archive->at("address"))) != bare(c.words[1]) ||
                    archive->at("generation").to_number<std::uint64_t>() != found_in_archive().generation))
        archive = nullptr;
    if (archive &&
        duration<double>(archive->at("lag_seconds").to_number<double>()) <= std::max<milliseconds>(now - at, 0s))
        return;
    throw std::runtime_error(std::string(archive
                                             ? "the archive lacks changes of this node from before that time"
                                             : "this node does not write to that archive, which may lack its changes") +
                             ", and a revert would undo them too. Nothing was changed. To go back to the last change "
                             "that the archive has, pass --at " +
                             dunlin::time_text(last));
}

void show_plan(plan_steps const& plan, dunlin::struct_shapes const& shapes, field_list const& fields) {
    constexpr std::size_t lines_max = 20, value_max = 300;
    auto const brief = [&](std::string const& object) {
        auto const value = without_secrets(object, shapes, fields);
        return shown_text(value.size() > value_max ? value.substr(0, value_max) + "..." : value);
    };
    std::map<std::string, std::size_t> counts;
    for (auto const& one : plan) {
        if (++counts[verb_of(one.does)] > lines_max) continue;
        std::cerr << "  " << verb_of(one.does) << " " << shown_text(one.key) << "\n";
        if (!one.now.empty()) std::cerr << "      now   " << brief(one.now) << "\n";
        if (!one.then.empty()) std::cerr << "      then  " << brief(one.then) << "\n";
    }
    std::cerr << "This would create " << counts["create"] << " objects, replace " << counts["replace"] << ", and erase "
              << counts["erase"] << ".\n";
}
} // namespace

int revert(call const& c) {
    auto const &source = c.words[1], &type = c.words[2];
    if (is_archive(source) && !c.has("--at"))
        throw wrong_arguments{"name the time with --at, such as --at 2027-01-05T14:30:00Z"};
    catch_interrupts();
    auto node = c.connect();
    auto const shapes = ask_fields(node, c.space(), type);
    auto const& fields = shapes.at(type);
    require_revertible(c, fields);
    transfer_order order{{parts_of_source(c, source, c.space()), only_space(c.space(), c.space()), type}, c.space()};
    order.keys = {c.words.begin() + 3, c.words.end()};
    order.replaces = true;
    order.prunes = c.has("--prune");
    bool has_type = false, has_swap = false, is_approved = false;
    order.from.begin_type = [&](auto const&) { has_type = true; };
    unique_values unique(fields);
    std::set<std::string> expired, written;
    order.sees_target = [&](auto const& o) { unique.note_present(o); };
    order.spares = [&](auto const& o) {
        has_expired(o, fields) ? void(expired.insert(o.key)) : unique.note_earlier(o);
        return expired.contains(o.key);
    };
    order.swaps_values = [&] { return has_swap; };
    json::array planned;
    order.approves = [&](plan_steps const& plan) {
        auto const lack = "'" + source + "' has no type '" + type + "' in the space '" + c.space() + "'";
        if (!has_type && !c.has("--prune")) throw std::runtime_error(lack + ", so nothing was changed");
        if (!has_type) std::cerr << shown_text(lack) << ".\n";
        if (auto fresh = c.connect(); is_archive(source) && !plan.empty()) require_archived_time(c, fresh);
        has_swap = unique.check(plan);
        for (auto const& one : plan) {
            planned.push_back(json::object{{"change", verb_of(one.does)}, {"key", one.key}});
            if (one.does != planned_change::kind::erases) written.insert(one.key);
        }
        if (!plan.empty()) show_plan(plan, shapes, fields);
        if (auto fresh = c.connect(); written.size() < plan.size()) warn_of_cascades(fresh, type);
        if (!expired.empty())
            std::cerr << expired.size()
                      << " objects are left as they are, because their earlier deadlines have passed.\n";
        return is_approved = plan.empty() || is_confirmed(c.has("--yes"));
    };
    auto const r = transfer(c, order);
    bool const is_done = is_approved && !r.missing && !r.different && !(order.prunes && r.only_in_target);
    auto again = c.connect(); // the question may have taken long
    bool const is_whole = !is_approved || has_all_parents(c, again, fields, written);
    if (r.only_in_target && !order.prunes)
        std::cerr << r.only_in_target << " objects did not exist then, and stay; --prune erases them.\n";
    if (r.objects + r.only_in_target + r.erased + expired.size() < order.keys.size())
        std::cerr << "Some of the keys have no object, neither then nor now.\n";
    std::cerr << (!is_approved      ? "Nothing was changed. To make these changes, add --yes.\n"
                  : planned.empty() ? "Nothing has to be changed.\n"
                  : is_done         ? "The objects have their earlier values.\n"
                                    : "The objects were written, but some have changed again meanwhile.\n");
    if (c.wants_json && print_json(json::object{{"applied", is_approved}, {"changes", std::move(planned)}})) return 1;
    return is_done && is_whole ? 0 : 3;
}

} // namespace cli
