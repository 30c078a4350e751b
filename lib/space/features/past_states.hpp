// Past states: lets a report read a space as it was at one commit (lib/transact/report.hpp).
//
// A report first *pins* the space, and only then learns its *cut*: the last entry that it must see. From the pin on,
// this keeps the old state of each object that a commit changes. After the cut is known, only the first one behind it.
// Cost     None without pins. With one, a commit reads its cold objects from the file, and blocks meanwhile.
// Errors   conflict if the pin is lost, and memory_full beyond thresholds::report_bytes.
// Threads  Used only on the executor of the space.
#pragma once
#include "space_parts.hpp"
#include <boost/unordered/unordered_flat_map.hpp>

namespace dunlin {

class past_states final : public space_observer {
public:
    static constexpr std::chrono::minutes longest_pin{10};

    explicit past_states(space_parts const& parts)
        : context_(parts.context), types_(parts.types), objects_(parts.objects) {}

    ///@{
    /// Each may be repeated. `writer` is a short_hash().
    void pin(std::uint64_t id);
    void cut(std::uint64_t id, std::uint32_t writer, std::uint64_t number);
    void unpin(std::uint64_t id) { pins_.erase(id); }
    ///@}

    /// Null if the object has not changed since the cut. Empty if it was missing.
    std::string const* state_of(std::uint64_t id, std::string const& type, std::string const& key);
    /// For an event of the space, where nothing may throw: false also if the pin is lost.
    bool has_state_of(std::uint64_t id, object const& o) const;
    bool has_changed(std::uint64_t id, std::string const& type) { return sound(id).types.contains(type); }
    /// Calls f for the old state of each changed object of the type, as it looks at this time.
    void each_old(std::uint64_t id, object_type const& type, std::int64_t time_ms,
                  std::function<void(object const&)> const& f);
    /// A copy of a present object that looks as it does at this time.
    std::shared_ptr<object const> at_time(object const& o, std::int64_t time_ms) const;
    /// With the full names of its writers. Empty for a missing object.
    std::string encoded(object const& o) const;

    void entry_coming(entry const& e, entry_body const& body) override;
    void state_joined(std::map<std::string, changes_by_key> const&) override { pins_.clear(); }
    void rows_replaced() override { pins_.clear(); }
    void tick() override;
    void stopped() override { pins_.clear(); }

private:
    struct old_object {
        std::uint64_t number = 0; // of the entry that has changed it
        std::string state;
        std::shared_ptr<object const> decoded{};
    };
    struct one_pin {
        instant until;
        std::optional<std::uint32_t> writer{};
        std::optional<std::uint64_t> cut{};
        std::map<std::string, boost::unordered_flat_map<std::string, old_object>> types{};
        std::vector<std::tuple<std::string, std::string, old_object>> before_cut{}; // in their order
        std::size_t bytes = 0;
        bool is_too_large = false;
    };
    space_context& context_;
    space_types& types_;
    space_objects& objects_;
    std::map<std::uint64_t, one_pin> pins_;

    one_pin& sound(std::uint64_t id);
    void keep(one_pin& in, std::string const& type, std::string const& key, old_object old) const;
    std::shared_ptr<object const> decoded(struct_ops const& type, std::string const& key, bytes_view state,
                                          std::int64_t time_ms) const;
};

} // namespace dunlin
