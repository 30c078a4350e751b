// Readings: checks that an object depends only on the entries that have changed it.
//
// The version of an object at a node is the set of applied entries that name the object. Two readings of one version
// must have the same digest: at any two nodes, and at any two times. So an object must read as before after a restart,
// an eviction or a join, and nodes are compared even though their version vectors are seldom equal.
#pragma once
#include <dunlin/lib/space/core/entries/entry_delta.hpp>
#include <dunlin/lib/space/listing.hpp>

namespace clusters {

class readings {
public:
    bool keeps_json = false;    // a difference then shows both objects; this is slow
    std::uint64_t repeated = 0; // how many readings had an earlier one to compare with

    /// Notes the entry that this space has just made.
    void note_last_entry(dunlin::space_body& s) {
        auto& made = s.log().entries().at(s.log().entries().next_position() - 1);
        dunlin::entry_body body;
        if (!body.read(made.body)) throw std::logic_error("a node has made an entry that cannot be read");
        dunlin::each_object_delta(body.delta, [&](dunlin::object_delta const& one) {
            auto& o = objects_[{std::string(one.type), std::string(one.key)}];
            o.hash = std::int64_t(dunlin::object_hash(one.type, one.key));
            o.entries[s.table().id(made.at.slot())].push_back(made.at.number());
            return true;
        });
    }

    /// Compares a page of all objects up to the hash `last` with earlier readings. Returns the first difference.
    std::string read(std::string const& who, dunlin::space_body& s,
                     std::vector<std::shared_ptr<dunlin::object>> const& page, std::int64_t last) {
        std::map<name, dunlin::object*> listed;
        for (auto& o : page) listed[{o->type()->name, o->key}] = o.get();
        for (auto& [called, known] : objects_) {
            if (known.hash > last) continue;
            reading now{who, {}, "nothing"};
            if (auto o = listed[called]) {
                s.objects().fold(*o);
                now.digest = dunlin::digest_object(*o, s.table());
                if (keeps_json) now.json = dunlin::object_json(*o);
            }
            auto [before, is_first] = known.by_version.try_emplace(version_of(known, s.known()), now);
            repeated += !is_first;
            if (before->second.digest != now.digest)
                return called.first + " " + called.second + " differs after the same entries" + shown(before->second) +
                       shown(now);
        }
        return {};
    }

private:
    using name = std::pair<std::string, std::string>;
    using version = std::vector<std::pair<dunlin::writer_id, std::uint64_t>>;
    struct reading {
        std::string who;
        dunlin::octets<32> digest;
        std::string json;
    };
    struct record {
        std::int64_t hash = 0;
        std::map<dunlin::writer_id, std::vector<std::uint64_t>> entries; // ascending
        std::map<version, reading> by_version;
    };
    std::map<name, record> objects_;

    /// Equal versions also have equal closings, because objects may drop the names of closed runs.
    static version version_of(record const& o, dunlin::heads const& known) {
        version v{{{}, known.closed().mark()}};
        for (auto& [writer, numbers] : o.entries) {
            auto count = std::upper_bound(numbers.begin(), numbers.end(), known.of(writer).number) - numbers.begin();
            if (count && !known.closed().contains(writer)) v.emplace_back(writer, count);
        }
        return v;
    }
    std::string shown(reading const& r) const { return "\n  " + r.who + (keeps_json ? ": " + r.json : ""); }
};

} // namespace clusters
