#include "filling.hpp"
#include "../../../../crdt/json/value_from_json.hpp"
#include "../../../../crdt/type/description.hpp"
#include "../../../../net/explain.hpp"
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

namespace dunlin {

namespace {
class filler {
    struct_shapes const& shapes_;
    std::function<void(operation const&)> const& change_;
    std::vector<std::string> path_;
    bool const is_verbatim_;
    bool is_secret_ = false; // a secret field is on the path

    void make(char const* name, boost::json::value const& argument) const {
        auto const* const either = argument.is_object() ? argument.get_object().if_contains("$either") : nullptr;
        if (!either || !either->is_array() || either->get_array().size() != 2)
            return change_({path_, name, argument, false, is_verbatim_});
        try {
            change_({path_, name, either->at(0), false, is_verbatim_});
        } catch (boost::system::system_error const& e) {
            if (e.code() != crdt_errc::bad_operation) throw;
            change_({path_, name, either->at(1), false, is_verbatim_});
        }
    }

    [[noreturn]] void refuse(boost::json::value const& value, char const* wanted) const {
        throw boost::system::system_error(crdt_errc::bad_operation, path_text(path_) + ": " +
                                                                        (is_secret_ ? secret_text : short_json(value)) +
                                                                        " is not " + wanted);
    }
    boost::json::array const& list(boost::json::value const& value) const {
        return value.is_array() ? value.get_array() : (refuse(value, "a list"), value.get_array());
    }
    boost::json::object const& members(boost::json::value const& value) const {
        return value.is_object() ? value.get_object() : (refuse(value, "an object"), value.get_object());
    }

    void fill_below(std::string name, std::string_view kind, boost::json::value const& value) {
        path_.push_back(std::move(name));
        fill(kind, value);
        path_.pop_back();
    }

    /// One write cannot make siblings, so the first value stays. A `joined` has the same kind, and takes them all.
    void fill_siblings(char value_kind, boost::json::value const& value) const {
        auto const all = value.is_array() ? value.get_array() : boost::json::array(1, value);
        for (auto it = all.rbegin(); it != all.rend(); ++it) {
            auto const one = value_kind == 'y' ? *it : boost::json::value(boost::json::array(1, *it));
            try {
                make("set", one);
            } catch (boost::system::system_error const& e) {
                if (subject_of(e).find("a joined value has no operation") == std::string::npos) throw;
                make("join", one);
            }
        }
    }

    void fill_list(std::string_view child, boost::json::value const& value) {
        for (std::size_t at = 0; auto const& element : list(value)) {
            make("push_back", child.empty() ? element : nullptr);
            if (!child.empty()) fill_below(std::to_string(at++), child, element);
        }
    }

    /// A text may be longer than the value of one operation, or than one transaction.
    void fill_text(std::string_view text) const {
        while (!text.empty()) {
            auto size = std::min(text.size(), value_bytes_max / 8);
            while (size < text.size() && (std::uint8_t(text[size]) & 0xC0) == 0x80) ++size; // to the end of a character
            make("append", boost::json::string(text.substr(0, size)));
            text.remove_prefix(size);
        }
    }

    void fill(std::string_view kind, boost::json::value const& value) {
        // In a map, an empty optional still makes its key exist.
        bool const is_value = !value.is_null() || (kind == "Ra" && path_.size() > 1);
        if (!is_value || !is_lasting(kind)) return;
        switch (kind[0]) {
        case 'C':
            // In a map, a counter that has returned to 0 still makes its key exist.
            return value == 0 && path_.size() > 1 ? change_({path_, "add", value, true, is_verbatim_})
                                                  : make("add", value);
        case 'B':
            return make("deposit", value);
        case 'F':
        case 'D':
            return value == false ? void() : make("set", value);
        case 'A':
            return value.is_string() && value != "" ? fill_text(value.get_string()) : make("set", value);
        case 'V':
            return fill_siblings(kind[1], value);
        case 'X':
            return make("raise", value);
        case 'N':
            return make("lower", value);
        case 'S':
        case 'W':
            // A large set may not fit into one transaction.
            if (!value.is_array() || value.get_array().size() <= 100) return make("set", value);
            [[fallthrough]];
        case 'G':
            for (auto const& element : list(value)) make("insert", element);
            return;
        case 'L':
            return fill_list(child_kind(kind), value);
        case 'M':
            for (auto const& [key, child] : members(value)) fill_below(key, child_kind(kind), child);
            return;
        case '{':
            for (auto const& [name, member] : members(value)) fill_member(struct_name(kind), name, member);
            return;
        default:
            make("set", value);
        }
    }

public:
    filler(struct_shapes const& shapes, std::function<void(operation const&)> const& change, bool is_verbatim)
        : shapes_(shapes), change_(change), is_verbatim_(is_verbatim) {}

    void fill_member(std::string_view type, std::string const& name, boost::json::value const& value) {
        auto const& fields = shapes_.find(type)->second;
        auto const found = std::ranges::find(fields, name, &field_shape::name);
        is_secret_ = is_secret_ || (found != fields.end() && found->described && found->described->is_secret);
        if (found != fields.end()) return fill_below(name, found->kind, value);
        std::string all;
        for (auto const& f : fields) all += (all.empty() ? "" : ", ") + f.name;
        throw boost::system::system_error(crdt_errc::bad_operation,
                                          std::string(type) + " has no field '" + name + "'; it has: " + all);
    }
};
} // namespace

void fill_field(struct_shapes const& shapes, std::string_view type, std::string const& field,
                boost::json::value const& value, std::function<void(operation const&)> const& change,
                bool is_verbatim) {
    filler(shapes, change, is_verbatim).fill_member(type, field, value);
}

} // namespace dunlin
