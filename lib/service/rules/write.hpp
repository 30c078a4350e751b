// Write: the steps of create() and update() in one space, for one change or for a batch.
//
//   1. Try each change in an atomic, and undo it. A single one that needs no name, key or target stays.
//   2. Find the targets of the references, and take all names in one decision. Only the first change waits for a name.
//   3. Make the changes again (first_run.hpp), in one atomic. If the first needs other names now, begin anew.
//   4. Save them, and confirm the names in one decision. If a target has ended meanwhile, follow its rule.
//
// Any other change that cannot go on ends the batch before itself. It is the first of the next one, and then sees all
// that a loop would have done before it.
#pragma once
#include "guards.hpp"

namespace dunlin::rules {

/// A change of an object that the caller keeps in memory, by the name of its type.
struct change {
    std::string type, key;
    std::function<void()> make; // runs in an atomic
    bool creates = false;
    bool is_import = false;              // a reference may name a missing object, and a guarded field may be empty
    std::optional<std::uint64_t> life{}; // see write_options
    /// For a function of the program: keeps its first run. Null if `make` can simply run again.
    std::shared_ptr<first_run>* first = nullptr;
    bool shares_life = false, claims_key = false; // see write_request
};

struct key_taken : boost::system::system_error {
    using system_error::system_error;
};

struct written {
    receipt made;
    std::uint64_t life;
    std::exception_ptr failure; // in step 4
};

/// Makes the first change or throws, and as many of the next ones as it can. They have different keys.
awaitable<std::vector<written>> write_together(space in, std::span<change const> all);

} // namespace dunlin::rules
