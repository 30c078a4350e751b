// How a program handles kinds of fields and values that only a later version knows.
#include "../heap_bytes.hpp"
#include "later.hpp"
#include "play.hpp"
#include <gtest/gtest.h>

namespace later_kind_test {
using namespace rig;

dunlin::kind_registry const& told() {
    static dunlin::kind_registry s;
    for (auto type : {&dunlin::struct_of<later::order>(), &dunlin::struct_of<later::item>()})
        for (auto& m : type->members())
            must(s.add(type->name(), m.name, m.type->kind()), "a later kind is refused", m.type->kind());
    return s;
}

void change(later::order& x, chance& c) {
    auto k = pick(c, "a", "b");
    auto n = draw(c, 3);
    switch (draw(c, 12)) {
    case 0:
        return void(x.lines.erase(n));
    case 1:
        return x.lines.clear();
    case 2:
        return void(x.lists.erase(k));
    case 3:
        return void(x.items.erase(k));
    case 4:
        x.paid.clear();
        return x.total.reset();
    case 5:
        void(x.paid.insert({n}));
        return void(x.coins[{n}] += 1);
    case 6:
        return void(x.total = later::money{n});
    case 7:
        return void(x.lists[k][n] = k);
    case 8:
        return void(x.items[k]->steps[n] = k);
    case 9:
        return void(x.items[k]->price = later::money{n});
    default:
        return void(x.lines[n] = k);
    }
}

void change(earlier::order& x, chance& c) {
    auto k = pick(c, "a", "b");
    switch (draw(c, 4)) {
    case 0:
        return void(x.items.erase(k));
    case 1:
        return x.items.clear();
    default:
        void(x.changes += 1);
        return void(x.items[k]->uses += 1);
    }
}

/// True if this kind accepts a delta that only erases one element.
bool takes_an_erase(std::string_view kind) {
    dunlin::encoder out;
    out.u(2);
    out.i(5);
    out.u(2);
    out.u(1);
    out.u(1);
    dunlin::kind_registry s;
    dunlin::decoder in(out.view());
    dunlin::delta_validator c{in, 2, 10};
    s.kind(kind)->check(c);
    return in.finished();
}

/// The heap bytes that a register of this kind reports when it holds a value of 1000 bytes.
std::size_t weight_of_a_register(char const* kind) {
    dunlin::kind_registry s;
    auto& type = *s.kind(kind);
    dunlin::encoder out;
    out.u(1);
    out.u(0);
    out.bytes(std::string(1000, 'x'));
    dunlin::decoder in(out.view());
    std::vector<std::uint32_t> const slots{0};
    dunlin::delta_reader a{in, slots, dunlin::dot(0, 1), 1, dunlin::writers::none, &s};
    auto v = ::operator new(type.size());
    type.make(v);
    type.join_delta(v, a);
    auto bytes = type.heap_bytes(v);
    type.destroy(v);
    ::operator delete(v);
    return bytes;
}

TEST(later_kind, is_a_name_and_a_kind_or_a_new_letter_of_a_value) {
    dunlin::kind_registry s;
    for (auto kind :
         {"<list>MuRs", "<a name>Vy", "Ms<list>MuRs", "MuMs<x>Gi", "<x>Ms<y>Wi", "Rm", "Sz", "MqC", "MsVq"}) {
        auto p = s.kind(kind);
        ASSERT_TRUE(p) << kind;
        EXPECT_EQ(p->kind(), kind);
        EXPECT_EQ(s.kind(kind), p) << "made once";
    }
    for (auto bad : {"<", "<>", "<>Rs", "<list>", "<list", "<list>R", "<list>Q", "<a><b>Rs", "<list>MuRsC", "<list>C",
                     "<list>B", "<list>Ei", "<list>Ps", "<list>Ti", "<list>{item}", "RQ", "R1", "R<"})
        EXPECT_FALSE(s.kind(bad)) << bad;
}

// A kind that is added after the first release must not get a capital letter, because older nodes would refuse it. The
// kinds 'A' (text), 'I' (life) and 'L' (list) are exceptions, so they can be used only if no node of the cluster is too
// old for them.
TEST(later_kind, has_no_capital_letter) {
    dunlin::kind_registry s;
    std::string letters;
    for (char c = 'A'; c <= 'Z'; ++c)
        for (auto more : {"", "i", "iC"})
            if (s.kind(c + std::string(more))) letters += c;
    EXPECT_EQ(letters, "ABCDEFGILMNPRSTVWX")
        << "older nodes refuse a new letter: give the kind a name (crdt/type/later_kind.hpp)";
}

TEST(later_kind, refuses_what_the_kind_behind_its_name_refuses) {
    EXPECT_TRUE(takes_an_erase("Si") && takes_an_erase("<x>Si"));
    EXPECT_FALSE(takes_an_erase("Gi") || takes_an_erase("<x>Gi"));
}

TEST(later_kind, counts_towards_the_memory_of_a_node) {
    EXPECT_GT(weight_of_a_register("Rs"), 1000u);
    EXPECT_EQ(weight_of_a_register("Rm"), weight_of_a_register("Rs"));
    EXPECT_EQ(weight_of_a_register("<x>Rm"), weight_of_a_register("Rs"));
}

TEST(later_kind, leaves_nothing_in_memory_if_it_is_refused) {
    dunlin::kind_registry s;
    auto before = heap_bytes();
    for (int n = 0; n < 10'000; ++n)
        for (auto end : {"Rs and more", "{", "M"})
            ASSERT_FALSE(s.add("t", "n", "Ms<" + std::to_string(n) + ">Ms" + end));
    EXPECT_LT(heap_bytes() - before, 100'000);
}

/// Two replicas run the later program. A third runs the earlier one, and erases data that has unknown fields.
TEST(later_kind, has_the_same_bytes_in_a_program_without_it) {
    for (unsigned seed = 0; seed < 60; ++seed) {
        SCOPED_TRACE(seed);
        chance r(seed);
        std::vector<dunlin::struct_ops const*> const has = {&dunlin::struct_of<later::order>()},
                                                     has_not = {&dunlin::struct_of<earlier::order>()};
        replica a(writer(1), has, 0, &told()), b(writer(2), has, 3, &told()), old(writer(3), has_not, 1, &told());
        for (int step = 0; step < 40; ++step) {
            auto& x = std::array{&a, &b, &old}[draw(r, 3)][0];
            x.clock = draw(r, 5);
            if (draw(r, 12) == 0)
                x.erase();
            else if (&x == &old)
                change(x.get<earlier::order>(), r);
            else
                change(x.get<later::order>(), r);
            auto e = x.seal();
            for (auto other : {&a, &b, &old})
                if (e && other != &x && draw(r, 2)) other->absorb(*e);
            if (draw(r, 3)) continue;
            old.join(a.save());
            b.join(old.save());
            old.join(b.save());
            a.join(old.save());
            ASSERT_EQ(old.save(), a.save());
            ASSERT_EQ(old.save(), b.save());
            ASSERT_EQ(a.get<later::order>().lines.text(), b.get<later::order>().lines.text());
            auto all = a.json(), kept = old.json();
            // Compare only the fields that `old` shows. Its JSON omits undeclared fields that are empty.
            for (auto& [name, shown] : kept.as_object()) {
                if (name == "items") continue;
                ASSERT_EQ(shown, all.at(name));
            }
        }
    }
}
} // namespace later_kind_test
