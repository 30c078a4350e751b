// Unsaved objects: lists the objects in memory whose changes are not in their rows yet. It returns them roughly in the
// order of their rows, because that order is the cheapest to write.
//
// SQLite writes whole pages. If many rows are written in random order, each costs a page of the table and a page of its
// index. Rows that are written in the order of the file share these pages. So there is a list for each range of hashes,
// and next() goes from one range to the next.
// Size     The lists take 4 KiB.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../store/store_rows.hpp"
#include "../core/object/object.hpp"
#include <array>
#include <boost/intrusive/list.hpp>

namespace dunlin {

using unsaved_list =
    boost::intrusive::list<object_extras,
                           boost::intrusive::member_hook<object_extras, object_hook, &object_extras::unsaved>,
                           boost::intrusive::constant_time_size<false>>;

class unsaved_objects {
public:
    /// Adds the object. It stays in the list until its hook `unsaved` is unlinked.
    void add(object& o) {
        auto& list = ranges_[o.hash >> (hash_bits - range_bits)];
        auto const since = o.saving().since();
        auto it = !list.empty() && since <= list.front().saving.since() ? list.begin() : list.end();
        while (it != list.begin() && std::prev(it)->saving.since() > since) --it;
        list.insert(it, o.extras());
    }
    /// The next object to write, among the objects changed before this log position; null: there is none.
    object* next(std::uint64_t before) {
        for (std::size_t tried = 0; tried < ranges_.size(); ++tried) {
            if (auto& list = ranges_[at_]; !list.empty() && list.front().saving.since() < before)
                return &list.front().of;
            at_ = (at_ + 1) % ranges_.size();
        }
        return nullptr;
    }
    /// The object with the oldest change that is not in its row yet; null: there is none.
    object* oldest() {
        object* found = nullptr;
        for (auto& list : ranges_)
            if (!list.empty() && (!found || list.front().saving.since() < found->saving().since()))
                found = &list.front().of;
        return found;
    }
    bool are_at_most(std::size_t objects, std::size_t bytes) const {
        for (auto& list : ranges_)
            for (auto& one : list) {
                if (objects-- == 0 || one.of.counted_bytes > bytes) return false;
                bytes -= one.of.counted_bytes;
            }
        return true;
    }

private:
    static constexpr unsigned range_bits = 8;
    std::array<unsaved_list, 1 << range_bits> ranges_; // each sorted by save_state::since()
    std::size_t at_ = 0;
};

} // namespace dunlin
