// Stored index: asks one index of the file. Each request brings patches for the objects that have changed since the
// last one, so the store answers as if all objects were saved (lib/store/index_patches.hpp).
//
// The caller sees to it that no cold object has pending deltas that matter.
// Threads  Used only on the executor of the space.
#pragma once
#include "../core/index/set_follower.hpp"
#include "index_builder.hpp"
#include <boost/unordered/unordered_flat_set.hpp>

namespace dunlin {

class stored_index {
public:
    using question = decltype(index_read::wants);
    using answer_handler = std::function<void(boost::system::error_code, index_answer&&)>;

    /// `version` counts patches and saved rows together.
    stored_index(space_parts const& parts, object_type& type, index_shape const& shape, index_builder const& builder,
                 std::uint64_t& version)
        : space_(parts), type_(type), shape_(shape), builder_(builder), version_(version) {}

    void changed(object const& o) {
        if (is_following_) unsent_.insert(&o);
    }
    void evicted(object const& o) {
        unsent_.erase(&o);
        sent_sets_.forget(o.key);
    }
    /// The write of the row replaces its patch.
    void saved(object const& o) { sent_sets_.forget(o.key); }
    /// The next request replaces all patches. Call it if objects may have changed unnoticed.
    void begin_anew();
    /// The latest time of the clock at which patches were made.
    std::int64_t patched_ms() const { return patched_ms_; }

    /// Call it before each request. False if a changed object has changes of the running turn.
    bool prepare();
    /// After prepare(): if there are too many patches for one request, it sends some, and returns true. `then` is
    /// called when the store has taken them, so a commit waits for one step at most.
    bool send_some(std::function<void()> const& then);
    void ask(question wants, answer_handler done);
    std::optional<index_answer> ask_and_wait(question wants);
    /// Loads the objects that the store needs, and sends their patches. `done` gets false if a load has failed.
    void resolve(std::vector<std::string> const& keys, std::function<void(bool)> done);
    bool is_resolving() const { return loads_ != 0; }

private:
    space_parts const space_;
    object_type& type_;
    index_shape const& shape_;
    index_builder const& builder_;
    std::uint64_t& version_;
    boost::unordered_flat_set<object const*> unsent_;
    set_follower sent_sets_{shape_, space_.context.setup.thresholds.index_set_elements};
    bool is_following_ = false, is_first_ = true, is_sending_ = false;
    std::optional<std::size_t> left_for_steps_; // objects that may still be sent ahead of the next request
    std::size_t loads_ = 0;
    std::int64_t patched_ms_ = std::numeric_limits<std::int64_t>::min();

    index_read empty_request(question wants);
    index_patch patch_of(object const& o);
    index_read request(question wants);
};

} // namespace dunlin
