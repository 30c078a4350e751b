// Inspector view: how the inspector shows the objects of a type.
//
//   web.show<post>({.label = "title", .columns = {"author", "likes"}});
#pragma once
#include <string>
#include <vector>

namespace dunlin {

/// Fields have their stored names here.
struct inspector_view {
    /// The field whose value names an object in tables, references and headings. If empty, the inspector chooses one.
    std::string label{};
    /// The fields that a table shows after the label. If empty, it shows all that are not secret.
    std::vector<std::string> columns{};
};

} // namespace dunlin
