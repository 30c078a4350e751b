#include "transfer.hpp"
#include "copy.hpp"
#include <boost/json.hpp>
#include <dunlin/crdt/json/json_text.hpp>
#include <dunlin/lib/shards/placement.hpp>
#include <fstream>
#include <iostream>

namespace cli {

namespace {
namespace json = boost::json;

dunlin::octets<16> hash_of_values(stored_object const& o) {
    dunlin::encoder all;
    for (auto const& [field, text] : o.comparable) {
        all.bytes(field);
        all.bytes(text);
    }
    return dunlin::hash128(all.view());
}

class transferrer {
    struct known_object {
        dunlin::octets<16> hash;
        bool has_lives = false, is_in_source = false;
        std::string value{}; // of a named key
    };
    using object_name = std::pair<std::string, std::string>; // type and key

    call const& call_;
    transfer_order order_;
    connection node_ = call_.connect();
    private_folder const folder_;
    std::string const rows_ = folder_.file("rows"), changed_ = folder_.file("changed"),
                      pruned_ = folder_.file("pruned");
    std::map<object_name, known_object> target_;
    std::vector<object_name> to_erase_, to_prune_;
    std::uint64_t to_create_ = 0;
    std::vector<planned_change> plan_;
    transfer_result result_;

    /// Takes out what --ignore names. Returns false if that is the whole type.
    bool keeps(stored_object& o) const {
        if (!order_.keys.empty() && !order_.keys.contains(o.key)) return false;
        for (auto [it, end] = call_.options.equal_range("--ignore"); it != end; ++it) {
            if (it->second == o.type) return false;
            o.value.erase(it->second);
            o.comparable.erase(it->second);
        }
        return true;
    }

    std::string shown_value(stored_object const& o) const {
        return order_.keys.empty() ? "" : dunlin::json_text(o.value);
    }

    void read_target() {
        target_.clear();
        auto const all = node_.json({"sharded"}).as_object();
        auto const* const sharded = all.if_contains(order_.to);
        auto const count = sharded ? sharded->at("shards").to_number<std::uint32_t>() : 0;
        read_objects({parts_of_cluster(node_.address(), call_.key, order_.to),
                      only_space(order_.to, order_.to),
                      order_.from.type,
                      &node_,
                      {},
                      true},
                     [&](stored_object& o) {
                         if (order_.sees_target) order_.sees_target(o);
                         if (keeps(o) && (!count || !is_in_wrong_shard(o.space, o.key, order_.to, count)))
                             target_[{o.type, o.key}] = {hash_of_values(o), o.has_lives, false, shown_value(o)};
                     });
    }

    void note(std::uint64_t& count, object_name const& name, char const* is) {
        constexpr std::size_t examples_max = 10;
        ++count;
        if (result_.examples.size() < examples_max)
            result_.examples.push_back(name.first + " '" + name.second + "' " + is);
    }

    void compare(stored_object& o, std::ostream& rows, std::ostream& changed) {
        object_name const name{o.type, o.key};
        if (order_.spares && order_.spares(o)) return void(target_.erase(name));
        auto const hash = hash_of_values(o);
        auto const [it, is_missing] = target_.try_emplace(name, known_object{hash});
        auto& known = it->second;
        bool const differs = known.hash != hash, is_first = !std::exchange(known.is_in_source, true);
        result_.objects += is_first;
        if (is_missing) note(result_.missing, name, "is missing");
        if (differs) note(result_.different, name, "has other values");
        if (!is_missing && !(differs && order_.replaces && is_first)) return;
        // An erase would take the children along. Other objects are erased, and then created again.
        bool const is_in_place = known.has_lives || (differs && order_.approves);
        if (differs && !is_in_place) to_erase_.push_back(name);
        if (order_.approves)
            plan_.push_back({differs ? planned_change::kind::replaces : planned_change::kind::creates, o.key,
                             known.value, shown_value(o)});
        (is_in_place ? changed : rows) << exported_line(order_.to, o);
        ++to_create_;
    }

    void compare() {
        result_ = {.created = result_.created, .erased = result_.erased, .examples = {}};
        to_erase_.clear();
        to_prune_.clear();
        plan_.clear();
        to_create_ = 0;
        read_target();
        std::ofstream rows(rows_, std::ios::binary), changed(changed_, std::ios::binary),
            pruned(pruned_, std::ios::binary);
        read_objects(order_.from, [&](stored_object& o) {
            if (keeps(o) && (!order_.takes || order_.takes(o))) compare(o, rows, changed);
        });
        for (auto const& [name, known] : target_) {
            result_.only_in_target += !known.is_in_source;
            if (known.is_in_source || !order_.prunes) continue;
            to_prune_.push_back(name);
            if (order_.approves) plan_.push_back({planned_change::kind::erases, name.second, known.value, {}});
            stored_object empty{order_.to, order_.to, name.first, name.second, {}, known.has_lives};
            if (known.has_lives) pruned << exported_line(order_.to, empty);
        }
        if (!rows.flush() || !changed.flush() || !pruned.flush())
            throw std::runtime_error("there is no room for the objects in TMPDIR");
    }

    void erase(std::vector<object_name> const& all) {
        progress shown;
        for (std::size_t done = 0; auto const& [type, key] : all) {
            shown.show("erasing", double(done++) / double(all.size()));
            node_.json({"erase", order_.to, type, key});
        }
    }

    /// Then each unique value of the source can be made free.
    bool mirrors() const { return order_.swaps_values ? order_.swaps_values() : order_.replaces && order_.prunes; }

    void check() {
        try {
            import_exported(call_, rows_, mirrors() || order_.is_within_target ? "try" : "check");
            import_exported(call_, changed_, "try");
        } catch (std::runtime_error const& e) {
            throw std::runtime_error(
                "'" + order_.to +
                "' cannot take the objects, so none was written. If the programs lack a field or a type, "
                "declare it again, or leave it out with --ignore. The cause is " +
                e.what());
        }
    }

    /// Pruning comes last, because a stale copy may still be the child of a pruned object.
    void apply() {
        try {
            erase(to_erase_);
            if (mirrors())
                for (auto const& file : {pruned_, changed_}) import_exported(call_, file, "release");
            result_.created += import_exported(call_, rows_, "write");
            result_.created += import_exported(call_, changed_, "replace");
            erase(to_prune_);
            result_.erased += to_prune_.size();
        } catch (std::exception const&) {
            std::cerr << "dunlin: '" << shown_text(order_.to)
                      << "' may lack objects or values until you have repeated the command\n";
            throw;
        }
    }

public:
    transferrer(call const& c, transfer_order order) : call_(c), order_(std::move(order)) {
        order_.from.program = &node_;
        order_.from.compares = true;
    }

    transfer_result run() {
        compare();
        if (order_.approves && !order_.approves(plan_)) return result_;
        if (!order_.approves)
            std::cerr << "Read " << result_.objects << " objects; " << to_create_ << " are to be written.\n";
        bool const has_work = to_create_ || !to_prune_.empty();
        if (has_work) check();
        if (order_.before_writing) order_.before_writing();
        if (!has_work) return result_;
        apply();
        std::cerr << "Wrote " << result_.created << " objects. Comparing the result.\n";
        compare();
        return result_;
    }
};
} // namespace

json::object transfer_result::json() const {
    return {{"objects", objects}, {"created", created},     {"erased", erased},
            {"missing", missing}, {"different", different}, {"only_in_target", only_in_target}};
}

transfer_result transfer(call const& c, transfer_order order) { return transferrer(c, std::move(order)).run(); }

bool is_in_wrong_shard(std::string const& space, std::string const& key, std::string const& sharded,
                       std::uint32_t count) {
    return space != dunlin::sharding::space_of_shard(sharded, dunlin::sharding::shard_of_key(key, count));
}

object_source::namer only_space(std::string from, std::string as) {
    return [from = std::move(from), as = std::move(as)](std::string const& space, dunlin::backup_head const& part,
                                                        bool is_first) {
        bool const is_hidden = space == from && part.sharded.contains(from);
        return !is_hidden && provided_as(space, part, is_first) == from ? std::optional(as) : std::nullopt;
    };
}

} // namespace cli
