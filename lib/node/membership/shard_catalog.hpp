// Shard catalog: reads and changes the records of all sharded spaces (lib/space/core/members/shard_records.hpp). Each
// node has one, because a node that names no sharded space must not take such a name for an ordinary space.
// Cost     Without records it costs one watch. Each change of a record makes it read all of them.
// Threads  It runs on the executor of the node.
#pragma once
#include "../../space/core/members/shard_records.hpp"
#include "../../space/own_objects.hpp"

namespace dunlin {

class shard_catalog {
public:
    using record_change = std::function<void(sharding::shards_entry&)>;

    /// `on_change` is called each time the catalog has read the records.
    void start(std::shared_ptr<space_body> roster, std::function<void()> on_change);
    void stop();

    /// False while the roster's space has changes that were not read yet.
    bool is_current() const { return watch_ && !must_read_ && !is_reading_ && !watch_->has_answer(); }
    std::map<std::string, sharding::shard_records> const& all() const { return records_; }
    /// Rises each time that the records may have changed.
    std::uint64_t version() const { return version_; }
    /// Empty records if there are none.
    sharding::shard_records const& of(std::string const& name) const;
    /// 0 unless the cluster has this sharded space, and has not dropped it.
    std::uint32_t count_of(std::string const& name) const;
    /// Why a program cannot have an ordinary space with the name of this sharded one.
    boost::system::error_code wrong_kind(std::string const& name) const;

    /// Changes the record of a node, or else the common one. A null change erases it.
    void change(std::string const& name, std::optional<node_id> const& node, record_change how, after_change then = {});

private:
    std::shared_ptr<space_body> roster_;
    std::function<void()> on_change_;
    std::unique_ptr<object_watch> watch_;
    std::unique_ptr<timer> read_again_;
    std::map<std::string, sharding::shard_records> records_;
    std::uint64_t version_ = 1;
    bool must_read_ = true, is_reading_ = false;
    std::shared_ptr<bool> alive_;

    void watch();
    void read();
};

/// Splits the name of a shard, "devices#17". Nothing if it has another form.
std::optional<std::pair<std::string, std::uint32_t>> read_shard_name(std::string const& space);

} // namespace dunlin
