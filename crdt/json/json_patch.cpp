#include "json_patch.hpp"
#include "../sequence/difference.hpp"
#include "json_text.hpp"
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
        sequence::replacement rest{0, before.size(), 0, after.size()};
        auto const has_both = [&] { return rest.from < rest.to && rest.new_from < rest.new_to; };
        while (has_both() && before[rest.to - 1] == after[rest.new_to - 1]) --rest.to, --rest.new_to;
        while (has_both() && before[rest.from] == after[rest.new_from]) ++rest.from, ++rest.new_from;
        if (!has_both()) return replace(before, after, rest);
        auto const old_texts = texts_of(before, rest.from, rest.to),
                   new_texts = texts_of(after, rest.from, rest.new_to);
        using views = std::vector<std::string_view>;
        for (auto const& one :
             sequence::difference(views(old_texts.begin(), old_texts.end()), views(new_texts.begin(), new_texts.end())))
            replace(before, after,
                    {rest.from + one.from, rest.from + one.to, rest.from + one.new_from, rest.from + one.new_to});
    }

    static std::vector<std::string> texts_of(boost::json::array const& of, std::size_t from, std::size_t to) {
        std::vector<std::string> texts;
        for (auto k = from; k < to; ++k) texts.push_back(json_text(of[k]));
        return texts;
    }

    /// All that lies before the part has its new content already.
    void replace(boost::json::array const& before, boost::json::array const& after, sequence::replacement const& part) {
        auto const old_size = part.to - part.from, new_size = part.new_to - part.new_from;
        auto const common = std::min(old_size, new_size);
        auto const at = [&](std::size_t k, auto f) { below(std::to_string(part.new_from + k), f); };
        for (std::size_t k = 0; k < common; ++k)
            at(k, [&] { compare(before[part.from + k], after[part.new_from + k]); });
        for (auto k = old_size; k > common; --k) at(k - 1, [&] { add("remove", nullptr); });
        for (auto k = common; k < new_size; ++k) at(k, [&] { add("add", &after[part.new_from + k]); });
    }
};
} // namespace

boost::json::array json_patch(boost::json::value const& before, boost::json::value const& after) {
    patch_writer out;
    out.compare(before, after);
    return std::move(out.all);
}

} // namespace dunlin
