#include "catch_up.hpp"

namespace dunlin {

/// A function that reads log rows from the file. Empty if there is no file.
static log_reader::read_rows rows_of(store* file, answers const& answer) {
    if (!file) return {};
    return [file, &answer](std::uint64_t from, std::size_t budget_bytes, log_reader::rows_handler handler) {
        file->read_rows(from, budget_bytes, answer.to([handler = std::move(handler)](auto ec, auto const& rows) {
            handler(bool(ec), rows);
        }));
    };
}

catch_up::catch_up(catch_up_host& host, store* file, answers const& answer, heads const& known, entry_log& log,
                   clock const& time)
    : host_(host), known_(known), log_(log), time_(time), reader_(log, known, rows_of(file, answer)),
      sender_(known, *this, [this](auto request, auto piece) { host_.state_is_read(request, std::move(piece)); }) {}

void catch_up::read_log(std::uint64_t request, id_vector const& have, std::size_t budget_bytes) {
    std::uint64_t lacking = 0;
    for (std::uint32_t s = 0; s < known_.size(); ++s) lacking += known_[s].number;
    for (auto& h : have) lacking -= std::min(lacking, std::min(h.number, known_.of(h.writer).number));
    auto& table = known_.table();
    // `have` does not list closed runs. But a peer that asks for entries has all entries of these runs, so add them.
    auto all = have;
    for (std::uint32_t s = 0; known_.closed().closing() && s < table.size(); ++s)
        if (known_.is_closed(s)) all.push_back({table.id(s), dot::number_max});
    reader_.collect(all, budget_bytes, [this, request, lacking](log_range&& range) {
        auto shared = std::make_shared<log_range>(std::move(range));
        auto answer = [this, request, shared](bool state_is_less) {
            shared->state_is_less = state_is_less;
            host_.log_is_read(request, std::move(*shared));
        };
        load_of_a_peer read;
        for (auto& s : shared->list) {
            read.count += double(s.count);
            read.bytes += double(s.size());
        }
        if (!shared->more || !read.count) return answer(false);
        weigh_state({double(lacking), read.bytes / read.count * double(lacking)}, answer);
    });
}

/// Finds out whether sending the state is faster than sending this much of the log. May call `answer` at once.
void catch_up::weigh_state(load_of_a_peer const& log, std::function<void(bool is_less)> answer) {
    bool can_send_state = host_.can_read_objects() && !host_.has_unknown_objects();
    if (!can_send_state || !state_size::is_worth_a_look(log)) return answer(false);
    if (size_.is_known(time_.steady_now())) return answer(size_.is_much_less_than(log));
    host_.read_objects(-1, [this, log, answer = std::move(answer)](state_page&& first) {
        load_of_a_peer sum{double(first.objects.size()), 0};
        for (auto& o : first.objects) sum.bytes += double(o.type.size() + o.key.size() + o.state.size());
        if (first.whole) size_.measure(sum, first.last, first.end, time_.steady_now());
        answer(first.whole && size_.is_much_less_than(log));
    });
}

} // namespace dunlin
