#include "text_place.hpp"
#include "../../crdt/json/value_from_json.hpp"
#include "../../crdt/map.hpp"
#include "../../crdt/type/description.hpp"
#include "../../crdt/type/operation.hpp"
#include "../../net/explain.hpp"
#include <charconv>

namespace dunlin::web {

namespace {
/// Gives access to list_body::child(), which is protected because its caller must know the type of the elements.
struct any_list : list_body {
    static void const* element(list_body const& of, std::size_t at) { return (of.*&any_list::child)(at); }
};

/// Gives access to the elements of a map that are not shown.
struct any_map : map_body {
    static void const* hidden(map_body const& of, bytes_view name) {
        for (std::uint32_t at = 0; at < (of.*&any_map::row_count)(); ++at)
            if ((of.*&any_map::key)(at) == name) return (of.*&any_map::child_at)(at);
        return nullptr;
    }
    static void const* element(map_body const& of, bytes_view name, bool sees_hidden) {
        auto shown = (of.*&any_map::look)(name);
        return shown || !sees_hidden ? shown : hidden(of, name);
    }
};
} // namespace

text_place::text_place(std::string_view path) : path_(read_path(path)), elements_(path_.size()) {}

void text_place::fail(std::string const& problem) const {
    throw boost::system::system_error(crdt_errc::bad_operation, "'" + printable(path_text(path_)) + "': " + problem);
}

text_place::elements text_place::followed() const {
    elements all;
    for (std::size_t n = 0; n < elements_.size(); ++n)
        if (auto& one = elements_[n]) all[n] = one->element();
    return all;
}

void text_place::follow(elements const& all) {
    for (auto& [n, name] : all)
        if (n < elements_.size()) elements_[n].emplace(name);
}

bool text_place::knows_elements(object const& o) {
    try {
        walk(o, true);
    } catch (boost::system::system_error const&) { return !lacks_element_; }
    return true;
}

/// Returns the current position of the list element that the n-th name of the path refers to.
std::size_t text_place::position_in(list_body const* list, std::size_t n) {
    auto& name = path_[n];
    auto& element = elements_[n];
    auto size = list ? list->size() : 0;
    if (element) {
        auto now = list ? list->position(*element) : std::nullopt;
        lacks_element_ = !now;
        if (!now || *now >= size || list->cursor(*now) != *element)
            fail("the element of the list that had the position " + name + " was erased: read the object again");
        name = std::to_string(*now);
        return *now;
    }
    std::size_t at = 0;
    auto [end, wrong] = std::from_chars(name.data(), name.data() + name.size(), at);
    if (wrong != std::errc() || end != name.data() + name.size() || at >= size)
        fail("'" + printable(name) + "' is no position in the list: it has " + std::to_string(size) +
             " elements, and the first one is 0");
    element = list->cursor(at);
    return at;
}

/// Walks along the path. `v` is the value reached so far, and `kind` is its kind (crdt/type/type_ops.hpp). `v` is null
/// once the path has passed something that does not exist.
text const* text_place::walk(object const& o, bool sees_hidden) {
    lacks_element_ = false;
    std::string_view kind = o.fields().kind();
    // `fields` describes the struct that the walk has reached. At a map or list, it describes the elements.
    auto fields = o.made_by();
    void const* v = sees_hidden || o.shows() ? o.value() : nullptr;
    // The member name read so far. The path may give a member `outer.inner` as one segment or as two.
    std::string name;
    for (std::size_t n = 0; n < path_.size(); ++n) {
        auto here = kind.empty() ? ' ' : kind[0];
        if (here == '{') {
            name += (name.empty() ? "" : ".") + path_[n];
            for (auto& m : fields->members()) {
                if (m.name != name) continue;
                if (is_secret_field(*fields, name, o.type()->schema))
                    fail("this field is secret, so it can only be set");
                if (v) v = static_cast<char const*>(v) + m.offset;
                kind = m.type->kind();
                fields = m.type->nested();
                name.clear();
                break;
            }
        } else if (here == 'M') {
            std::string problem;
            auto key = value_from_key(kind[1], path_[n], problem);
            if (!key) fail(problem);
            if (v) v = any_map::element(*static_cast<map_body const*>(v), *key, sees_hidden);
            kind.remove_prefix(2);
        } else if (here == 'L') {
            auto list = static_cast<list_body const*>(v);
            auto position = position_in(list, n);   // throws if `list` is null
            v = any_list::element(*list, position); // null if the elements are plain values
            kind.remove_prefix(1);
        } else {
            kind = {};
        }
    }
    if (kind != text::of().kind()) fail("the program of this node declares no text there");
    return static_cast<text const*>(v);
}

} // namespace dunlin::web
