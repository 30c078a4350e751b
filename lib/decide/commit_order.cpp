#include "commit_order.hpp"
#include "../../crdt/causal/stamp.hpp"
#include "../../net/system/rare_path.hpp"

namespace dunlin::deciding {

/// An index is never less than the count of batches, and jumps with each era. So positions only grow.
bool commit_order::begin(std::uint64_t index) {
    pins_.clear();
    if (!log_.is_current()) return false;
    head_ = log_.head();
    if (std::exchange(head_.era, log_.era()) != log_.era()) head_.last = std::max(head_.last + 1, index);
    made_ = {context_.now_ms()};
    marks_ = {};
    streams_.clear();
    bytes_ = 0;
    reserved_.begin_pass(context_.now());
    return head_.era != log_.head().era || log_.pin(batch_key(head_.last + 1));
}

std::optional<result> commit_order::decide(request const& r) {
    constexpr std::uint64_t reserved_us_max = 8'000'000;
    if (head_.era != log_.head().era) return std::nullopt; // this proposal only begins the era
    if (decoder in(r.value);
        r.operation == operation::renew_writer && r.amount) { // the space was dropped, and gets none
        auto const old = read_writer(in);
        auto* const stream = stream_of(std::string(in.raw(std::min<std::size_t>(in.left(), key_bytes_max / 2))));
        if (stream && stream->writer == old) *stream = {};
        return stream ? std::optional(result{outcome::yes, position()}) : std::nullopt;
    }
    if (r.operation == operation::renew_writer) return renew_writer(r.value);
    if (r.operation == operation::note_saved) {
        for (decoder in(r.value); !in.done();) {
            auto& saved = saved_[std::string(in.bytes())];
            if (auto const up_to = in.u(); up_to <= head_.last) saved = std::max(saved, up_to);
        }
        may_trim_ = true;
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
    if (auto const found = window.check(c.reads, c.position, marks_); found.is != standing_of_reads::current)
        return refusal(found);
    if (c.entries.empty()) return result{outcome::yes, position()};
    if (rare_path<"commit: it waits for a reservation">(!reserved_.lets_pass(c))) return std::nullopt;
    auto const is_loading = [&](common_entry const& e) { return !stream_of(e.space); };
    if (std::ranges::count_if(c.entries, is_loading) || window.bytes() > 2 * commit_window::bytes_max)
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
    made_.writes.emplace_back(c.id, std::move(c.writes));
    return result{outcome::yes, position()};
}

// ---- common writers

common_stream* commit_order::stream_of(std::string const& space) {
    if (auto const it = streams_.find(space); it != streams_.end()) return &it->second;
    auto const stored = log_.stream_of(space);
    return stored ? &(streams_[space] = *stored) : nullptr;
}

std::optional<result> commit_order::renew_writer(bytes_view value) {
    decoder in(value);
    auto const old = read_writer(in);
    std::string const space(in.raw(in.left()));
    if (!is_common(old) || stream_key(space).size() > key_bytes_max) return result{outcome::invalid};
    auto* const stream = stream_of(space);
    if (!stream) return std::nullopt;
    if (stream->writer == old) begin_writer(space, *stream, false);
    return result{outcome::yes, position()};
}

/// Its first entry is empty. By its dependency, whoever has reached the new writer has all entries of the old one.
void commit_order::begin_writer(std::string const& space, common_stream& stream, bool follows_old) {
    auto const old =
        std::exchange(stream, {head_.era, common_writer(context_.setup.chance->next(), context_.setup.chance->next())});
    writers table;
    entry_builder first;
    first.begin(table.intern(stream.writer));
    require(!follows_old || first.depend(table.intern(old.writer), old.number, table), "an empty entry is full");
    encoder body;
    first.finish(0, body);
    bytes_ += 2 * space.size() + 160;
    append({space, {}, 0, 0, body.take()}, stream);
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
    next.put(key, std::move(value));
}

/// A batch stays for repeated requests and for slow functions, and until its holders have saved it.
void commit_order::trim(batch& next) {
    using namespace std::chrono_literals;
    constexpr std::size_t batches_at_once = 4096, ranges_max = 512;
    auto const& window = log_.window();
    auto const age =
        context_.setup.thresholds.commit_retention / (window.bytes() > commit_window::bytes_max / 4 ? 5 : 1);
    std::erase_if(saved_, [&](auto const& one) { return !window.spaces().contains(one.first); });
    std::size_t count = 0;
    for (auto const& kept : window.batches()) {
        auto const& [content, bytes, since] = kept.second;
        if ((context_.now() < since + age && made_.wall_ms - age / 1ms < content->wall_ms) || count == batches_at_once)
            break;
        auto const is_saved = [&](common_entry const& e) { return saved_[e.space] >= kept.first; };
        if (!std::ranges::all_of(content->entries, is_saved)) continue;
        auto const begins_here = [&](auto const& range) { return range.first == kept.first; };
        if (head_.ranges.size() >= ranges_max && std::ranges::none_of(head_.ranges, begins_here)) continue;
        ++count;
        if (!log_.pin(batch_key(kept.first))) continue;
        head_.remove(kept.first);
        put(next, batch_key(kept.first), {});
    }
}

void commit_order::finish(batch& next) {
    if (std::exchange(may_trim_, false)) trim(next);
    if (!made_.entries.empty()) {
        std::ranges::stable_sort(made_.entries, {}, &common_entry::space);
        head_.add(position());
        put(next, batch_key(head_.last), made_.bytes());
        for (auto const& [space, stream] : streams_)
            if (stream.number && !made_.entries_of(space).empty()) put(next, stream_key(space), stream.bytes());
    }
    for (auto const& [space, stream] : streams_)
        if (!stream.number && log_.stream_of(space).value_or(stream).number) put(next, stream_key(space), {});
    if (!pins_.empty() || head_.era != log_.head().era) put(next, window_key, head_.bytes());
}

} // namespace dunlin::deciding
