// Edited texts: lets browsers edit a text that others change at the same time. This class remembers the versions of
// texts that browsers show. With each edit, a browser names the version that it edited.
//
// A browser reads a text, edits it, and asks for the edits since a version:
//
//   GET /v1/SPACE/TYPE/KEY?text=PATH
//       answer  {"text":"Milk","version":"5f2c-17"}
//   PATCH /v1/SPACE/TYPE/KEY?text=PATH
//       body    {"version":"5f2c-17","at":4,"erase":0,"insert":"!"}
//       answer  {"version":"5f2c-18"}      this version is 5f2c-17 with this edit and no other
//   GET /v1/SPACE/TYPE/KEY?text=PATH&since=5f2c-17
//       answer  {"since":"5f2c-17","edits":[{"at":4,"erase":0,"insert":"!"}],"version":...}
//
// `at` and `erase` count units of UTF-16, as JavaScript does. text_place.hpp says what a path is.
// Bounds   Each space keeps at most 64 MiB of versions. The oldest versions are forgotten first.
// Errors   A wrong request fails with bad_operation.
// Threads  It runs on the executor of the space.
#pragma once
#include "text_place.hpp"
#include <deque>

namespace dunlin::web {

class edited_texts {
    struct shown {
        std::string type, key, path; // the path as the client writes it
        text_place place;
        text::version version;
        std::vector<std::uint32_t> wide; // positions of the characters that need two UTF-16 units
        bool operator==(shown const&) const = default;
        std::size_t position_of(std::size_t offset) const;
        std::size_t offset_of(std::size_t position) const;
        std::size_t bytes() const;
    };
    /// An edit, and the version on which it was made.
    struct edit_made {
        shown before;
        std::size_t at, erased;
        std::string inserted;
        std::size_t place; // the position of the inserted characters in the current text
    };
    static constexpr std::size_t bytes_max = std::size_t(64) << 20;

    std::string const prefix_; // begins each version name; unique to this node and this run
    std::deque<shown> all_;
    std::uint64_t forgotten_ = 0; // the number of the first version in all_
    std::size_t bytes_ = 0;
    std::optional<edit_made> latest_;

    void add(shown s);
    std::string remember(shown const& s);
    std::string name_of(std::uint64_t number) const { return prefix_ + std::to_string(number); }
    shown const& find(std::string_view version, object const& o, std::string_view path) const;

public:
    /// `prefix` must be different for each node and each run.
    explicit edited_texts(std::string prefix) : prefix_(std::move(prefix)) {}
    /// Appends the text and its version. `place` must be made from `path`. A watch passes the same `place` each time.
    void show(object const& o, std::string const& path, text_place& place, std::string& out);

    /// The version that a client has. A watch keeps this copy, so it can go on even after edited_texts has forgotten
    /// that version.
    struct client_version {
        std::string name;
        shown text;
    };
    /// Looks up a version by its name. An empty name stands for an empty text.
    client_version version_named(std::string const& name, object const& o, std::string const& path) const;
    /// Appends the edits that lead from the version `has` to the present text. Sets `has` to the present version.
    void show_edits(object const& o, client_version& has, std::string& out);

    /// Makes an edit, and appends the version that its author sees. Call it in an atomic. If the atomic succeeds, call
    /// `edited` immediately, which stores that version. edit() cannot store it, because a version refers to characters
    /// by id, and some new characters get their ids only when the atomic ends.
    void edit(object& o, std::string const& path, std::string_view request, std::string& out);
    void edited(object const& o);
};

} // namespace dunlin::web
