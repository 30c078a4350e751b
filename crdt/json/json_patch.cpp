#include "json_patch.hpp"
#include <boost/json/object.hpp>
#include <boost/json/value.hpp>
#include <string>

namespace dunlin {

namespace {
class patch_writer {
public:
    boost::json::array all;

    void compare(boost::json::value const& before, boost::json::value const& after) {
        if (before.is_object() && after.is_object()) return compare(before.get_object(), after.get_object());
        if (before.is_array() && after.is_array()) return compare(before.get_array(), after.get_array());
        if (before != after) add("replace", &after);
    }

private:
    std::string path_;

    void add(char const* op, boost::json::value const* value) {
        boost::json::object one{{"op", op}, {"path", path_}};
        if (value) one["value"] = *value;
        all.push_back(std::move(one));
    }

    template <class F> void below(std::string_view name, F f) {
        auto const size = path_.size();
        path_ += '/';
        for (auto const c : name) path_ += c == '~' ? "~0" : c == '/' ? "~1" : std::string(1, c);
        f();
        path_.resize(size);
    }

    void compare(boost::json::object const& before, boost::json::object const& after) {
        for (auto const& one : before)
            if (!after.contains(one.key())) below(one.key(), [&] { add("remove", nullptr); });
        for (auto const& one : after) {
            auto const* const was = before.if_contains(one.key());
            if (was && *was == one.value()) continue;
            below(one.key(), [&] { was ? compare(*was, one.value()) : add("add", &one.value()); });
        }
    }

    void compare(boost::json::array const& before, boost::json::array const& after) {
        auto old_end = before.size(), new_end = after.size();
        while (old_end && new_end && before[old_end - 1] == after[new_end - 1]) --old_end, --new_end;
        auto const common = std::min(old_end, new_end);
        for (std::size_t k = 0; k < common; ++k)
            if (before[k] != after[k]) below(std::to_string(k), [&] { compare(before[k], after[k]); });
        for (auto k = old_end; k > common; --k) below(std::to_string(k - 1), [&] { add("remove", nullptr); });
        for (auto k = common; k < new_end; ++k) below(std::to_string(k), [&] { add("add", &after[k]); });
    }
};
} // namespace

boost::json::array json_patch(boost::json::value const& before, boost::json::value const& after) {
    patch_writer out;
    out.compare(before, after);
    return std::move(out.all);
}

} // namespace dunlin
