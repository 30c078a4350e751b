#include "commit_order.hpp"
#include "../../crdt/causal/stamp.hpp"
#include "../../net/system/rare_path.hpp"

namespace dunlin::deciding {

static std::string empty_body(writer_id const& of, common_stream const& cause) {
    writers table;
    entry_builder made;
    made.begin(table.intern(of));
    require(!cause.number || made.depend(table.intern(cause.writer), cause.number, table), "an empty entry is full");
    encoder body;
    made.finish(0, body);
    return body.take();
}

/// An index is never less than the count of batches, and jumps with each era. So positions only grow.
bool commit_order::begin(std::uint64_t index) {
    pins_.clear();
    if (!log_.is_current()) return false;
    head_ = log_.head();
    if (std::exchange(head_.era, log_.era()) != log_.era()) head_.last = std::max(head_.last + 1, index);
    made_ = {.wall_ms = context_.now_ms()};
    marks_ = {};
    streams_.clear();
    bytes_ = 0;
    first_until_ms_ = INT64_MAX;
    reserved_.begin_pass(context_.now());
    return begins_anew() || log_.pin(batch_key(head_.last + 1));
}

std::optional<result> commit_order::decide(request const& r) {
    constexpr std::uint64_t reserved_us_max = 8'000'000;
    if (begins_anew()) return std::nullopt;
    if (r.operation == operation::cut) return cut(r.value);
    if (r.operation == operation::renew_writer) return renew_writer(r.value, r.amount != 0);
    if (r.operation == operation::note_saved) {
        for (decoder in(r.value); !in.done();) {
            std::string const space(in.bytes());
            if (auto const up_to = in.u(); up_to <= head_.last) trim_.note_safe(space, up_to);
        }
        trim_.make_due();
        return result{outcome::yes, position()};
    }
    auto c = commit::read(r.value);
    if (!c) return result{outcome::invalid};
    if (r.operation == operation::reserve) {
        auto const until = context_.now() + std::chrono::microseconds(std::min(r.amount, reserved_us_max));
        return reserved_.reserve(*c, until) ? std::optional(result{outcome::yes, position()}) : std::nullopt;
    }
    auto made = decide_commit(*c);
    if (made) reserved_.release(c->call);
    if (made) bytes_ += r.bytes() + 32 * c->entries.size();
    return made;
}

result commit_order::refusal(commit_window::finding found) const {
    encoder why;
    why.u8(std::uint8_t(found.is));
    why.u64(found.name);
    return {outcome::no, position(), why.take()};
}

std::optional<result> commit_order::decide_commit(commit& c) {
    auto const& window = log_.window();
    if (rare_path<"commit: it is repeated">(window.has(c.id) || marks_.ids.contains(c.id)))
        return result{outcome::yes, position()};
    auto found = window.check(c.reads, c.position, marks_);
    if (found.is == standing_of_reads::current) found = window.check(c.queries, c.position, made_);
    if (found.is != standing_of_reads::current) return refusal(found);
    if (std::max(head_.time_ms, c.since_ms) >= c.until_ms) return refusal({standing_of_reads::conflict});
    if (is_too_early(c.since_ms)) return std::nullopt;
    if (c.since_ms > head_.time_ms && !reserved_.lets_time_pass(c.owner)) return std::nullopt;
    if (c.entries.empty()) {
        head_.time_ms = std::max(head_.time_ms, c.since_ms);
        return result{outcome::yes, position()};
    }
    if (rare_path<"commit: it waits for a reservation">(!reserved_.lets_pass(c))) return std::nullopt;
    auto const must_wait = [&](common_entry const& e) {
        return !stream_of(e.space) || log_.backlog_of(e.space) >= context_.setup.thresholds.backlog_bytes;
    };
    if (std::ranges::count_if(c.entries, must_wait) || window.bytes() > 2 * commit_window::bytes_max)
        return std::nullopt;
    bool suits_writers = true;
    for (auto const& e : c.entries) {
        auto& stream = streams_.at(e.space);
        if (stream.era != head_.era) begin_writer(e.space, stream, stream.number != 0);
        suits_writers = suits_writers && (e.writer == writer_id() || e.writer == stream.writer);
    }
    if (!suits_writers) return refusal({standing_of_reads::conflict});
    for (auto& e : c.entries) {
        auto& stream = streams_.at(e.space);
        append(std::move(e), stream);
    }
    marks_.add(position(), c.id, c.writes);
    made_.writes.push_back({c.id, std::move(c.writes), std::move(c.rows)});
    head_.time_ms = std::max(head_.time_ms, c.since_ms);
    first_until_ms_ = std::min(first_until_ms_, c.until_ms);
    return result{outcome::yes, position()};
}

/// One clock that is far ahead would let all objects expire.
bool commit_order::is_too_early(std::int64_t time_ms) const {
    constexpr std::int64_t ahead_ms_max = 60'000;
    return time_ms > head_.time_ms && time_ms > made_.wall_ms + ahead_ms_max;
}

/// The cut lies before the commits of this proposal, because none of these has returned yet. So it waits if one of them
/// needs an earlier time.
std::optional<result> commit_order::cut(bytes_view value) {
    decoder in(value);
    auto time_ms = in.i();
    if (is_too_early(time_ms)) time_ms = made_.wall_ms;
    time_ms = std::max(log_.head().time_ms, time_ms);
    encoder out;
    out.i(time_ms);
    bool is_loaded = true;
    while (in.ok() && !in.done()) {
        auto const stream = log_.stream_of(std::string(in.bytes(key_bytes_max / 2 + 16)));
        is_loaded = is_loaded && stream;
        if (stream) out.u32(short_hash(stream->writer)), out.u(stream->number);
    }
    if (!in.ok() || out.size() > value_bytes_most) return result{outcome::invalid};
    if (!is_loaded || time_ms >= first_until_ms_ || !reserved_.lets_time_pass(0)) return std::nullopt;
    head_.time_ms = std::max(head_.time_ms, time_ms);
    bytes_ += out.size();
    return result{outcome::yes, head_.last, out.take()};
}

// ---- common writers

common_stream* commit_order::stream_of(std::string const& space) {
    if (auto const it = streams_.find(space); it != streams_.end()) return &it->second;
    auto const stored = log_.stream_of(space);
    return stored ? &(streams_[space] = *stored) : nullptr;
}

std::optional<result> commit_order::renew_writer(bytes_view value, bool ends) {
    decoder in(value);
    auto const old = read_writer(in);
    std::string const space(in.raw(in.left()));
    if (!is_common(old) || stream_key(space).size() > key_bytes_max) return result{outcome::invalid};
    auto* const stream = stream_of(space);
    auto const has_entry = [&] { return std::ranges::count(made_.entries, space, &common_entry::space) > 0; };
    if (!stream || (ends && has_entry())) return std::nullopt; // an end comes first in its batch
    if (stream->writer != old) return result{outcome::yes, position()};
    if (!ends) {
        begin_writer(space, *stream, false);
    } else {
        *stream = {};
        made_.entries.push_back({space, old, 0, 0, empty_body(old, {})});
        bytes_ += 2 * space.size() + 160;
    }
    return result{outcome::yes, position()};
}

/// Its first entry is empty. By its dependency, whoever has reached the new writer has all entries of the old one.
void commit_order::begin_writer(std::string const& space, common_stream& stream, bool follows_old) {
    auto const old =
        std::exchange(stream, {head_.era, common_writer(context_.setup.chance->next(), context_.setup.chance->next())});
    bytes_ += 2 * space.size() + 160;
    append({space, {}, 0, 0, empty_body(stream.writer, follows_old ? old : common_stream())}, stream);
}

void commit_order::append(common_entry e, common_stream& stream) {
    e.writer = stream.writer;
    e.number = ++stream.number;
    e.stamp = std::max(stream.stamp + 1, hybrid_clock::of(std::chrono::milliseconds(made_.wall_ms)));
    e.body = with_stamp_step(e.body, e.stamp - std::exchange(stream.stamp, e.stamp));
    made_.entries.push_back(std::move(e));
}

// ---- the writes

void commit_order::put(batch& next, std::string const& key, std::string value) {
    pins_.push_back(*log_.pin(key));
    if (key.starts_with("backlog/")) log_.unpin(key);
    next.put(key, std::move(value));
}

void commit_order::finish(batch& next) {
    if (!begins_anew()) trim_.run(head_, std::bind_front(&commit_order::put, this, std::ref(next)));
    if (!made_.entries.empty()) {
        std::ranges::stable_sort(made_.entries, {}, &common_entry::space);
        head_.add(position());
        put(next, batch_key(head_.last), made_.bytes());
        for (auto const& [space, stream] : streams_)
            if (stream.number && !made_.entries_of(space).empty()) put(next, stream_key(space), stream.bytes());
    }
    for (auto const& [space, stream] : streams_)
        if (!stream.number && log_.stream_of(space).value_or(stream).number) put(next, stream_key(space), {});
    if (!pins_.empty() || begins_anew() || head_.time_ms != log_.head().time_ms) put(next, window_key, head_.bytes());
}

} // namespace dunlin::deciding
