// Stored lamps: a fixture with one type of objects, their codec, and rows in memory. The rows are in space 1.
#pragma once
#include "memory_rows.hpp"
#include "plain_host.hpp"
#include <dunlin/crdt/counter.hpp>
#include <dunlin/crdt/latest.hpp>
#include <dunlin/crdt/object.hpp>
#include <dunlin/lib/object/hash_order.hpp>
#include <dunlin/lib/object/object_codec.hpp>
#include <gtest/gtest.h>

namespace dunlin {

struct stored_lamp {
    counter lit;
    latest<std::string> label;
};
DUNLIN_OBJECT_AS("stored lamp", stored_lamp, lit, label)

/// Every type has the fields of a lamp, whatever its name is.
class lamp_types final : public type_source {
    std::map<std::string, object_type, std::less<>> all_;
    kind_registry kinds_;

public:
    object_type& named(std::string_view name) override {
        auto [at, is_new] = all_.try_emplace(std::string(name));
        auto& type = at->second;
        if (!is_new) return type;
        type.name = name;
        type.ops = &struct_of<stored_lamp>();
        type.by_hash = std::make_shared<hash_order>();
        return type;
    }
    kind_registry& kinds() override { return kinds_; }
};

struct stored_lamps : testing::Test {
    using keys = std::vector<std::string>;
    memory_rows file;
    plain_host owner;
    lamp_types types;
    writers table;
    object_codec codec{&file, types, table, owner};
    object_type& lamps = types.named("stored lamp");
    writer_id peer{{2}, 1};
    std::uint32_t slot = table.intern(peer);

    stored_lamps() { codec.set_space(1); }
    static stored_lamp& lamp_of(object& o) { return *static_cast<stored_lamp*>(o.value()); }
    object_state& row(std::string const& key) { return file.row(codec.name_of(lamps, key)); }
    static keys by_hash(keys all) {
        std::sort(all.begin(), all.end(),
                  [](auto& x, auto& y) { return object_hash("stored lamp", x) < object_hash("stored lamp", y); });
        return all;
    }

    /// Ends the turn of an object, and returns its delta.
    static std::string delta_of(object& o, dot at) {
        encoder delta;
        entry_writers named;
        named.begin(at.slot());
        delta_writer f{delta, named, at, at.number()};
        EXPECT_TRUE(o.fields().flush(o.value(), f));
        o.in_turn = false;
        return delta.take();
    }
    /// Returns the record of the entry `at`. After this entry, its writer has lit a lamp `times` times in total.
    std::string record(dot at, int times = 1) {
        auto source = codec.make(lamps, "any");
        lamp_of(*source).lit += times;
        return codec.record_of({table.id(at.slot()), at.number(), at.number(), {}}, {}, delta_of(*source, at), 0);
    }
    /// A lamp that a run has lit once, in its first entry.
    std::shared_ptr<object> lit_once(std::string const& key, std::uint32_t by) {
        auto o = codec.make(lamps, key);
        EXPECT_TRUE(codec.apply(*o, record(dot(by, 1))));
        return o;
    }
};

} // namespace dunlin
