// Revert: takes objects of a running cluster back to their values in a backup or at a time of the archive.
#include "archive_source.hpp"
#include "terminal.hpp"
#include "transfer.hpp"
#include <boost/json.hpp>
#include <dunlin/crdt/json/json_text.hpp>
#include <iostream>

namespace cli {

namespace {
namespace json = boost::json;

char const* verb_of(planned_change::kind does) {
    return does == planned_change::kind::creates    ? "create"
           : does == planned_change::kind::replaces ? "replace"
                                                    : "erase";
}

void require_revertible(call const& c, connection& node) {
    auto const& type = c.words[2];
    auto const [first, end] = c.options.equal_range("--ignore");
    auto shapes = ask_fields(node, c.space(), type);
    for (auto const& f : shapes[type]) {
        if (f.kind == "B")
            throw std::runtime_error("'" + type + "' has the bounded_counter '" + f.name +
                                     "', whose rights cannot be taken back; correct it with `dunlin set`");
        if (std::any_of(first, end, [&](auto const& ignored) { return ignored.second == f.name; }))
            throw wrong_arguments{"--ignore is for fields that the program no longer has; a revert would erase '" +
                                  f.name + "'"};
    }
}

void show_plan(std::vector<planned_change> const& plan) {
    constexpr std::size_t lines_max = 20, value_max = 300;
    auto const brief = [](std::string const& value) {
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
    require_revertible(c, node);
    transfer_order order{{parts_of_source(c, source, c.space()), only_space(c.space(), c.space()), type}, c.space()};
    order.keys = {c.words.begin() + 3, c.words.end()};
    order.replaces = true;
    order.prunes = c.has("--prune");
    bool has_type = false, is_approved = false;
    order.from.begin_type = [&](auto const&) { has_type = true; };
    json::array planned;
    order.approves = [&](std::vector<planned_change> const& plan) {
        if (!has_type)
            throw std::runtime_error("'" + source + "' has no type '" + type + "' in the space '" + c.space() +
                                     "', so nothing was changed");
        for (auto const& one : plan) planned.push_back(json::object{{"change", verb_of(one.does)}, {"key", one.key}});
        if (!plan.empty()) show_plan(plan);
        return is_approved = plan.empty() || is_confirmed(c.has("--yes"));
    };
    auto const r = transfer(c, order);
    bool const is_done = is_approved && !r.missing && !r.different && !(order.prunes && r.only_in_target);
    if (r.only_in_target && !order.prunes)
        std::cerr << r.only_in_target << " objects did not exist then, and stay; --prune erases them.\n";
    if (r.objects + r.only_in_target + r.erased < order.keys.size())
        std::cerr << "Some of the keys have no object, neither then nor now.\n";
    std::cerr << (!is_approved      ? "Nothing was changed. To make these changes, add --yes.\n"
                  : planned.empty() ? "Nothing has to be changed.\n"
                  : is_done         ? "The objects have their earlier values.\n"
                                    : "The objects were written, but some have changed again meanwhile.\n");
    if (c.wants_json && print_json(json::object{{"applied", is_approved}, {"changes", std::move(planned)}})) return 1;
    return is_done ? 0 : 3;
}

} // namespace cli
