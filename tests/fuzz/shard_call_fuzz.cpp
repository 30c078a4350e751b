// Fuzzes the messages of calls to shards, and their arguments. What was read must come back from its own bytes.
#include "driver.hpp"
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/shards/call_message.hpp>

using dunlin::sharding::call_message, dunlin::sharding::fitness, dunlin::sharding::fitness_report;

int fuzz_one(std::uint8_t const* data, std::size_t size) {
    auto const m = call_message::read(fuzz::input(data, size).rest());
    if (!m) return -1;
    auto const again = call_message::read(m->bytes());
    fuzz::must(again && again->bytes() == m->bytes(), "a message has changed");
    fuzz::must(m->error.failed() == (m->kind == call_message::failed), "a failure has no error");
    if (auto const report = fitness_report::read(m->payload))
        fuzz::must(fitness_report::read(report->bytes()) == report, "a report has changed");
    try {
        dunlin::sharding::decoded<std::string, std::int16_t, std::vector<std::string>>(m->payload);
    } catch (boost::system::system_error const& e) { fuzz::must(e.code() == dunlin::node_errc::bad_call, e.what()); }
    return 0;
}

std::vector<std::string> fuzz_samples() {
    auto const arguments = dunlin::sharding::encoded(std::string("key"), 7, std::vector<std::string>{"a", "b"});
    return {
        call_message{call_message::call, 300, arguments, "devices", "report", 17, 10'000}.bytes(),
        call_message{.kind = call_message::failed, .payload = "why", .error = dunlin::node_errc::closed}.bytes(),
        call_message{.kind = call_message::call, .since_probe = std::chrono::seconds(3)}.bytes(),
        call_message{call_message::piece, 5, arguments}.bytes(),
        call_message{call_message::done, 5, arguments}.bytes(),
        call_message{call_message::part, 5, arguments}.bytes(),
        call_message{.kind = call_message::call, .since_probe = std::chrono::seconds(3), .accepted = fitness::behind}
            .bytes(),
        call_message{call_message::report, 0, fitness_report{fitness::fit, {{7, fitness::alone}}}.bytes(), "devices"}
            .bytes(),
        call_message{call_message::probe, 1'000'000}.bytes(),
        call_message().bytes()};
}
