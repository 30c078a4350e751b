// Fuzzes the schema, from which a program learns types that it does not have, and the decoding of values of such types.
//
//   input := mode u8 | ...         mode mod 4
//     0  text                        a line of the schema object
//     1  kind                        the text of a kind
//     2  piece lines | state         lines := n x piece, which define the type T; the state is that of a map of T
//     3  piece lines | delta
//
// An accepted line must be found again by its field id. An accepted kind must keep its name, and its values can be
// created, written, read and joined. Further lines must not change the lines that are already known.
#include "parts.hpp"
#include <dunlin/lib/space/core/object/erasures.hpp>
#include <dunlin/lib/space/core/schema/schema.hpp>

namespace {
using namespace fuzz;

bool add(kind_registry& told, bytes_view text) {
    schema_line l;
    if (!read_line(text, l)) return false;
    std::string again(l.type);
    again.push_back('\0'), again.append(l.name).push_back('\0'), again.append(l.kind);
    must(again == text, "a line is not what it was read from");
    if (!told.add(l.type, l.name, l.kind)) return false;
    auto found = told.find(l.type, field_id(l.name, l.kind));
    must(found && found->name == l.name && found->type->kind() == l.kind, "a line that was taken is not found");
    must(told.add(l.type, l.name, l.kind), "a line is refused the second time");
    return true;
}

int one_line(bytes_view text) {
    kind_registry told;
    return add(told, text) ? 0 : -1;
}

int one_kind(bytes_view text) {
    kind_registry told;
    auto p = told.kind(text);
    if (!p) {
        must(!told.add("T", "x", text), "a kind that is none makes a field");
        return -1;
    }
    must(p->kind() == text && told.kind(text) == p, "a kind has two names, or two parts");
    if (p->nested() == p) return 0; // a struct cannot stand alone as a value
    held value(*p);
    must(!p->live(value.get()) && p->vacant(value.get()), "what is new is not empty");
    boost::json::serialize(value.json());
    return 0;
}

std::unique_ptr<kind_registry> lines_of(bytes_view said) {
    auto told = std::make_unique<kind_registry>();
    input lines(reinterpret_cast<std::uint8_t const*>(said.data()), said.size());
    for (int n = 0; n < 32 && !lines.done(); ++n) add(*told, lines.piece());
    return told;
}
} // namespace

int fuzz_one(std::uint8_t const* data, std::size_t size) {
    input in(data, size);
    auto mode = in.u8() % 4;
    if (mode == 0) return one_line(in.rest());
    if (mode == 1) return one_kind(in.rest());
    auto told = lines_of(in.piece());
    auto& p = *told->kind("Ms{T}");
    auto const bytes = in.rest();
    object_type type;
    type.name = "T";
    may_erase_object(type, *told, bytes);
    return mode == 2 ? state_of_part(p, bytes, *told) : delta_of_part(p, bytes, *told);
}

std::vector<std::string> fuzz_samples() {
    std::vector<std::string> out;
    std::string lines;
    for (auto& l : schema_lines(struct_of<sampled::inner>())) {
        out.push_back(std::string(1, '\0') + l);
        lines += piece(l);
    }
    for (auto& l : schema_lines(struct_of<sampled::every>())) out.push_back(std::string(1, '\0') + l);
    for (auto k : kinds) out.push_back(std::string(1, '\1') + k);
    out.push_back("\1MiMuMbMdMsMyMvMsC"), out.push_back("\1{a name}");
    lines += piece(std::string("T\0e\0Ms{T}", 9)) + piece(std::string("T\0a\0Rs", 6));
    each_sample([&](std::size_t kind, bool is_state, bytes_view bytes) {
        if (std::string_view(kinds[kind]) == "Ms{T}")
            out.push_back((is_state ? "\2" : "\3") + piece(lines).append(bytes));
    });
    return out;
}
