#include "store.hpp"
#include "../../net/system.hpp"
#include "store_core.hpp"
#include <future>

namespace dunlin {

store::store(any_io_executor executor, clock& clock, std::size_t queue_bytes_max)
    : store(executor, clock, make_store_thread(executor), queue_bytes_max) {}

store::store(any_io_executor executor, clock& clock, std::unique_ptr<store_runner> runner, std::size_t queue_bytes_max)
    : queue_bytes_max_(queue_bytes_max), forks_(forks()), core_(std::make_shared<core>(std::move(executor), clock)),
      runner_(std::move(runner)) {
    core_->runner = runner_.get();
    runner_->start([core = core_.get()] { return core->step(); });
}

store::~store() {
    // This is a child process after fork(). The storage thread does not exist here, its locks may stay locked for ever,
    // and the file belongs to the parent. So core_ and runner_ are leaked on purpose, not destroyed.
    if (forks() != forks_) {
        static auto const kept = new std::vector<std::pair<std::shared_ptr<core>, store_runner*>>;
        kept->emplace_back(std::move(core_), runner_.release());
        return;
    }
    core_->alive = false;
    runner_.reset();
    core_->let_go();
}

void store::on_state(std::function<void(store_state, error_code)> handler) { core_->on_state = std::move(handler); }

void store::open(store_options options, std::shared_ptr<store_sink> sink,
                 std::function<void(error_code, store_summary)> done) {
    core_->open(std::move(options), std::move(sink), std::move(done));
}

void store::stop(std::function<void()> done) { core_->stop(std::move(done)); }

void store::write(store_write write, write_callback done) { core_->submit(std::move(write), std::move(done)); }

bool store::log(log_write entry, bool is_held, write_callback done) {
    return core_->submit(std::move(entry), std::move(done), {}, is_held ? core::in_ring::held : core::in_ring::yes);
}
bool store::keep(log_write const& entry, bool is_held) { return core_->keep(entry, is_held); }
void store::thaw_ring() { core_->thaw_ring(); }
bool store::is_ring_frozen() const { return core_->is_ring_frozen(); }
void store::note_run(std::uint32_t run, bool is_saved) { core_->note_run(run, is_saved); }
bool store::is_ring_short() const { return core_->is_ring_short; }
bool store::commits() const { return state() == store_state::open && !core_->is_late; }
bool store::lacks_ring() const { return core_->lacks_ring; }

void store::hurry() { core_->hurry(); }

void store::keep_log(std::uint64_t bytes) { core_->keep_log(bytes); }

void store::load(object_name object, std::function<void(error_code, object_state)> done, bool look) {
    if (!look && core_->is_absent(object)) return core_->answer([done = std::move(done)] { done({}, object_state()); });
    core_->submit([object = std::move(object), done = std::move(done)](store_file* file,
                                                                       error_code error) mutable -> core::completion {
        object_state state;
        if (file) state = file->load(object.space, object.type, object.hash, object.key);
        if (file && file->broken()) error = file->broken_reason();
        return [done = std::move(done), error, state = std::move(state)]() mutable { done(error, std::move(state)); };
    });
}

bool store::is_absent(object_name const& object) const { return core_->is_absent(object); }

void store::list(list_query query, std::function<void(error_code, list_page)> done) {
    core_->submit([query, done = std::move(done)](store_file* file, error_code error) mutable -> core::completion {
        list_page page;
        if (file) page = file->list(query);
        if (file && file->broken()) error = file->broken_reason();
        return [done = std::move(done), error, page = std::move(page)]() mutable { done(error, std::move(page)); };
    });
}

void store::due(due_query query, std::function<void(error_code, std::vector<due_item>)> done) {
    core_->submit([query, done = std::move(done)](store_file* file, error_code error) mutable -> core::completion {
        std::vector<due_item> all;
        if (file) all = file->due(query);
        if (file && file->broken()) error = file->broken_reason();
        return [done = std::move(done), error, all = std::move(all)]() mutable { done(error, std::move(all)); };
    });
}

void store::read_rows(std::uint64_t row, std::size_t bytes_max,
                      std::function<void(error_code, std::vector<log_row>)> done) {
    core_->submit(
        [row, bytes_max, done = std::move(done)](store_file* file, error_code error) mutable -> core::completion {
            std::vector<log_row> rows;
            if (file) rows = file->read_rows(row, bytes_max);
            if (file && file->broken()) error = file->broken_reason();
            return [done = std::move(done), error, rows = std::move(rows)]() mutable { done(error, std::move(rows)); };
        });
}

std::vector<index_info> store::indexes(std::uint32_t space) const { return core_->indexes(space); }
std::optional<index_info> store::index(index_id const& id) const { return core_->index(id); }

void store::read_index(index_read request, std::function<void(error_code, index_answer)> done) {
    core_->submit_before_writes([request = std::move(request), done = std::move(done)](
                                    store_file* file, error_code error) mutable -> core::completion {
        index_answer answer;
        if (file) answer = file->read_index(std::move(request));
        if (file && file->broken()) error = file->broken_reason();
        return
            [done = std::move(done), error, answer = std::move(answer)]() mutable { done(error, std::move(answer)); };
    });
}

// ---- for callers that block

constexpr std::chrono::seconds blocking_max{2};

template <class Answer, class Read> std::optional<Answer> store::read_now(Read read) {
    commit_leader::resign();
    auto const promise = std::make_shared<std::promise<std::optional<Answer>>>();
    auto answer = promise->get_future();
    core_->submit_before_writes(
        [read = std::move(read), promise](store_file* file, error_code) mutable -> core::completion {
            auto found = file ? read(*file) : Answer();
            promise->set_value(file && !file->broken() ? std::optional(std::move(found)) : std::nullopt);
            return [] {};
        });
    if (runner_->is_inline()) core_->run_index_reads();
    return answer.wait_for(blocking_max) == std::future_status::ready ? answer.get() : std::nullopt;
}

/// The wait goes on while the steps are short, because a long queue may take several seconds on a sound disk.
bool store::commit_now() {
    constexpr std::chrono::seconds longest{10};
    constexpr std::chrono::milliseconds look_after{20};
    commit_leader::resign();
    if (!commits()) return false;
    auto promise = std::make_shared<std::promise<void>>(); // the future is ready when it is dropped
    auto const final = promise->get_future();
    core_->submit(checkpoint_write{0}, {}, std::move(promise));
    auto const pause = runner_->is_inline() ? std::chrono::milliseconds(0) : look_after;
    for (std::chrono::milliseconds waited{}; final.wait_for(pause) != std::future_status::ready; waited += pause) {
        if (state() != store_state::open) return false;
        if (waited >= longest || runner_->keeps_waiting(blocking_max)) return core_->is_late = true, false;
        if (runner_->is_inline()) core_->step();
    }
    return state() == store_state::open;
}

std::optional<index_answer> store::read_index_now(index_read request) {
    return read_now<index_answer>(
        [request = std::move(request)](store_file& file) mutable { return file.read_index(std::move(request)); });
}

std::optional<object_state> store::load_now(object_name object, bool after_writes) {
    if (core_->is_absent(object)) return object_state();
    if (after_writes && !commit_now()) return std::nullopt;
    return read_now<object_state>([object = std::move(object)](store_file& file) {
        return file.load(object.space, object.type, object.hash, object.key);
    });
}

// ---- the file as a whole

void store::snapshot(std::function<void(error_code, snapshot_handle)> done) {
    core_->submit([core = core_.get(), done = std::move(done)](store_file* file, error_code error) -> core::completion {
        auto made = file ? core->hold_file(error) : nullptr;
        return [done, error, made = std::move(made)]() mutable { done(error, std::move(made)); };
    });
}

void store::read_snapshot(snapshot_handle of, std::uint64_t offset, std::function<void(error_code, std::string)> done) {
    core_->submit([of = std::move(of), offset, done = std::move(done)](store_file* file,
                                                                       error_code error) -> core::completion {
        std::string bytes(std::min<std::uint64_t>(snapshot_piece_bytes, of->bytes - std::min(offset, of->bytes)), '\0');
        if (file && file->version() != of->version) error = store_errc::busy;
        if (!error && !file->read_bytes(*of, offset, bytes)) error = store_errc::damaged_file;
        return [done, error, bytes = std::move(bytes)]() mutable { done(error, std::move(bytes)); };
    });
}

void store::scrub(std::uint64_t row, std::function<void(error_code)> done) {
    core_->submit(
        [core = core_.get(), row, done = std::move(done)](store_file* file, error_code error) -> core::completion {
            if (file) error = core->scrub(row);
            return [done, error] { done(error); };
        });
}

void store::room_lacking_for_scrub(std::function<void(std::string)> done) {
    core_->submit([done = std::move(done)](store_file* file, error_code) -> core::completion {
        return [done, lack = file ? file->room_lacking_for_scrub() : std::string()] { done(lack); };
    });
}

/// The writes of an erase take room in the queue too, which must not count against it.
void store::note_erased(std::size_t objects, std::size_t bytes) {
    constexpr std::size_t queued_for_an_erase = 512;
    core_->erased_bytes += bytes + objects * queued_for_an_erase;
}

bool store::is_short_of_room() const { return core_->is_near_reserve || wants_checkpoint(); }
bool store::wants_checkpoint() const { return core_->wants_checkpoint; }
bool store::full() const { return queued_bytes() >= std::min<std::uint64_t>(queue_bytes_max_, core_->queue_room); }
bool store::half_full(std::size_t with_more) const {
    return queued_bytes() + with_more >= std::min<std::uint64_t>(queue_bytes_max_, core_->queue_room) / 2;
}
bool store::full_for_peers() const {
    return queued_bytes() >= std::min<std::uint64_t>(queue_bytes_max_, 2 * core_->queue_room);
}

std::uint32_t store::intern(name_kind kind, bytes_view bytes) { return core_->intern(kind, bytes); }
std::uint32_t store::find(name_kind kind, bytes_view bytes) const { return core_->find(kind, bytes); }
std::string store::name(name_kind kind, std::uint32_t number) const { return core_->name(kind, number); }
void store::rename_space(std::uint32_t number, bytes_view name) { core_->rename_space(number, name); }
void store::reuse_space_number(std::uint32_t number) { core_->reuse_space_number(number); }
store_state store::state() const { return core_->state(); }
std::chrono::nanoseconds store::stalled_for() const {
    return core_->takes_long() ? std::chrono::nanoseconds(0) : runner_->running_for();
}
std::size_t store::queued_bytes() const { return core_->queued_bytes(); }
std::uint64_t store::first_row() const { return core_->first_row(); }
std::uint64_t store::checkpoint_row() const { return core_->checkpoint_row(); }
std::uint64_t store::file_bytes() const { return core_->file_bytes(); }
std::uint64_t store::log_bytes() const { return core_->log_bytes(); }

} // namespace dunlin
