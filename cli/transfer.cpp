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

/// The same text for equal values, in whatever order their fields are, and whichever empty fields a space knows.
std::string comparable(json::value const& v) {
    std::string text;
    if (auto const* const members = v.if_object()) {
        std::map<std::string_view, std::string> sorted;
        for (auto const& m : *members)
            if (auto one = comparable(m.value()); !one.empty()) sorted.emplace(m.key(), std::move(one));
        for (auto const& [name, one] : sorted) text += dunlin::json_text(json::string(name)) + ":" + one + ",";
    } else if (auto const* const list = v.if_array()) {
        for (auto const& one : *list) text += comparable(one) + ",";
    } else {
        return v.is_null() || v == 0 || v == false || v == "" ? "" : dunlin::json_text(v);
    }
    return text.empty() ? text : "(" + text + ")";
}

class transferrer {
    struct known_object {
        dunlin::octets<16> hash;
        bool is_in_source = false;
    };
    using object_name = std::pair<std::string, std::string>; // type and key

    call const& call_;
    transfer_order order_;
    connection node_ = call_.connect();
    private_folder const folder_;
    std::string const rows_ = folder_.file("rows");
    std::map<object_name, known_object> target_;
    std::vector<object_name> to_erase_;
    std::uint64_t to_create_ = 0;
    transfer_result result_;

    /// Takes out what --ignore names. Returns false if that is the whole type.
    bool keeps(stored_object& o) const {
        for (auto [it, end] = call_.options.equal_range("--ignore"); it != end; ++it) {
            if (it->second == o.type) return false;
            o.value.erase(it->second);
        }
        return true;
    }

    void read_target() {
        target_.clear();
        auto const all = node_.json({"sharded"}).as_object();
        auto const* const sharded = all.if_contains(order_.to);
        auto const count = sharded ? sharded->at("shards").to_number<std::uint32_t>() : 0;
        read_objects({parts_of_cluster(node_.address(), call_.key, order_.to), only_space(order_.to, order_.to),
                      order_.from.type, &node_},
                     [&](stored_object& o) {
                         if (keeps(o) && (!count || !is_in_wrong_shard(o.space, o.key, order_.to, count)))
                             target_[{o.type, o.key}] = {dunlin::hash128(comparable(o.value))};
                     });
    }

    void note(std::uint64_t& count, object_name const& name, char const* is) {
        constexpr std::size_t examples_max = 10;
        ++count;
        if (result_.examples.size() < examples_max)
            result_.examples.push_back(name.first + " '" + name.second + "' " + is);
    }

    /// An object without any value cannot be created, so it is not missed.
    void compare(stored_object& o, std::ostream& rows) {
        object_name const name{o.type, o.key};
        auto const text = comparable(o.value);
        auto const hash = dunlin::hash128(text);
        auto const [it, is_missing] = target_.try_emplace(name, known_object{hash});
        auto& known = it->second;
        bool const differs = known.hash != hash, is_first = !std::exchange(known.is_in_source, true);
        result_.objects += is_first;
        if (is_missing && !text.empty()) note(result_.missing, name, "is missing");
        if (differs) note(result_.different, name, "has other values");
        if (!is_missing && !(differs && order_.replaces && is_first)) return;
        if (differs) to_erase_.push_back(name);
        rows << exported_line(order_.to, o);
        ++to_create_;
    }

    void compare() {
        result_ = {.created = result_.created, .erased = result_.erased, .examples = {}};
        to_erase_.clear();
        to_create_ = 0;
        read_target();
        std::ofstream rows(rows_, std::ios::binary);
        read_objects(order_.from, [&](stored_object& o) {
            if (keeps(o) && (!order_.takes || order_.takes(o))) compare(o, rows);
        });
        if (!rows.flush()) throw std::runtime_error("there is no room for the objects in TMPDIR");
        for (auto const& [name, known] : target_) {
            result_.only_in_target += !known.is_in_source;
            if (!known.is_in_source && order_.prunes) to_erase_.push_back(name);
        }
    }

    /// Nothing is erased before all new rows have passed the check.
    void apply() {
        try {
            if (to_create_) import_exported(call_, rows_, false);
        } catch (std::runtime_error const& e) {
            throw std::runtime_error(
                "'" + order_.to +
                "' cannot take the objects, so none was written. If the programs lack a field or a type, "
                "declare it again, or leave it out with --ignore. The cause is " +
                e.what());
        }
        progress shown;
        for (std::size_t done = 0; auto const& [type, key] : to_erase_) {
            shown.show("erasing", double(done++) / double(to_erase_.size()));
            node_.json({"erase", order_.to, type, key});
            result_.erased += !target_.at({type, key}).is_in_source;
        }
        if (to_create_) result_.created += import_exported(call_, rows_, true);
    }

public:
    transferrer(call const& c, transfer_order order) : call_(c), order_(std::move(order)) {
        order_.from.program = &node_;
    }

    transfer_result run() {
        compare();
        std::cerr << "Read " << result_.objects << " objects; " << to_create_ << " are to be written.\n";
        if (!to_create_ && to_erase_.empty()) return result_;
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
