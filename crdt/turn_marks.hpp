// Turn marks: what the running turn has done to a collection, for code that repeats these changes as operations.
// The results last until the next change.
#pragma once
#include "list.hpp"
#include "map.hpp"

namespace dunlin {

struct turn_marks {
    struct of_set {
        bool was_emptied = false; // before the other changes: by clear(), or with remove_wins by reset()
        std::vector<bytes_view> erased{}, inserted{};
    };
    /// It includes changes that do not show, such as the insert of an element that was there.
    static of_set changes(set_body const& x);
    static of_set changes(remove_wins_body const& x);

    struct child {
        type_ops const* type = nullptr;
        void const* value = nullptr;
        bytes_view key{};
    };
    /// It includes the erased children.
    static std::vector<child> changes(map_body const& x);
    /// Null if the map does not show this key.
    static void const* child_of(map_body const& x, bytes_view key);
    /// In a list of fields. The value is null if nothing was ever written to it.
    static child child_of(list_body const& x, std::size_t at);

private:
    template <class Body> static of_set changes_of_set(Body const& x, bool was_emptied);
};

} // namespace dunlin
