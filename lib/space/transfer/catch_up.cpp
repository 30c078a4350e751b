#include "catch_up.hpp"

namespace dunlin {

/// A function that reads log rows from the file. Empty if there is no file.
static log_reader::read_rows rows_of(space_file& file) {
    if (!file.exists()) return {};
    return [&file](std::uint64_t from, std::size_t budget_bytes, log_reader::rows_handler handler) {
        auto answered = [handler = std::move(handler)](auto ec, auto const& rows) { handler(bool(ec), rows); };
        file->read_rows(from, budget_bytes, file.answer(std::move(answered)));
    };
}

catch_up::catch_up(space_context& context, space_file& file, space_types const& types, space_log& log,
                   gossip_runner& gossip, space_objects const& objects, space_turns& turns, object_lister& lister)
    : context_(context), file_(file), types_(types), log_(log), gossip_(gossip), objects_(objects), turns_(turns),
      lister_(lister), reader_(log.entries(), log.known(), rows_of(file)),
      sender_(log.known(), *this, [this](auto request, auto piece) { state_is_read(request, std::move(piece)); }) {}

// ---- the log

void catch_up::collect_log(id_vector const& have, std::size_t budget_bytes, std::function<void(log_range&&)> answer) {
    reader_.set_space(file_.number());
    reader_.collect(have, budget_bytes, std::move(answer));
}

void catch_up::read_log(std::uint64_t request, id_vector const& have, std::size_t budget_bytes) {
    auto& known = log_.known();
    std::uint64_t lacking = 0;
    for (std::uint32_t s = 0; s < known.size(); ++s) lacking += known[s].number;
    auto const half = lacking / 2;
    for (auto& h : have) lacking -= std::min(lacking, std::min(h.number, known.of(h.writer).number));
    auto& table = known.table();
    // `have` does not list closed runs. But a peer that asks for entries has all entries of these runs, so add them.
    auto all = have;
    for (std::uint32_t s = 0; known.closed().closing() && s < table.size(); ++s)
        if (known.is_closed(s)) all.push_back({table.id(s), dot::number_max});
    // A new holder takes many shards, so what it gets needlessly adds up, even if each log is short.
    // And the log of the roster would pass from each replaced machine to the next.
    // An odd budget tells of a poor link, on which only bytes count.
    bool const is_strict =
        budget_bytes % 2 || ((context_.setup.is_shard || context_.setup.name.starts_with("dunlin")) && lacking > half);
    collect_log(all, budget_bytes, [=, this](log_range&& range) {
        auto shared = std::make_shared<log_range>(std::move(range));
        auto answer = [this, request, shared](bool state_is_less) {
            shared->state_is_less = state_is_less;
            context_.post([this, request, shared] {
                gossip_.run([&](auto& m, auto& out) { m.log_read(request, std::move(*shared), context_.now(), out); });
            });
        };
        load_of_a_peer read;
        for (auto& s : shared->list) {
            read.count += double(s.count);
            read.bytes += double(s.size());
        }
        bool const is_split = read.count > 1 && read.bytes > 2 * double(budget_bytes); // the log gives whole rows
        if (!(shared->more || (is_strict && is_split)) || !read.count) return answer(false);
        constexpr double many_ranges = 8;
        shared->is_long = lacking > half && double(lacking) > many_ranges * read.count && can_send_state();
        weigh_state({double(lacking), read.bytes / read.count * double(lacking)}, is_strict, answer);
    });
}

bool catch_up::can_send_state() const {
    return context_.state.allows(activity::read_rows) && !objects_.cold().has_unknown();
}

/// Finds out whether sending the state is faster than sending this much of the log: much faster, unless `is_strict`.
/// May call `answer` at once.
void catch_up::weigh_state(load_of_a_peer const& log, bool is_strict, std::function<void(bool is_less)> answer) {
    if (!can_send_state() || (!is_strict && !state_size::is_worth_a_look(log))) return answer(false);
    auto const is_less = [this, log, is_strict] {
        return is_strict ? size_.is_less_than(log) : size_.is_much_less_than(log);
    };
    if (size_.is_known(context_.now())) return answer(is_less());
    measure_state(-1, {}, [is_less, answer = std::move(answer)](bool is_known) { answer(is_known && is_less()); });
}

/// Adds the objects after this hash to `sum`. A page of a few large objects says little, so more are read then.
void catch_up::measure_state(std::int64_t after, load_of_a_peer sum, std::function<void(bool is_known)> done) {
    read_objects(after, [this, sum, done = std::move(done)](state_page&& page) mutable {
        constexpr double enough_objects = 8;
        if (!page.whole) return done(false);
        sum.count += double(page.objects.size());
        for (auto& o : page.objects) sum.bytes += double(o.type.size() + o.key.size() + o.state.size());
        if (!page.end && !page.objects.empty() && sum.count < enough_objects)
            return measure_state(page.last, sum, std::move(done));
        size_.measure(sum, page.last, page.end, context_.now());
        done(true);
    });
}

void catch_up::read_state(std::uint64_t request, std::uint64_t token, std::string const& cursor) {
    if (token == 0) turns_.seal();
    sender_.read(request, token, cursor, std::chrono::milliseconds(context_.now_ms()));
}

void catch_up::read_state(std::uint64_t token, std::string const& cursor, piece_handler answer) {
    own_requests_[++last_own_request_] = std::move(answer);
    read_state(last_own_request_, token, cursor);
}

bool catch_up::can_continue(version_vector const& have) const {
    return have.covers(log_.entries().last_dropped()) && context_.state.allows(activity::read_rows);
}

void catch_up::read_objects(std::int64_t after, std::function<void(state_page&&)> then) {
    auto listed = [this, then = std::move(then)](state_page&& page) {
        page.whole = page.whole && !objects_.cold().has_unknown();
        then(std::move(page));
    };
    lister_.list_states(after, context_.setup.thresholds.piece_objects, std::move(listed));
}

void catch_up::state_is_read(std::uint64_t request, state_piece&& piece) {
    if (auto const own = own_requests_.extract(request)) {
        auto const have = sender_.entries_sent(piece.token);
        if (piece.last) context_.post([this, token = piece.token] { sender_.drop(token); });
        return own.mapped()(std::move(piece), have);
    }
    context_.post([this, request, kept = std::make_shared<state_piece>(std::move(piece))] {
        gossip_.run([&](auto& m, auto& out) { m.state_read(request, std::move(*kept), context_.now(), out); });
    });
}

} // namespace dunlin
