// Fuzzes the queries that other nodes send to a shard, the definitions of indexes in a file, and the filters of
// clients.
//
//   input := 0 query | 1 definition | 2 examination | 3 filter | 4 sums | 5 text
#include "driver.hpp"
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/index/unicode.hpp>
#include <dunlin/lib/service/calls/query_words.hpp>
#include <dunlin/lib/service/in_shards/shard_queries.hpp>
#include <dunlin/lib/space/core/index/index.hpp>
#include <dunlin/lib/space/core/index/index_shape.hpp>
#include <dunlin/lib/space/core/index/narrowing.hpp>

struct fuzzed_article {
    dunlin::indexed<dunlin::set<std::string>> tags;
    dunlin::indexed<dunlin::counter> likes;
    dunlin::reference<fuzzed_article> parent;
};
DUNLIN_OBJECT(fuzzed_article, tags, likes, parent)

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

int read_examination(std::string_view bytes) {
    auto const read = dunlin::examination::read(article_ops(), bytes);
    fuzz::must(dunlin::examination::read(article_ops(), read.bytes()).bytes() == read.bytes(),
               "an examination has changed");
    fuzz::must(!can_narrow(read.where, false) || !narrowings_of(read, {}).empty(),
               "a query that can be narrowed has no way");
    return 0;
}

std::string examination_of(std::string_view filter) {
    dunlin::service::query_reader reader{
        {dunlin::space(), article_ops()}, [](auto&, auto&) { return true; }, [](auto&) { return &article_ops(); }};
    reader.query.wish.examines = true;
    reader.add_filter(filter);
    return reader.query.plan().shape.examined->bytes();
}

int read_filter(std::string_view text) { return read_examination(examination_of(text)); }

int read_sums(std::string_view bytes) {
    auto const sums = dunlin::value_sums::read(bytes);
    fuzz::must(dunlin::value_sums::read(sums.bytes()).exact_sum() == sums.exact_sum(), "a sum has changed");
    return 0;
}

int read_text(std::string_view text) {
    auto const folded = dunlin::folded_case(text);
    fuzz::must(dunlin::folded_case(folded) == folded, "folding twice differs");
    fuzz::must(!std::ranges::count(dunlin::words_in(text), ""), "a word is empty");
    auto const parts = dunlin::split_tuple(text);
    std::string tuple;
    for (auto const& part : parts) dunlin::append_to_tuple(part, part.size() % 2 == 1, tuple);
    fuzz::must(dunlin::split_tuple(tuple) == parts, "a tuple has changed");
    return 0;
}
} // namespace

int fuzz_one(std::uint8_t const* data, std::size_t size) {
    fuzz::input in(data, size);
    constexpr std::array readers{run_query, read_definition, read_examination, read_filter, read_sums, read_text};
    auto const read = readers.at(in.u8() % readers.size());
    try {
        return read(in.rest());
    } catch (boost::system::system_error const& e) {
        fuzz::must(e.code() == dunlin::node_errc::bad_call || e.code() == dunlin::node_errc::not_indexed ||
                       e.code() == dunlin::crdt_errc::malformed,
                   e.what());
        return -1;
    }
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
    std::string const filter =
        R"({"or":[{"tags__search":"a b"},{"likes__range":[1,5]}],"not":{"parent__key__in":["x"]}})";
    return {'\2' + examination_of(filter),
            '\3' + filter,
            '\4' + dunlin::value_sums().bytes(),
            "\5Straße 東京",
            '\0' + plain.bytes(),
            '\0' + merged.bytes(),
            '\0' + counted.bytes(),
            '\1' + dunlin::definition_of({{tags}, {likes}}, article_ops()),
            '\1' + dunlin::definition_of({}, article_ops())};
}
