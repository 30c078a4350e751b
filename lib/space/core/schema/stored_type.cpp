#include "stored_type.hpp"
#include "schema.hpp"
#include <boost/system/system_error.hpp>

namespace dunlin {

stored_type::stored_type(set<std::string> const& lines, std::string const& name) {
    auto const head = name + '\0';
    std::map<std::uint32_t, std::vector<kind_registry::described>> said;
    for (std::string_view const text : lines) {
        if (!text.starts_with(head)) continue;
        if (schema_line l; read_line(text, l)) {
            is_own_field(l.name) ? void(own_fields.emplace(l.name))
                                 : fields.push_back({std::string(l.name), std::string(l.kind)});
        } else if (auto one = description_line::read(text)) {
            try {
                one->said.field = read_description(one->said.text);
                said[one->id].push_back(std::move(one->said));
            } catch (boost::system::system_error const&) { continue; } // it has the words of a later release
        }
    }
    std::ranges::sort(fields, {}, [](auto const& f) { return std::tie(f.name, f.kind); });
    for (auto& f : fields) {
        f.versions = std::move(said[field_id(f.name, f.kind)]);
        std::ranges::sort(f.versions, {}, [](auto const& d) { return std::tie(d.version, d.text); });
    }
}

stored_field const* stored_type::find(std::string const& name, std::string const& kind) const {
    auto const found = std::ranges::find_if(fields, [&](auto const& f) { return f.name == name && f.kind == kind; });
    return found == fields.end() ? nullptr : &*found;
}

std::set<std::string> stored_type_names(set<std::string> const& lines, std::string const& prefix) {
    std::set<std::string> names;
    for (std::string_view const text : lines)
        if (schema_line l; text.starts_with(prefix) && read_line(text.substr(prefix.size()), l))
            if (!l.type.starts_with("dunlin")) names.emplace(l.type);
    return names;
}

std::vector<std::string> stored_homes(set<std::string> const& lines, std::string const& type) {
    auto const tail = " " + type + '\0' + home_line + '\0' + 'F';
    std::vector<std::string> homes;
    for (std::string_view const text : lines)
        if (text.starts_with(sharded_head) && text.ends_with(tail) && text.size() > sharded_head.size() + tail.size())
            homes.emplace_back(text.substr(sharded_head.size(), text.size() - sharded_head.size() - tail.size()));
    return homes;
}

} // namespace dunlin
