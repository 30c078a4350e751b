// Row writes: tracks which rows of a space are being written, and which callers wait for these writes.
//
// The store answers loads and listings before it takes queued writes. So a reader waits until the queued rows are on
// disk. While a page of rows is read, no delta is written to a row: the reader would find that delta neither in the
// page nor among the pending deltas.
// Threads  Used only on the executor of the space.
#pragma once
#include "../core/object/object.hpp"
#include <functional>
#include <map>

namespace dunlin {

class row_writes {
public:
    static constexpr std::size_t objects_max = 4096;

    // ---- rows of objects that are not in memory
    /// True if no delta can be written to the object's row at the moment.
    bool must_wait(type_and_key const& object) const {
        return pages_ || objects_.size() >= objects_max || objects_.contains(object);
    }
    bool is_queued(type_and_key const& object) const { return objects_.contains(object); }
    void begin(type_and_key const& object) { ++objects_[object].queued; }
    /// Requests a load of the object after its row is written. Returns false if the row is not being written.
    bool load_after(type_and_key const& object);
    /// The status of a row after one of its writes has ended. `being_written`: more writes are queued. `written`: all
    /// are done. `wanted`: all are done, and a load is waiting for the row.
    enum class row { being_written, written, wanted };
    /// Called when the store has answered a write of the object's row.
    row end(type_and_key const& object);
    /// Called when the disk is full. Cancels the requested loads of the objects for which `f` is true, and returns
    /// these objects.
    std::vector<type_and_key> give_up_loading(std::function<bool(type_and_key const&)> const& f);
    /// Forgets the writes of all objects. Called when the file was opened again.
    void clear() { objects_.clear(); }
    bool has_objects() const { return !objects_.empty(); }
    template <class F> void each_object(F f) const {
        for (auto const& one : objects_) f(one.first);
    }

    // ---- rows of a state that is received, and rows that are deleted
    void begin() { ++others_; }
    /// Ends a write that begin() without arguments has counted. Returns true if no other such write is queued.
    bool end() { return --others_ == 0; }
    bool has_others() const { return others_ != 0; }
    bool none() const { return objects_.empty() && !others_; }

    // ---- reading a page of rows
    void begin_page() { ++pages_; }
    void end_page() { --pages_; }

    void wait(std::function<void()> f) { waiting_.push_back(std::move(f)); }
    /// Removes and returns the waiting functions. Call them after a write, a load or a join, so that each checks again
    /// whether it can continue.
    std::vector<std::function<void()>> take_waiting() { return std::exchange(waiting_, {}); }

private:
    struct writes {
        std::uint32_t queued = 0;
        bool is_wanted = false;
    };
    std::map<type_and_key, writes> objects_;
    std::size_t others_ = 0;
    std::uint32_t pages_ = 0;
    std::vector<std::function<void()>> waiting_;
};

} // namespace dunlin
