// Objects drop their data about single runs when these runs have been closed for long enough.
#include "plain_host.hpp"
#include <dunlin/lib/dunlin.hpp>
#include <dunlin/lib/space/core/members/object_trimmer.hpp>
#include <dunlin/lib/space/core/object/object_codec.hpp>
#include <gtest/gtest.h>

namespace dunlin {

struct trimmed_lamp {
    counter lit;
};
DUNLIN_OBJECT_AS("trimmed lamp", trimmed_lamp, lit)

namespace {

/// A lamp that two runs of one node have lit.
struct trimmed_objects : testing::Test {
    plain_host owner;
    type_registry types;
    writers table;
    heads known{table};
    object_codec codec{nullptr, types, table, owner};
    object_type& lamps = types.of(struct_of<trimmed_lamp>());
    writer_id runs[2] = {{{1}, 1}, {{1}, 2}};
    std::shared_ptr<object> lamp = codec.make(lamps, "a");
    object_trimmer trimmer{known};

    trimmed_objects() {
        for (auto& w : runs) light(table.intern(w), w);
    }
    void light(std::uint32_t slot, writer_id const& w) {
        auto source = codec.make(lamps, "a");
        static_cast<trimmed_lamp*>(source->value())->lit += 3;
        encoder delta;
        entry_writers named;
        named.begin(slot);
        delta_writer f{delta, named, dot(slot, 1), 1};
        EXPECT_TRUE(source->fields().flush(source->value(), f));
        EXPECT_TRUE(codec.apply(*lamp, codec.record_of({w, 1, 1, {}}, {}, delta.view(), 0)));
    }
    void close(id_vector ended) {
        auto then = known.closed();
        then.close(std::move(ended), std::chrono::milliseconds(1));
        known.adopt(then);
    }
    std::size_t size() const { return codec.encode_for_peers(*lamp).size(); }
    std::int64_t lit() const { return static_cast<trimmed_lamp const*>(lamp->value())->lit.value(); }
};

TEST_F(trimmed_objects, have_one_sum_for_settled_runs_of_a_node) {
    auto before = size();
    close({{runs[0], 1}, {runs[1], 1}});
    trimmer.fold(*lamp);
    EXPECT_EQ(size(), before) << "a peer may not have heard of the latest closing";
    close({});
    lamp->in_turn = true;
    trimmer.fold(*lamp);
    EXPECT_EQ(size(), before) << "the program is changing it";
    lamp->in_turn = false;
    trimmer.fold(*lamp);
    EXPECT_LT(size(), before);
    EXPECT_EQ(lit(), 6);
}

} // namespace
} // namespace dunlin
