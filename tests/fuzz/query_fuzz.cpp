// Fuzzes the queries that other nodes send to a shard, and the definitions of indexes in a file.
//
//   input := 0 query | 1 definition
#include "driver.hpp"
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/service/shard_queries.hpp>
#include <dunlin/lib/space/core/index/index.hpp>
#include <dunlin/lib/space/core/index/index_shape.hpp>

struct fuzzed_article {
    dunlin::indexed<dunlin::set<std::string>> tags;
    dunlin::indexed<dunlin::counter> likes;
};
DUNLIN_OBJECT(fuzzed_article, tags, likes)

namespace {
using dunlin::sharding::index_query;

dunlin::struct_ops const& article_ops() { return dunlin::struct_of<fuzzed_article>(); }

int run_query(std::string_view bytes) {
    index_query query;
    try {
        query = index_query::read(bytes);
    } catch (boost::system::system_error const& e) {
        fuzz::must(e.code() == dunlin::node_errc::bad_call, e.what());
        return -1;
    }
    fuzz::must(index_query::read(query.bytes()).bytes() == query.bytes(), "a query has changed");
    dunlin::object_index index;
    index.put("one", {{"a1", "b1"}, "\1\1x"}, true);
    index.put("two", {{"a2"}, "\1\1y"}, true);
    index.put("three", {{"b1"}}, true);
    auto const page = index.page(query.range);
    fuzz::must(page.rows == index.select(query.range).rows, "the two ways to a page differ");
    fuzz::must(page.rows.size() <= std::max<std::size_t>(query.range.limit, 1), "a page is above its limit");
    return 0;
}

int read_definition(std::string_view bytes) {
    auto const title = dunlin::index_title(bytes);
    auto const shape = dunlin::shape_of(bytes, article_ops());
    if (!shape) return -1;
    fuzz::must(dunlin::definition_of(*shape, article_ops()) == bytes, "a definition has changed");
    fuzz::must(!title.empty(), "an index has no name");
    return 0;
}
} // namespace

int fuzz_one(std::uint8_t const* data, std::size_t size) {
    fuzz::input in(data, size);
    return in.u8() % 2 == 0 ? run_query(in.rest()) : read_definition(in.rest());
}

std::vector<std::string> fuzz_samples() {
    index_query const plain{{"article", {"tags", "likes"}}, {"0", "9", true, 0, 2, {{"one", "2"}}, "a"}};
    auto merged = plain;
    merged.index.filters = {"author"};
    merged.range.groups = {{"a", "b"}};
    merged.range.groups_overlap = true;
    merged.range.filters = {{.least = "x"}};
    auto counted = plain;
    counted.range.result = dunlin::index_result::most_frequent;
    auto const tags = dunlin::indexed_field_of(&fuzzed_article::tags);
    auto const likes = dunlin::indexed_field_of(&fuzzed_article::likes);
    return {'\0' + plain.bytes(), '\0' + merged.bytes(), '\0' + counted.bytes(),
            '\1' + dunlin::definition_of({{tags}, {likes}}, article_ops()),
            '\1' + dunlin::definition_of({}, article_ops())};
}
