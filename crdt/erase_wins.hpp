// Erase wins: a member by which the erase of its object wins over concurrent changes.
//
//   struct article {
//       dunlin::latest<std::string> title;
//       dunlin::erase_wins life;
//   };
//
// Only create() makes such an object. It begins a *life*, which has a random id, and each delta names its life. An
// erase ends the lives that it has seen. Nodes drop all that an ended life has, and skip its later deltas. That needs
// no tombstone: a beginning comes before the deltas that name it, so a life that is not here has ended.
//
// Concurrent  if two nodes create the same key, the life with the greater id is shown. The other one is kept, because
//             it is shown if only the first was erased.
//
// Life 0 has the changes that name no life: those from before the struct had this member. It has no beginning, so it
// ends by being *barred*, and that stays for ever. A creation that must not take effect any more is barred too.
//
// A *shared* life is one that several nodes may begin, so that their changes merge. They compute its id from the lives
// that are barred: life 0 comes first, and then ids that no random life has. Each ends by being barred, because another
// beginning may still arrive. That also bars the earlier ones, so the record does not grow.
//
// The member has the id 0 and the kind I. So it comes first (notation: bytes/codec.hpp):
//   delta := u 2 * n + begins | 8 life | n x {8 life, u8 barred}
//   state := 8 life | [life > 0: u writer, u number] | u n, n x 8 barred life | u m, m x bytes state of a hidden struct
//
// Size    It takes 32 bytes. Each entry that changes the object has 14 bytes more.
// Errors  A change of a missing object fails with not_found. After an erase in the same turn, it is dropped.
#pragma once
#include "type/type_ops.hpp"

namespace dunlin {

class hidden_life;

class erase_wins : public field {
public:
    /// Its name in the schema, whatever the struct calls it.
    static std::string const& name();

    erase_wins();
    erase_wins(erase_wins&& other); // NOLINT(*-noexcept-move-constructor): see field
    erase_wins(erase_wins const&) = delete;
    erase_wins& operator=(erase_wins const&) = delete;
    erase_wins& operator=(erase_wins&&) = delete;
    ~erase_wins();

    /// The id of the life that the struct shows.
    std::uint64_t shown() const { return id_; }
    /// The entry that has begun it. Null for life 0, and until the turn ends.
    dot beginning() const { return beginning_; }
    /// The shown life and the hidden ones, the greatest first.
    std::vector<std::uint64_t> all() const;
    bool has_hidden() const { return rare_ && !rare_->hidden.empty(); }
    bool is_barred(std::uint64_t life) const;
    /// The first shared life that is not barred.
    std::uint64_t next_shared() const;
    /// False for life 0, which has no beginning. The ids of random lives are odd.
    static bool is_numbered(std::uint64_t life) { return life % 2 == 0 && life >= first_numbered; }
    /// True if the running turn ends the shown life.
    bool is_ending() const;

    static type_ops const& of();

private:
    friend class erase_wins_ops;
    friend class struct_ops;
    friend class origins;
    static constexpr std::uint64_t first_numbered = std::uint64_t(1) << 32;
    struct ending {
        std::uint64_t life;
        bool bars;
    };
    struct delta {
        bool begins = false;
        std::uint64_t life = 0;
        std::vector<ending> endings{};

        static delta read(decoder& in);
        void write(encoder& out) const;
    };
    struct rare_parts {
        std::vector<std::unique_ptr<hidden_life>> hidden; // by rising id
        std::vector<std::uint64_t> barred;                // sorted
        std::vector<ending> endings;                      // of the running turn
    };
    std::uint32_t is_new_ = 0; // the running turn has begun the shown life
    std::uint64_t id_ = 0;
    dot beginning_;
    std::unique_ptr<rare_parts> rare_;

    rare_parts& rare();
    rare_parts const& rare() const;
};
static_assert(sizeof(erase_wins) == 32);

/// These two look at the delta of a struct.
bool begins_life(bytes_view delta);
bool ends_life(bytes_view delta);

} // namespace dunlin
