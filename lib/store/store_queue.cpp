// Store queue: the functions that any thread may call. They put work into the queue, and never wait for the disk.
#include "store_core.hpp"
#include "store_format.hpp"
#include <boost/asio/execution/outstanding_work.hpp>
#include <boost/asio/prefer.hpp>
#include <boost/assert.hpp>

namespace dunlin {
namespace {

template <class... F> struct overloaded : F... { using F::operator()...; };

std::size_t bytes_of_terms(terms_write const& w) {
    std::size_t sum = 0;
    for (auto const& row : w.rows) sum += row.key.size() + row.terms.bytes();
    return sum;
}

std::size_t bytes_of(store_write const& write) {
    return 128 + std::visit(overloaded{[](log_write const& w) { return w.bytes.size(); },
                                       [](state_write const& w) { return w.state.size() + w.object.key.size(); },
                                       [](delta_write const& w) { return w.deltas.size() + w.object.key.size(); },
                                       [](erase_write const& w) { return w.object.key.size(); },
                                       [](space_write const& w) { return w.vector.size() + w.heads.size(); },
                                       [](name_write const& w) { return w.bytes.size(); },
                                       [](meta_write const& w) { return w.value.size(); },
                                       [](checkpoint_write const&) { return std::size_t(0); },
                                       [](clear_write const&) { return std::size_t(0); },
                                       [](index_write const&) { return std::size_t(0); },
                                       [](terms_write const& w) { return bytes_of_terms(w); }},
                            write);
}

/// The object for which the write may create a row; null: none.
object_name* object_of(store_write& write) {
    if (auto w = std::get_if<state_write>(&write)) return &w->object;
    auto w = std::get_if<delta_write>(&write);
    return w ? &w->object : nullptr;
}

} // namespace

void store::core::expect_answer() {
    if (answers_due_++ == 0) work_ = boost::asio::prefer(executor_, boost::asio::execution::outstanding_work.tracked);
}

bool store::core::submit(store_write&& write, write_callback&& done, std::shared_ptr<void> until_final, in_ring kept) {
    auto bytes = bytes_of(write);
    auto object = object_of(write);
    std::optional<nanoseconds> due_within;
    bool is_kept = true;
    {
        std::lock_guard lock(mutex_);
        if (done) expect_answer();
        if (object) {
            auto window = std::uint64_t(window_of(object->space, object->hash));
            object->is_new = rows_.add(window);
        }
        bool const may_wait = commit_delay_.count() && std::holds_alternative<log_write>(write) &&
                              (delayed_bytes_ || arrived_.empty()) && delayed_bytes_ + bytes < delayed_bytes_max;
        if (!may_wait || !delayed_bytes_) due_within = may_wait ? commit_delay_ : nanoseconds(0);
        if (may_wait && !delayed_bytes_) delayed_until_ = clock_.steady_now() + commit_delay_;
        delayed_bytes_ = may_wait ? delayed_bytes_ + bytes : 0;
        queued_bytes_ += bytes;
        if (ring_) is_kept = enter_ring(write, kept);
        auto& one = arrived_.emplace_back(std::move(write), std::move(done), bytes, std::move(until_final));
        if (ring_) one.in_ring = ring_->now();
        if (is_ring_short && std::exchange(delayed_bytes_, 0)) due_within = nanoseconds(0);
    }
    if (due_within) runner->wake_within(*due_within);
    return is_kept;
}

void store::core::hurry() {
    {
        std::lock_guard lock(mutex_);
        if (!std::exchange(delayed_bytes_, 0)) return;
    }
    runner->wake();
}

void store::core::submit(read_job job) {
    {
        std::lock_guard lock(mutex_);
        expect_answer();
        reads_.push_back(std::move(job));
    }
    runner->wake();
}

void store::core::submit_before_writes(read_job job) {
    {
        std::lock_guard const lock(mutex_);
        expect_answer();
        index_reads_.push_back(std::move(job));
    }
    runner->wake();
}

std::vector<index_info> store::core::indexes(std::uint32_t space) const {
    std::lock_guard const lock(mutex_);
    std::vector<index_info> found;
    for (auto it = indexes_.lower_bound({space}); it != indexes_.end() && (!space || it->first.space == space); ++it)
        found.push_back(it->second);
    return found;
}

std::optional<index_info> store::core::index(index_id const& id) const {
    std::lock_guard const lock(mutex_);
    auto const it = indexes_.find(id);
    return it == indexes_.end() ? std::nullopt : std::optional(it->second);
}

/// Assigns the number of a new name and queues its row under one lock. So the row comes before every write that uses
/// the number.
std::uint32_t store::core::intern(name_kind kind, bytes_view bytes) {
    std::uint32_t number;
    {
        std::lock_guard lock(mutex_);
        bool fresh = false;
        if (!named_ && !scanning_) return 0; // the file's own numbers are not known yet
        auto const last = names_.last(kind);
        number = names_.intern(kind, bytes, fresh);
        // A known name needs no new row. During a scan, the row of a new name is written at the end of open().
        if (!fresh || scanning_) return number;
        queued one{name_write{kind, number, std::string(bytes)}, {}, 128 + bytes.size()};
        if (ring_ && kind == name_kind::space && number <= last) { // the file takes its entries for a dropped space's
            ring_->add_barrier();
            one.in_ring = ring_->now();
        }
        queued_bytes_ += one.bytes;
        arrived_.push_back(std::move(one));
    }
    runner->wake();
    return number;
}

void store::core::rename_space(std::uint32_t number, bytes_view name) {
    {
        std::lock_guard lock(mutex_);
        if (ring_) {
            ring_->add_barrier();
            ring_->put({number, names_.name(name_kind::space, number), {}}); // for the other workers
        }
        names_.add(name_kind::space, number, name);
    }
    submit(name_write{name_kind::space, number, std::string(name)}, {});
}

void store::core::reuse_space_number(std::uint32_t number) {
    std::lock_guard lock(mutex_);
    names_.reuse_space_number(number);
    ring_needs_sync_ = true;
}

std::uint32_t store::core::find(name_kind kind, bytes_view bytes) const {
    std::lock_guard lock(mutex_);
    return names_.find(kind, bytes);
}

std::string store::core::name(name_kind kind, std::uint32_t number) const {
    std::lock_guard lock(mutex_);
    return std::string(names_.name(kind, number));
}

bool store::core::is_absent(object_name const& object) const {
    if (state_ != store_state::open) return false;
    std::lock_guard lock(mutex_);
    return !rows_.may_have(std::uint64_t(window_of(object.space, object.hash)));
}

void store::core::answer(completion what) {
    boost::asio::post(executor_, [self = shared_from_this(), what = std::move(what)] {
        if (self->alive) what();
    });
}

/// Queues the opening of the file. Writes that are still queued are refused: they were made before the file was closed,
/// and may depend on earlier writes that were lost.
void store::core::open(store_options options, std::shared_ptr<store_sink> sink,
                       std::function<void(error_code, store_summary)> done) {
    {
        std::lock_guard lock(mutex_);
        BOOST_ASSERT(!opening_ && (state_ == store_state::closed || state_ == store_state::broken));
        expect_answer();
        for (auto& one : arrived_) {
            queued_bytes_ -= one.bytes;
            refused_.push_back(std::move(one));
        }
        arrived_.clear();
        delayed_bytes_ = 0;
        commit_delay_ = options.commit_delay;
        rows_ = {};
        indexes_.clear();
        opening_.emplace(opening{std::move(options), std::move(sink), std::move(done)});
    }
    runner->wake();
}

void store::core::stop(std::function<void()> done) {
    {
        std::lock_guard lock(mutex_);
        BOOST_ASSERT(!stopping_);
        expect_answer();
        stopping_ = std::move(done);
    }
    runner->wake();
}

} // namespace dunlin
