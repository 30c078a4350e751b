// Page copy: a copy of a page of objects, which can be brought to a later version vector.
//
// It keeps the state of each object as bytes. follow() records the deltas that later entries have for its range of
// hashes. digests() decodes each state, and applies the deltas that the given vector covers. The result is the object
// that a node has if it has applied exactly these entries. So even an object that changes all the time can be compared.
// The objects of the space itself are only read.
//
// If entries arrive in a peer's state, or if there are too many deltas, the copy falls behind: reaches() stays false.
// Size     At most states_max bytes of states, plus one object, and deltas_max bytes of deltas.
// Threads  Used only on the executor of the space.
#pragma once
#include "../object/object_codec.hpp"
#include "../object/type_registry.hpp"
#include "comparison.hpp"

namespace dunlin {

class page_copy final : public compared_page {
public:
    static constexpr std::size_t states_max = 1 << 20, deltas_max = 8 << 20;
    /// The parts of the space that a copy uses.
    struct source {
        heads const& known;
        writers& table;
        type_registry& types;
        object_codec const& codec;
        clock& time;
        std::function<void(object&)> fold; // merges the counts of retired runs (object_trimmer.hpp)
    };

    /// `objects` are all objects with hashes from `from` to `until`, in this order, as the space has them now. If they
    /// are too large, the copy ends at an earlier hash.
    page_copy(source const& space, std::uint64_t from, std::uint64_t until,
              std::vector<std::shared_ptr<object>> const& objects);
    /// Call it with each entry that the space applies afterwards.
    void follow(entry const& e);

    bool reaches(id_vector const& later) const override;
    std::optional<std::vector<object_digest>> digests(id_vector const& at, std::uint64_t until) override;

private:
    struct change {
        dot at;
        std::uint64_t stamp = 0;
        std::shared_ptr<std::vector<std::uint32_t> const> slots; // the writers that the entry names
        std::string delta;
    };
    struct copy {
        std::string state; // empty if the object did not exist
        std::vector<change> changes;
    };
    source const& space_;
    std::uint64_t from_;
    std::map<std::pair<std::uint64_t, type_and_key>, copy> copies_; // by hash and name
    version_vector followed_;
    std::size_t delta_bytes_ = 0;

    std::shared_ptr<object> object_at(type_and_key const& name, copy const& c, version_vector const& at) const;
};

} // namespace dunlin
