// Fuzzes what a write request reads: its messages, and the descriptions of fields. A message must come back from its
// own bytes.
//
//   input := message | description, a line end, and a value
#include "driver.hpp"
#include <dunlin/crdt/json/parse_json.hpp>
#include <dunlin/crdt/type/description.hpp>
#include <dunlin/lib/service/in_shards/message.hpp>
#include <dunlin/lib/space/core/schema/schema.hpp>

int fuzz_one(std::uint8_t const* data, std::size_t size) {
    using namespace dunlin;
    std::string const text(fuzz::input(data, size).rest());
    int accepted = -1;
    auto const unless_refused = [&](auto read, auto check) {
        std::optional<decltype(read())> found;
        try {
            found = read();
        } catch (boost::system::system_error const&) { return; }
        check(*found);
        accepted = 0;
    };
    unless_refused([&] { return service::request_bytes(service::read_write_request(text)); },
                   [](auto const& bytes) {
                       fuzz::must(service::request_bytes(service::read_write_request(bytes)) == bytes,
                                  "a request has changed");
                   });
    unless_refused([&] { return service::outcome_bytes(service::read_write_outcome(text)); },
                   [](auto const& bytes) {
                       fuzz::must(service::outcome_bytes(service::read_write_outcome(bytes)) == bytes,
                                  "a result has changed");
                   });
    unless_refused([&] { return read_description(text.substr(0, text.find('\n'))); },
                   [&](auto const& said) {
                       auto const value = text.substr(text.find('\n') + 1);
                       auto const& as = said->value;
                       boost::system::error_code no_json;
                       auto const normal = as.normalized(parse_json(value, no_json));
                       std::string problem;
                       if (auto const bytes =
                               as.kind ? value_from_json(as.kind, normal, {as.sample()}, problem) : std::nullopt)
                           fuzz::must(as.problem_with(*bytes, true).empty() || !as.problem_with(*bytes).empty(),
                                      "a limit is not checked");
                       fuzz::must(!said->text().empty(), "a description has no text");
                   });
    if (auto const line = description_line::read(text)) fuzz::must(line->text() == text, "a line has changed");
    return accepted;
}

std::vector<std::string> fuzz_samples() {
    using namespace dunlin::service;
    write_request r{"user", "ada", write_action::update};
    r.change = operation_list{{{{"bag:MsC", "nail"}, "add", 5},
                               {{"bag:MsC", "bolt"}, "add", 1},
                               {{"name:Rs"}, "set", {}, false, true, "Ada"}}};
    r.condition.if_match.emplace(1, "*");
    write_request const edit{.type = "page", .key = "home", .change = own_edit{.arguments = "body"}};
    return {request_bytes(r), request_bytes(edit), outcome_bytes(write_result{.json = "{}", .token = "t"}),
            "key date, variant<duration min PT1S> required\n\"-1 day, 23:00:00.5\"",
            "vector<duration> max_length 2\n[\"P1DT2H\"]",
            // NOLINTNEXTLINE(bugprone-suspicious-missing-comma)
            "struct<a uuid, b decimal places 2 max 9.5, c int choices(A: 1, \"b\": 2)> secret = "
            "1\n{\"a\":\"0\",\"b\":\"1.25\",\"c\":\"A\"}"};
}
