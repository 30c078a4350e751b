// A node tells the import what the optionals of its program hold.
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/space/core/schema/shapes.hpp>
#include <gtest/gtest.h>

namespace optionals_test {

struct parcel {
    dunlin::latest<std::optional<std::chrono::sys_seconds>> sent;
    dunlin::latest<std::optional<unsigned>> stock;
    dunlin::latest<std::optional<double>> weight;
    dunlin::latest<std::optional<bool>> paid;
    dunlin::latest<std::optional<std::string>> note;
    dunlin::latest<std::optional<std::vector<int>>> sizes;
    dunlin::latest<std::variant<std::monostate, int, std::string>> either;
};
DUNLIN_OBJECT(parcel, sent, stock, weight, paid, note, sizes, either)

TEST(optionals, are_described_with_the_kind_of_their_value) {
    dunlin::type_registry types;
    auto const fields = dunlin::shapes_of(types, dunlin::struct_of<parcel>()).at("parcel");
    std::string kinds;
    for (auto const& f : fields) kinds += f.inner ? f.inner : '?';
    EXPECT_EQ(kinds, "iidbsy?");
    EXPECT_TRUE(fields[0].has_times);
    EXPECT_FALSE(fields[1].has_times);
}

} // namespace optionals_test
