#include "ring.hpp"
#include "../../net/system/rare_path.hpp"
#include "lasting_hash.hpp"
#include <cstdio>
#include <unistd.h>

namespace dunlin {

ring::ring(store_options const& options, store_sink& sink)
    : terms_(options.ring.value()), vfs_(options.vfs), path_(ring_path(vfs_, options.path)),
      file_(mapped_file::open(vfs_, path_, mapped_file::use::write)), saved_run_(terms_.run_in_file()),
      run_(saved_run_) {
    open_signal();
    if (file_ && take_over(sink)) return;
    written_ = tail_ = 0;
    file_.reset();
    mapped_file::remove(vfs_, path_);
}

void ring::open_signal() {
    if (terms_.folder.empty() || !vfs_.empty() || signal_) return;
    auto const first = lasting_hash().words(path_).number(::getpid()).number(run_).value();
    if (!signal_.emplace(terms_.folder, first)) signal_.reset();
}

void ring::renew_signal() {
    if (!signal_) return;
    signal_->note_rings(); // for the readers of the old file
    signal_->open_again();
    signal_->note_rings();
}

bool ring::take_over(store_sink& sink) {
    auto const found = ring_label::read(*file_);
    if (!found || (found->owner != terms_.owner && !terms_.takes_any_owner)) return false;
    if (file_->load(ring_word::saved_run) > run_ || file_->load(ring_word::run) < run_) return false;
    label_ = *found;
    auto const head = file_->load(ring_word::head);
    written_ = tail_ = file_->load(ring_word::tail);
    while (auto const record = ring_record::read(*file_, label_, written_, head, buffer_)) {
        written_ += record->size();
        if (!record->series.empty()) sink.on_ring_entry(record->space, record->name, record->series);
    }
    if (written_ == tail_) return false; // a new ring is as good, and has none of the old bytes
    head_ = written_;
    file_->store(ring_word::head, head_); // a damaged record ends the ring
    forget_history();
    skipped_ = file_->load(ring_word::skipped);
    is_frozen_ = true;
    return true;
}

// ---- its file

void ring::create(std::uint64_t room) {
    constexpr std::uint64_t share_of_disk = 32, least_room = 128 << 10;
    file_.reset();
    if (room < least_room) return;
    label_ = {.owner = terms_.owner, .bytes = std::min<std::uint64_t>(terms_.bytes, room / share_of_disk)};
    if (written_ != tail_ || is_frozen_) add_barrier(); // the new file lacks these entries
    label_.first = tail_ = head_ = written_;
    for (auto& one : barriers_) one.position = written_;
    skipped_ = 0;
    file_ = mapped_file::open(vfs_, path_, mapped_file::use::create, ring_header_bytes + label_.bytes);
    if (!file_) return;
    if (!file_->store(ring_word::saved_run, saved_run_) || !file_->store(ring_word::run, run_) ||
        !file_->store(ring_word::head, head_) || !file_->store(ring_word::tail, tail_) || !forget_history() ||
        !label_.write(*file_)) {
        file_.reset();
        return mapped_file::remove(vfs_, path_);
    }
    open_signal();
    if (signal_) signal_->note_rings();
}

void ring::remove_if_empty() {
    if (!file_ || is_frozen_ || tail_ != written_ || file_->find() != mapped_file::place::here) return;
    file_.reset();
    mapped_file::remove(vfs_, path_);
    if (signal_) signal_->note_rings();
}

void ring::set_aside() {
    if (!file_ || file_->find() != mapped_file::place::here) return;
    auto const to = path_.substr(0, path_.rfind(ring_suffix)) + ".replaced-ring";
    if (std::rename(path_.c_str(), to.c_str())) mapped_file::remove(vfs_, path_);
}

bool ring::forget_history() {
    next_recent_ = tail_;
    return file_->store(ring_word::recent, tail_);
}

bool ring::clear_committed() {
    if (!file_) return true;
    forget_history();
    auto const at = written_ % label_.bytes, unused = label_.bytes - (written_ - tail_);
    auto const fitting = std::min(unused, label_.bytes - at);
    return file_->clear(ring_header_bytes + at, fitting) && file_->clear(ring_header_bytes, unused - fitting);
}

void ring::note_run(std::uint32_t run, bool is_saved) {
    auto& noted = is_saved ? saved_run_ : run_;
    noted = std::max(noted, run);
    if (file_) file_->store(is_saved ? ring_word::saved_run : ring_word::run, noted);
}

// ---- entries

bool ring::put(ring_record const& record) {
    constexpr std::size_t kept_buffer_bytes = 64 << 10;
    bool const fits =
        file_ && record.size() <= label_.bytes - (written_ - tail_) && record.write(*file_, label_, written_, buffer_);
    if (buffer_.capacity() > kept_buffer_bytes) std::string().swap(buffer_);
    if (fits) written_ += record.size();
    if (fits && !rare_path<"ring: an entry is behind a barrier">(!barriers_.empty())) return publish();
    if (fits) return false;
    rare_path<"ring: an entry does not fit">();
    add_barrier();
    if (file_) file_->store(ring_word::skipped, ++skipped_);
    if (signal_) signal_->note_change();
    return false;
}

void ring::add_barrier() {
    if (!barriers_.empty() && barriers_.back().position == written_) barriers_.pop_back();
    barriers_.push_back({written_, ++barrier_count_});
}

bool ring::publish() {
    auto const head = barriers_.empty() ? written_ : barriers_.front().position;
    if (head == head_) return true;
    if (!file_->store(ring_word::head, head)) return false;
    head_ = head;
    if (signal_) signal_->note_change();
    return true;
}

void ring::committed(mark by) {
    if (is_frozen_) return;
    while (!barriers_.empty() && barriers_.front().barriers <= by.barriers) barriers_.pop_front();
    if (file_ && publish() && by.position > tail_ && file_->store(ring_word::tail, by.position)) tail_ = by.position;
    if (file_ && tail_ - next_recent_ > label_.bytes / 3)
        file_->store(ring_word::recent, std::exchange(next_recent_, tail_));
}

} // namespace dunlin
