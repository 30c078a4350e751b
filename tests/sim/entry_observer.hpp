// Entry observer: calls a function whenever a space has got more entries, one by one or with a peer's state.
// Threads  The function is called on the executor of the space, in the middle of its work (space_observer.hpp).
#pragma once
#include <dunlin/lib/space/context/space_observer.hpp>

namespace dunlin {

class entry_observer final : public space_observer {
    std::function<void(bool remote)> f_;

public:
    explicit entry_observer(std::function<void(bool remote)> f) : f_(std::move(f)) {}

    void entry_logged(entry const&, bool remote) override { f_(remote); }
    void state_joined(std::map<std::string, changes_by_key> const&) override { f_(true); }
};

} // namespace dunlin
