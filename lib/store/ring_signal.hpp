// Ring signal: the file `rings` in the data folder of several workers. Each notes there that its ring has changed.
// So a reader finds out with one load that it has seen everything.
//
// The values mean nothing, but none is written twice. So writers need no atomic addition, which pwrite() lacks.
#pragma once
#include "mapped_file.hpp"

namespace dunlin {

class ring_signal {
    static constexpr std::uint64_t records_word = 0, rings_word = 64, file_bytes = 4096;
    std::string path_;
    std::unique_ptr<mapped_file> file_;
    std::uint64_t last_;

    std::unique_ptr<mapped_file> open() const {
        return mapped_file::open({}, path_, mapped_file::use::share, file_bytes);
    }

public:
    /// A writer passes a `first_value` that is far from those of all others.
    explicit ring_signal(std::string const& folder, std::uint64_t first_value = 0)
        : path_(folder + "/rings"), file_(open()), last_(first_value) {}
    explicit operator bool() const { return bool(file_); }

    /// True if somebody has deleted or replaced the file. A new worker would then use another one.
    bool is_gone() const { return file_->find() != mapped_file::place::here; }
    void open_again() {
        if (auto again = open()) file_ = std::move(again);
    }

    /// Changes with each note.
    std::uint64_t changes() const { return file_->load(records_word); }
    /// Changes when a ring is made or deleted.
    std::uint64_t rings() const { return file_->load(rings_word); }
    void note_change() { file_->store(records_word, ++last_); }
    void note_rings() {
        file_->store(rings_word, ++last_);
        note_change();
    }
};

} // namespace dunlin
