// Named version: the version of a text that a client shows, as a name that every node understands. No node has to
// remember anything for it.
//
//   name    := base64url of: u unit | u size | u n, n x writer | u n, n x edit | u n, n x element
//              | u n, n x u gap | check
//   writer  := tag 6 | u through | u needs          sorted by tag
//   edit    := u kept, u erased, u inserted | [inserted: dot author, u n]
//   element := u place in the path | dot author, u n
//   dot     := u index of a writer, u number
// `through` and the edits are those of crdt/text_summary.hpp. A tag is a hash of the writer's id. The gaps lie between
// the characters that take two units of UTF-16: the name must have them, because a marker does not show what it was.
// Size    A name takes about 16 characters, 12 more for each run of a node that has changed the text, and 2 for each
//         character of two units.
// Errors  A name that is damaged, or that belongs to another text, fails with bad_token.
#pragma once
#include "../../crdt/text_summary.hpp"
#include "../../net/gossip/heads.hpp"
#include "text_place.hpp"

namespace dunlin::web {

/// What the positions of a client count.
enum class text_unit { utf16, code_point };

struct version_parts {
    text_unit unit = text_unit::utf16;
    std::uint64_t size = 0; // in code points
    text_summary summary;
    std::vector<dot> needs;          // the entries that have made the edits of the summary
    text_place::elements elements;   // of the lists on the path
    std::vector<std::uint32_t> wide; // the positions of the characters that count twice

    /// `subject` names the text.
    std::string name(writers const& table, std::string_view subject) const;
};

/// A name that was read. Its writers may be unknown here until their entries arrive.
class named_version {
    struct writer {
        std::uint64_t tag, last_entry;
        std::uint32_t slot = writers::none;
    };
    version_parts parts_; // its dots have indices into writers_ in place of slots
    std::vector<writer> writers_;
    std::uint32_t slots_seen_ = 0;

    dot read_dot(decoder& in) const;
    bool read(decoder& in);

public:
    named_version(std::string_view name, std::string_view subject);
    [[noreturn]] static void refuse(std::string_view name);

    /// True if this node has all entries that the version includes.
    bool has_arrived(heads const& known);
    /// Call it after has_arrived() has returned true.
    version_parts parts() const;
};

} // namespace dunlin::web
