// Object rows: reads, writes and deletes the rows of a space in the store (row_access.hpp). Reads wait for queued
// writes, so that they miss nothing (row_writes.hpp).
//
// After the file has failed, writes end with `operation_canceled`, and reads no longer wait for writes. Each caller
// then checks whether the file can be used.
// Threads  Used only on the executor of the space.
#pragma once
#include "../call/answers.hpp"
#include "../store/store.hpp"
#include "row_access.hpp"
#include "row_writes.hpp"

namespace dunlin {

/// What object_rows needs from its space.
class row_host {
public:
    /// True if the file cannot be used until it is open again.
    virtual bool has_lost_file() const = 0;
    /// The number of the space in the file. 0 while its rows must not be read.
    virtual std::uint32_t readable_space() const = 0;
    /// Loads an object whose load had to wait until its row was written.
    virtual void load(object_type& type, std::string const& key) = 0;
    /// Called when pending deltas may be written to rows again. The space can then free the memory that they use.
    virtual void make_room() = 0;
    /// Called when memory may be free again. If the space has refused entries of peers for lack of room, it can ask for
    /// them again.
    virtual void take_in_again() = 0;
    /// Calls f soon, unless the space has stopped by then.
    virtual void later(std::function<void()> f) = 0;

protected:
    ~row_host() = default;
};

class object_rows final : public row_access, public row_writes {
public:
    /// `file` is null if the space has none. Then only moved() and erase_all() may be called.
    object_rows(store* file, answers const& answer, row_host& host) : file_(file), answer_(answer), host_(host) {}

    void write(store_write write, write_handler then) override;
    void write_cold(type_and_key const& name, store_write write, write_handler then) override;
    void write_other(store_write write, write_handler then) override;
    void erase_all(std::uint32_t space, std::function<void(bool ok)> then) override;
    std::size_t queued_bytes() const override { return file_->queued_bytes(); }
    void when_written(std::function<void()> then) override;
    void read_page(list_query query, page_reader then) override;
    void list(list_query query, page_reader then) override;
    void load(std::vector<object_name> const& names, std::function<void(std::vector<object_state>&&)> then) override;

    /// True if so many objects are being written that more would delay the changes of users.
    bool is_writing_much() const { return writes_ >= writes_wanted; }
    /// Resumes all callers of wait(). Call it after a row was written, an object was loaded or a state was joined.
    void moved();

private:
    static constexpr std::size_t writes_wanted = 4096;
    store* file_;
    answers const& answer_;
    row_host& host_;
    std::size_t writes_ = 0; // writes of objects that the store has not answered
    /// Counts the calls of erase_all() for each space. An earlier call stops when it sees that a later one was made.
    std::map<std::uint32_t, std::uint64_t> erasings_;

    template <class F> void submit(store_write write, F then);
    void write_is_answered();
    void cold_row_is_written(type_and_key const& name);
    void read_after_writes(list_query query, page_reader const& then);
    void erase_page(std::uint32_t space, std::uint64_t erasing, std::function<void(bool ok)> const& then);
};

} // namespace dunlin
