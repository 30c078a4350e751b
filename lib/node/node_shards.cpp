// Node shards: connects the sharded spaces to their node.
#include "../../crdt/json/json_text.hpp"
#include "../../net/explain.hpp"
#include "../shards/sharded_spaces.hpp"
#include "node_links.hpp"
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

namespace dunlin {

sharding::sharded_spaces& node_body::sharded_spaces() {
    if (!sharded_) {
        sharded_ = std::make_shared<sharding::sharded_spaces>(*this);
        if (stopped_) sharded_->drop();
    }
    return *sharded_;
}

void node_body::tell_shards() {
    if (sharded_) sharded_->wake();
}

void node_body::stop_shards(next const& then) { sharded_ ? sharded_->stop(then) : then(); }

void node_body::drop_shards() {
    if (sharded_) sharded_->drop();
}

any_io_executor node_body::usual_executor(std::string const& space) const {
    return sharded_ ? sharded_->executor_of(space).value_or(executor_) : executor_;
}

std::vector<sharded_stats> node_body::shard_figures() const {
    std::vector<sharded_stats> all;
    if (sharded_)
        for (auto const& [name, keeper] : sharded_->keepers()) all.push_back(keeper->stats());
    return all;
}

std::shared_ptr<sharding::address const> node_body::sharded_address(std::string_view name) {
    if (!sharded_) return nullptr;
    auto const it = sharded_->keepers().find(std::string(name));
    if (it == sharded_->keepers().end()) return nullptr;
    return std::make_shared<sharding::address const>(
        sharding::address{weak_from_this(), executor_, it->first, it->second->options().shards()});
}

bool node_body::is_shard(std::string const& space) const { return sharded_ && sharded_->executor_of(space); }

boost::json::object shard_summary_json(std::vector<sharded_stats> const& all) {
    boost::json::object out;
    for (auto const& one : all) {
        auto const count = [&](auto is) { return std::ranges::count_if(one.shards, is); };
        out[one.name] = {{"shards", one.shards.size()},
                         {"copies", one.copies},
                         {"draining", one.is_draining},
                         {"here", count(&shard_stats::is_here)},
                         {"moving", count([](auto const& s) { return !s.waits_for.empty(); })},
                         {"too_few_copies", count([&](auto const& s) { return s.answering < one.copies; })},
                         {"unreachable", count([](auto const& s) { return !s.answering; })}};
    }
    return out;
}

boost::json::object shards_json(std::vector<sharded_stats> const& all) {
    boost::json::object out;
    for (auto const& one : all) {
        boost::json::array shards;
        for (auto const& s : one.shards) {
            boost::json::array holders;
            for (auto const& n : s.holders) holders.emplace_back(hex_of(n).substr(0, 8));
            shards.push_back(boost::json::object{{"holders", std::move(holders)},
                                                 {"answering", s.answering},
                                                 {"here", s.is_here},
                                                 {"waits_for", json_name(s.waits_for)}});
        }
        out[one.name] =
            boost::json::object{{"copies", one.copies}, {"draining", one.is_draining}, {"shards", std::move(shards)}};
    }
    return out;
}

} // namespace dunlin
