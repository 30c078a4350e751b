// Fuzzes operations: JSON from outside that changes fields by name (crdt/type/operation.hpp).
//
//   input := the text of one operation, or of a list of them
//
// Each input runs on a replica that has the C++ struct and on one that does not. A refused operation must change
// nothing. Other nodes must accept the changes of an operation, and the resulting state must load again.
#include "parts.hpp"
#include <dunlin/crdt/json/parse_json.hpp>
#include <dunlin/crdt/type/operation.hpp>

namespace {
using namespace fuzz;

struct_ops const& declared() { return struct_of<sampled::every>(); }

kind_registry const& schema() {
    static kind_registry s;
    static bool const made = [] {
        bool all = true;
        for (auto type : {&declared(), &struct_of<sampled::inner>()})
            for (auto& m : type->members()) all = s.add(type->name(), m.name, m.type->kind()) && all;
        return all;
    }();
    must(made, "the kinds of the struct");
    return s;
}

/// Applies the operations to `by`, and sends the change to `other`. Returns false if an operation was refused.
bool changes(rig::replica& by, rig::replica& other, std::vector<operation> const& all) {
    auto before = by.save();
    bool refused = false;
    auto made = by.atomic([&] {
        try {
            for (auto& one : all) apply(by.at().type(), by.at().value(), one, &schema());
        } catch (boost::system::system_error const& e) {
            must(e.code().category() == crdt_category(), "an error that is none of a value");
            refused = true;
        }
        return !refused;
    });
    if (refused) must(by.save() == before, "what was refused has changed something");
    if (made) must(other.absorb(*made) == rig::absorbed::yes, "another node refuses the change");
    rig::replica again(rig::writer(9), {&by.at().type()}, 0, &schema());
    again.join(by.save());
    must(again.save() == by.save(), "the state is read back as another one");
    return !refused;
}
} // namespace

int fuzz_one(std::uint8_t const* data, std::size_t size) {
    std::string_view const text(reinterpret_cast<char const*>(data), size);
    std::vector<operation> all;
    try {
        all = read_operations(text);
    } catch (boost::system::system_error const& e) {
        must(e.code() == crdt_errc::bad_operation, "an error that is not about the operation");
        return -1;
    }
    std::string problem;
    auto const tree = read_json(text, problem);
    must(problem.empty(), "operations were read from text that is not JSON");
    auto const is_same = [](operation const& a, operation const& b) {
        return a.path == b.path && a.name == b.name && a.argument == b.argument;
    };
    must(std::ranges::equal(all, operations_in(tree), is_same), "the text and its tree have different operations");
    static struct_ops const nothing("every");
    rig::replica with(rig::writer(1), {&declared()}, 0, &schema()), without(rig::writer(2), {&nothing}, 2, &schema());
    auto first = with.turn([&] { sampled::change(with.get<sampled::every>(), 1); });
    must(first && without.absorb(*first) == rig::absorbed::yes, "the first entry is refused");
    bool accepted = changes(with, without, all);
    accepted = changes(without, with, all) || accepted;
    return accepted ? 0 : -1;
}

std::vector<std::string> fuzz_samples() {
    std::vector<std::string> out;
    auto add = [&](std::string const& op, std::string const& path, std::string const& value) {
        out.push_back(R"({"op":")" + op + R"(","path":")" + path + R"(","value":)" + value + "}");
    };
    add("add", "/sum", "-5");
    add("enable", "/on", "null");
    add("set", "/number", "9223372036854775807");
    add("set", "/size", "18446744073709551615");
    add("set", "/real", "1.5e-7");
    add("set", "/name", R"({"$bytes":"/wA="})");
    add("set", "/at", R"({"x":1,"y":-2})");
    add("set", "/perhaps", R"({"x":1})");
    add("insert", "/points", R"({"x":3,"y":0})");
    add("set", "/numbers", "[1,2,-3]");
    add("add", "/bag/a~1b", "7");
    add("erase", "/bag", R"("sword")");
    add("insert", "/groups/5/", R"("x")");
    add("enable", "/deep/a/-1", "null");
    add("add", "/inners/sword/c/x", "1");
    add("raise", "/high", "7");
    add("lower", "/low", R"("a")");
    add("set", "/all", R"(["one"])");
    add("erase", "/allowed_by/sword", "1");
    add("deposit", "/purse", "5");
    add("spend", "/purse", "1");
    add("set", "/seen", R"({"x":3,"y":4})");
    add("reset", "/price", "null");
    out.push_back("[" + out[0] + "," + out[9] + "," + out[11] + "]");
    return out;
}
