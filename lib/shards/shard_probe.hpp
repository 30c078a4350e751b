// Shard probe: looks at this node's copy of one shard for its keeper, and marks it as whole when it is
// (shard_records.hpp).
// Threads  Call these on the executor of the shard. `done` runs there, unless the space stops first.
#pragma once
#include "../space/context/space_observer.hpp"
#include <functional>
#include <memory>

namespace dunlin {
class space_body;
}

namespace dunlin::sharding {

struct probe_result {
    bool is_whole = false;
    bool has_refs = false;
    bool is_new = false;     // this probe has found it whole for the first time
    bool is_refused = false; // it has changes of a removed node that no peer takes, so it can never become whole
    std::uint64_t pulled_bytes = 0;
};

/// `stay` is the present stay of this node. If it `founds` the shard, it needs no other copy.
void probe_shard(std::shared_ptr<space_body> const& shard, std::uint64_t stay, bool founds,
                 std::function<void(probe_result)> done);

/// True if the space has ever had an object, or if damage hides that.
bool may_have_objects(space_body& shard);

/// Calls a function once, when may_have_objects() is true.
class first_write final : public space_observer, public std::enable_shared_from_this<first_write> {
public:
    explicit first_write(std::function<void()> done) : done_(std::move(done)) {}
    virtual ~first_write() = default;

    void watch(space_body& shard);
    void started() override { changes_ended(); }
    void changes_ended() override;

private:
    space_body* shard_ = nullptr; // only its events use this
    std::function<void()> done_;
};

} // namespace dunlin::sharding
