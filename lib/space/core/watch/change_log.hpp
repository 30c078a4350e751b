// Change log: keeps the changes that some watches have not reported yet, once for all of them. A watch has only its
// position in the log.
//
// A reader takes the changes in batches. A batch has all changes that were in the log when it began. It gives one
// record for each key, in the order of their last changes. So a record without a key follows all that happened before.
//
// A log that has grown is compacted. Its older records are merged into the last one of their key, and those of too many
// keys into one without a key. A record moves only forwards, so a reader may get a change twice, but never misses one.
// Bounds   The log keeps 1,024 keys, and 16,384 more of erased objects. Between two compactions it may double.
// Cost     append() is O(log keys), amortised. A compaction also looks at each reader.
#pragma once
#include "../../../../crdt/causal/dot.hpp"
#include "../../../tuning/thresholds.hpp"
#include <boost/intrusive/list.hpp>
#include <map>
#include <string>
#include <vector>

namespace dunlin {

/// What a watch reports: which object was changed, which members, and by whom.
struct change_record {
    std::string key; // the object's key; empty if the record covers several objects
    std::uint64_t members = 0;
    bool erased = false; // the object was erased; in a record of several objects, at least one was
    bool remote = false;
    dot last;               // the latest entry among these changes; used for the receipt
    bool ephemeral = false; // a change of ephemerals, which are never written to disk

    /// Adds a later change.
    void join(change_record const& later);
};

/// Changes of the objects of one type: a record for each key, and one without a key for those that do not fit.
class changes_by_key {
    struct without_key_last {
        bool operator()(std::string const& a, std::string const& b) const { return !a.empty() && (b.empty() || a < b); }
    };
    std::map<std::string, change_record, without_key_last> records_;

public:
    void add(change_record const& c, thresholds const& t);
    void erase(std::string const& key);
    bool contains(std::string const& key) const;
    auto begin() const { return records_.begin(); }
    auto end() const { return records_.end(); }
};

class change_log {
public:
    /// Changes are numbered in order. The reader's batch has those in [from, to), and it has passed those below `at`.
    class reader : public boost::intrusive::list_base_hook<> {
        friend class change_log;
        std::uint64_t from_ = 0, at_ = 0, to_ = 0;
    };

    /// The reader gets the changes that are appended from now on.
    void add(reader& r);
    void remove(reader& r);
    std::size_t readers() const { return readers_.size(); }

    void append(change_record const& c, thresholds const& t);
    bool has_news(reader const& r) const { return r.at_ < end_; }
    /// The reader's next record. There must be one.
    change_record take(reader& r, thresholds const& t);
    std::size_t size() const { return items_.size(); }

private:
    static constexpr std::size_t none = ~std::size_t(0);
    struct item {
        change_record change;
        std::uint64_t number;
        std::size_t earlier = none, later = none; // the neighbours with the same key, as indices into items_
    };
    boost::intrusive::list<reader> readers_;
    std::vector<item> items_;                 // sorted by number
    std::map<std::string, std::size_t> last_; // for each key, the index of its last item
    std::uint64_t end_ = 0;                   // the number of the next change
    std::size_t up_to_date_ = 0;              // how many readers have no news
    std::size_t compacted_ = 0;               // the size after the last compaction
    bool is_last_unread_ = false;             // no batch includes the last item, and no reader began behind it

    std::size_t index_of(std::uint64_t number) const;
    void push(change_record c, std::uint64_t number);
    void clear_if_read();
    void compact(thresholds const& t);
    void merge_before(std::size_t end);
    void fold_before(std::size_t end, thresholds const& t);
};

} // namespace dunlin
