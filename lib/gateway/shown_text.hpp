// Shown text: the version of a text that a browser shows. It lets browsers edit a text that others change at the same
// time. With each edit, a browser names the version that it edited (named_version.hpp).
//
// A browser reads a text, edits it, and asks for the edits since a version:
//
//   GET /v1/SPACE/TYPE/KEY?text=PATH
//       answer  {"text":"Milk","version":"V1"}
//   PATCH /v1/SPACE/TYPE/KEY?text=PATH
//       body    {"version":"V1","at":4,"erase":0,"insert":"!"}
//       answer  {"version":"V2"}      this version is V1 with this edit and no other
//   GET /v1/SPACE/TYPE/KEY?text=PATH&since=V1
//       answer  {"since":"V1","edits":[{"at":4,"erase":0,"insert":"!"}],"version":...}
//
// `at` and `erase` count units of UTF-16, as JavaScript does, or code points. text_place.hpp says what a path is.
// Errors   A wrong request fails with bad_operation, a wrong version with bad_token.
// Threads  It runs on the executor of the space, between two turns or at the beginning of an atomic.
#pragma once
#include "../../crdt/type/operation.hpp"
#include "named_version.hpp"

namespace dunlin::web {

struct text_edit {
    std::string version, insert;
    std::size_t at = 0, erase = 0;

    explicit text_edit(std::string_view json);
    /// The edit as the program sees it (access.hpp).
    operation at_path(std::vector<std::string> path) const;
};

class shown_text {
    std::string const subject_; // names the text
    std::string name_;          // of the version; empty: the client shows nothing yet
    std::optional<named_version> named_;
    text_place place_;
    version_parts parts_;
    text::version base_, version_;

    std::size_t position_of(std::size_t offset) const;
    std::size_t offset_of(std::size_t position) const;
    void restore(object const& o);
    void become(text const* now, heads const& known);
    void append_version(object const& o, std::string& out) const;
    void move_wide(std::size_t at, std::size_t erased, std::string_view inserted);

public:
    /// An empty `version` stands for an empty text. Only then does `unit` count.
    shown_text(std::string_view type, std::string_view key, std::string_view path, std::string version, text_unit unit);

    /// True if this node has all that the version includes. The functions below need that.
    bool has_arrived(object const& o, heads const& known);
    /// The path at which the text is now.
    std::vector<std::string> const& path(object const& o);

    ///@{
    /// Appends the present text, or the edits that lead to it. Then this is the shown version.
    void show(object const& o, heads const& known, std::string& out);
    void show_edits(object const& o, heads const& known, std::string& out);
    ///@}
    /// Makes an edit, and appends the version that its author sees. Call it in an atomic that becomes the entry
    /// `entry`. If it becomes a later one, the client has to get the text again.
    void edit(object& o, text_edit const& e, heads const& known, dot entry, std::string& out);
};

} // namespace dunlin::web
