// Transfer: gives a space of a running cluster the objects that a source has, and compares the result.
//
// It reads both from copies of data files, creates what is missing as an import does, and reads both again. So it can
// be repeated after any interruption. Objects keep their values, but not the history of their changes.
// It leaves out the fields and types that the option --ignore names.
// Cost  It keeps the key and a hash of each object of the target in memory.
#pragma once
#include "commands.hpp"
#include "stored_objects.hpp"

namespace cli {

/// One step of a transfer. The values are JSON, and are known only for named keys.
struct planned_change {
    enum class kind : std::uint8_t { creates, replaces, erases } does;
    std::string key, now, then;
};

struct transfer_order {
    object_source from; // its name_of gives the name of the target
    std::string to;
    std::function<bool(stored_object const&)> takes{}; // null: all objects of the source
    bool replaces = false;                             // an object that has other values gets those of the source
    bool prunes = false;                               // one that the source lacks is erased
    bool is_within_target = false; // the objects of the source have their unique values there already
    std::set<std::string> keys{};  // not empty: all other objects of both sides are left alone
    /// If set, it may refuse the plan, and each object is replaced in one step.
    std::function<bool(std::vector<planned_change> const&)> approves{};
    std::function<void(stored_object const&)> sees_target{}; // each object of the type, also with `keys`
    std::function<bool(stored_object const&)> spares{};      // this object of the source stays as the target has it
    std::function<bool()> swaps_values{};                    // some objects need unique values of others in the plan
    std::function<void()> before_writing{}; // called after the checks, also if there is nothing to write
};

struct transfer_result {
    std::uint64_t objects = 0; // of the source
    std::uint64_t created = 0, erased = 0;
    std::uint64_t missing = 0, different = 0, only_in_target = 0; // in the end
    std::vector<std::string> examples;                            // of those that are missing or differ

    boost::json::object json() const;
};

transfer_result transfer(call const& c, transfer_order order);

/// True unless the space is the shard of the key.
bool is_in_wrong_shard(std::string const& space, std::string const& key, std::string const& sharded,
                       std::uint32_t count);
/// For object_source::name_of: reads the space `from` under the name `as`. A sharded space hides an ordinary one.
object_source::namer only_space(std::string from, std::string as);

} // namespace cli
