// Entry maker: makes the entries of this run from the objects that its program has changed.
//
// First flush() collects the deltas of some objects. Then the space calls next() until it returns the entry with these
// deltas.
//
// An entry depends on everything that this node had applied before it. It lists only the dependencies that our earlier
// entries have not listed. If these do not fit into one entry, next() first returns entries with only dependencies.
// Bounds   An entry has at most 4,096 dependencies, and removes the changes of at most 61,439 writers.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../../net/gossip/heads.hpp"
#include "../../../net/system/prefetch.hpp"
#include "../../tuning/thresholds.hpp"
#include "../core/entries/new_dependencies.hpp"
#include "../core/object/object.hpp"
#include <functional>

namespace dunlin {

class entry_maker {
public:
    /// Pass this as `bytes` to flush() to put the whole turn into one entry.
    static constexpr std::size_t one_entry = ~std::size_t(0);

    /// `fresh`: the writers whose entries this node has applied since it last made an entry.
    entry_maker(heads& known, new_dependencies& fresh, thresholds const& t = usual_thresholds)
        : dependencies_max_(t.entry_dependencies), known_(known), table_(known.table()), fresh_(fresh) {}
    /// Sets the writer slot of this run.
    void own(std::uint32_t self) { self_ = self; }
    /// The previous run of this node. The first entry of this run names it.
    std::optional<predecessor> before;
    /// While this is set, it writes the delta of the one object of the program in the turn.
    std::function<void(delta_writer&)> const* whole_delta = nullptr;

    /// Writes the changes of the objects, starting at index `from`, until the delta reaches `bytes`. Advances `from`.
    /// Returns the objects that are in the entry; if there are none, no entry is made. Adds their ephemeral values to
    /// `ephemerals`, and calls `flushed` after each object.
    std::vector<object*> flush(std::vector<object*> const& all, std::size_t& from, std::size_t bytes,
                               std::uint64_t stamp, std::vector<ephemeral_update>& ephemerals,
                               std::function<void(object& o, bool erased)> const& flushed);
    /// The members that have changed in the object at this position of that result, as a mask for watches.
    std::uint64_t members_of(std::size_t position) const { return members_[position]; }
    /// The number of the entry that will contain the changes from the last flush().
    std::uint64_t number() const { return known_[self_].number + ahead_ + 1; }
    struct made {
        entry of; // the new entry; its bytes are valid until next() is called again
        std::uint64_t prior;
        bool is_first, is_last; // the first entry of this run; the last entry of this flush()
    };
    /// Makes the next entry, and advances the head of this run.
    made next();
    /// The last entry that was made.
    entry_body const& body() const { return body_; }
    /// How many tombstones the entries have made since the last call.
    std::size_t take_tombstones() { return std::exchange(tombstones_, 0); }
    void prefetch() const { prefetch_texts(builder_.delta().view(), bytes_.view()); }

private:
    std::size_t dependencies_max_; // the most dependencies that one entry lists
    heads& known_;
    writers& table_;
    new_dependencies& fresh_;
    std::uint32_t self_ = writers::none;
    entry_builder builder_;
    entry_writers named_;
    boost::container::small_vector<object_type*, 4> types_; // the types that the entry has named so far
    boost::container::small_vector<std::uint64_t, 4> members_;
    entry_body body_;
    encoder bytes_;
    std::uint64_t stamp_ = 0;
    std::size_t ahead_ = 0; // how many entries with only dependencies must be made first
    /// A large removal is split over several entries. This counts the dots of it that earlier entries have listed.
    std::size_t removed_before_ = 0;
    std::size_t tombstones_ = 0;
    bool is_first_ = true;

    bool write_delta(object& o, delta_writer& f, std::size_t bytes_wanted);
    void depend_on_named();
};

} // namespace dunlin
