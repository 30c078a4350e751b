// Fuzzes what the nodes send and store for decisions. What is accepted must be read back as it was written, and a batch
// must make a valid proposal of any requests and any records.
//
//   input := mode u8 | ...     mode mod 3; from 250 on: a commit, a batch, the head of the window, a page, or backlogs
//     0  piece record | call     every record has these bytes
//     1  reply
//     2  proposal
#include "driver.hpp"
#include <dunlin/lib/decide/batch.hpp>
#include <dunlin/lib/decide/commit.hpp>

namespace {
using namespace dunlin::deciding;

int decide_call(std::string_view record, std::string_view bytes) {
    auto const call = call_message::read(bytes);
    if (!call) return -1;
    fuzz::must(call->bytes() == bytes, "a call has two encodings");
    batch next([&](std::string const&) { return record; }, call->attempt % 3);
    for (auto const& [id, r] : call->requests) next.decide(r);
    bool has_empty_key = false;
    bool const is_whole = each_write(next.writes(), [&](auto key, auto) { has_empty_key |= key.empty(); });
    fuzz::must(is_whole && !has_empty_key, "the writes of a batch cannot be applied");
    return 0;
}

template <class Content> int read_back(std::string_view bytes) {
    std::optional<Content> const content = Content::read(bytes);
    if (!content) return -1;
    std::optional<Content> const again = Content::read(content->bytes());
    fuzz::must(again && again->bytes() == content->bytes(), "what was written is not read back");
    return 0;
}

/// An outline that was shortened must still meet each row that it has met.
int test_outlines(std::string_view bytes) {
    for (auto const c = commit::read(bytes).value_or(commit()); auto query : c.queries) {
        std::size_t tests_left = 1000, more_tests = 1000;
        bool const has_met = query.where.may_meet(c.rows, query.name, tests_left);
        query.where.shorten();
        fuzz::must(query.where.may_meet(c.rows, query.name, more_tests) || !has_met, "a shorter outline is narrower");
    }
    return read_back<commit>(bytes);
}

std::string empty_entry() {
    dunlin::entry_builder builder;
    dunlin::encoder body;
    builder.begin(0);
    builder.finish(0, body);
    return body.take();
}
} // namespace

int fuzz_one(std::uint8_t const* data, std::size_t size) {
    fuzz::input in(data, size);
    auto const first = in.u8();
    if (first == 250) return test_outlines(in.rest());
    if (first == 251) return read_back<commit_batch>(in.rest());
    if (first == 252) return read_back<window_head>(in.rest());
    if (first == 253) return read_back<backlog_page>(in.rest());
    if (first > 253) {
        auto const bytes = bytes_of(read_backlogs(in.rest()));
        fuzz::must(bytes_of(read_backlogs(bytes)) == bytes, "backlogs are not read back");
        return bytes.empty() ? -1 : 0;
    }
    auto const mode = first % 3;
    if (mode == 1) return read_back<reply_message>(in.rest());
    if (mode == 2) return read_back<proposal>(in.rest());
    auto const record = in.piece();
    return decide_call(record, in.rest());
}

std::vector<std::string> fuzz_samples() {
    term const t{3, {{7}, 1'767'225'600, 9}};
    call_message call{t, 1, {}};
    for (std::uint8_t k = 0; k <= std::uint8_t(operation::find_owner); ++k)
        call.requests.emplace_back(k,
                                   request{operation(k), std::to_string(k / 4), "order", std::string(16, 'n'), 2, 1});
    call.requests.back().second.deadline = 1'000'000;
    reply_message const reply{1, {{5, {outcome::yes, 300, "value"}}}};
    proposal const p{t, 8, true, 77, 1, {{1}, {2}}, {{3}}, "\3key\5value"};
    common_entry const empty{"main", dunlin::common_writer(1, 2), 1, 1, empty_entry()};
    dunlin::encoder rows;
    rows.u64(5);
    rows.bytes(std::string_view("\1\7\7\7\7\1b"));
    outline const either{outline::form::any,
                         0,
                         {},
                         {outline::one_of(0x07070707, std::array<std::string, 1>{"a"}), outline::between(8, "a", "c")}};
    dunlin::encoder unswitched_batch, unswitched_head;
    unswitched_batch.i(1), unswitched_batch.u(1), unswitched_batch.u64(2), unswitched_batch.u(0);
    unswitched_head.u64(1), unswitched_head.u(9), unswitched_head.u(2), unswitched_head.u(3);
    return {char(250) + commit{1, 2, 3, 4, {{5, 6}}, {7}, {empty}, {{5, either}}, rows.take(), 1, 2}.bytes(),
            char(251) + commit_batch{1, {{2, {3}, "rows"}}, {empty}}.bytes(),
            char(252) + window_head{1, 9, {{2, 5}}, 77}.bytes(),
            char(253) + backlog_page{4, {empty}}.bytes(),
            char(254) + bytes_of({{"match", {1, 2, 3, 4, {5, empty.writer, 6}}}}),
            char(250) + commit{1, 2, 3, 4, {{5, 6}}, {7}, {empty}}.bytes(),
            char(251) + unswitched_batch.take(),
            char(252) + unswitched_head.take(),
            '\0' + fuzz::piece("") + call.bytes(),
            '\0' + fuzz::piece(std::string(17, '\1')) + call.bytes(),
            '\1' + reply.bytes(),
            '\2' + p.bytes()};
}
