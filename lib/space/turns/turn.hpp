// Turn: keeps the objects that the program has changed since the last entry of this run, and can undo an atomic.
//
// The turn is in one of three phases:
//
//   open       This is the normal phase. The program may change objects.
//   atomic     Changes are recorded so that they can be undone. It lasts from begin_atomic() to end_atomic() or
//              roll_back().
//   applying   Changes of a peer are being applied, and the program may change nothing. It lasts from begin_applying()
//              to end_applying().
//
// An expired object is added to the turn even if the program only reads it (object::begin_anew()). Such an object is
// dropped from the turn before an entry is made.
//
// The space pins the objects of a turn. It unpins those that the functions below return.
// Threads  Used only on the executor of the space.
#pragma once
#include "../core/object/object.hpp"

namespace dunlin {

class turn {
public:
    // ---- its objects, in the order of their first changes
    /// Begins the turn. `stamp` is the time stamp of the entry that will be made from it.
    void begin(std::uint64_t stamp) { stamp_ = stamp; }
    /// Adds the object to the turn. Returns false if it is in the turn already.
    bool add(object& o);
    bool empty() const { return objects_.empty(); }
    std::size_t size() const { return objects_.size(); }
    object& operator[](std::size_t n) const { return *objects_[n]; }
    std::uint64_t stamp() const { return stamp_; }
    /// Removes and returns the expired objects that the program has only read. They get back the content that
    /// object::begin_anew() had emptied.
    std::vector<object*> drop_unchanged();
    /// Ends the turn and returns its objects. Those listed in `first` are moved to the front, in that order.
    std::vector<object*> take(std::vector<object*> const& first = {});

    // ---- when the turn ends
    /// Called when the turn has changes. Returns true if the caller must now post a call that ends the turn.
    bool plan_end() { return !is_atomic() && !std::exchange(is_end_posted_, true); }
    /// Called when the posted call that should end the turn runs.
    void end_has_come() { is_end_posted_ = false; }

    // ---- atomics and entries of peers
    bool is_atomic() const { return phase_ == phase::atomic; }
    bool is_applying() const { return phase_ == phase::applying; }
    /// Returns the log in which changes record how to undo them.
    undo_log& begin_atomic();
    void end_atomic();
    /// Undoes all changes of the turn, and returns its objects.
    std::vector<object*> roll_back();
    /// Estimates of the entry that the turn would make: its size in bytes, and the number of writers that it names.
    std::size_t bytes() const;
    std::size_t writers() const;
    void begin_applying() { pass(phase::open, phase::applying); }
    void end_applying() { pass(phase::applying, phase::open); }

private:
    enum class phase : std::uint8_t { open, atomic, applying };
    phase phase_ = phase::open;
    bool is_end_posted_ = false;
    std::vector<object*> objects_;
    std::uint64_t stamp_ = 0;
    undo_log undo_;

    void pass(phase from, phase to) {
        require(phase_ == from, "a turn has skipped a phase");
        phase_ = to;
    }
};

} // namespace dunlin
