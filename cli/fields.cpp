#include "fields.hpp"
#include "table/cells.hpp"
#include "table/dates.hpp"
#include <boost/json.hpp>
#include <dunlin/crdt/type/description.hpp>

namespace cli {

dunlin::struct_shapes ask_fields(connection& node, std::string const& space, std::string const& type) {
    dunlin::struct_shapes all;
    auto const answer = node.json({"fields", space, type});
    for (auto const& [name, fields] : answer.as_object()) {
        auto& of_struct = all[name];
        for (auto const& f : fields.as_array()) {
            of_struct.push_back(
                {std::string(f.at("name").as_string()), std::string(f.at("kind").as_string()), f.at("time").as_bool()});
            if (auto const* const inner = f.as_object().if_contains("inner"))
                of_struct.back().inner = inner->as_string().at(0);
            if (auto const* const text = f.as_object().if_contains("description"))
                of_struct.back().described = dunlin::read_description(text->as_string());
            if (auto const* const key = f.as_object().if_contains("key")) of_struct.back().key = key->as_string();
            of_struct.back().has_times = f.as_object().contains("times");
            of_struct.back().is_unique = f.as_object().contains("unique");
            if (auto const* const parent = f.as_object().if_contains("parent"))
                of_struct.back().parent = parent->as_string();
            if (auto const* const was = f.as_object().if_contains("was")) of_struct.back().was = was->as_string();
            if (auto const* const to = f.as_object().if_contains("to"))
                of_struct.back().converts_to = to->as_string().at(0);
        }
    }
    return all;
}

std::string normalized_key(std::vector<dunlin::field_shape> const& fields, std::string const& key) {
    return fields.empty() || fields[0].key.empty() ? key : dunlin::logical_type{fields[0].key, 's'}.normalized_key(key);
}

boost::json::value with_date(dunlin::field_shape const& field, boost::json::value value) {
    constexpr std::int64_t ns_max = 9'000'000'000'000'000'000, ns_in_ms = 1'000'000;
    auto const unit = field.kind == "Ei" ? ns_in_ms : 1;
    auto const* const n = value.if_int64();
    if (n && field.is_time && logical_name(field) == "date") return boost::json::string(day_text(*n));
    if (!n || (!field.is_time && unit == 1) || *n > ns_max / unit || *n < -ns_max / unit) return value;
    return boost::json::string(date_text(*n * unit));
}

} // namespace cli
