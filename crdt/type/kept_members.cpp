#include "kept_members.hpp"
#include "../json/json_text.hpp"
#include "../json/parse_json.hpp"
#include "type_changes.hpp"
#include <boost/json/value.hpp>
#include <map>

namespace dunlin {

namespace {
using members_by_name = std::map<bytes_view, std::pair<char, bytes_view>>; // the kind and the value of each

members_by_name stored_members(bytes_view value) {
    members_by_name all;
    decoder in(value);
    for (auto n = in.count(3); n && in.ok(); --n) {
        auto const name = in.bytes(), kinds = in.bytes();
        if (kinds.empty()) break;
        all[name] = {kinds[0], cut_value(in, kinds[0])};
    }
    return all;
}

logical_type const* type_inside(logical_type const* as, bytes_view member) {
    if (!as) return nullptr;
    auto const found = std::ranges::find(as->inside, member, &logical_type::member);
    return found == as->inside.end() ? nullptr : &*found;
}

std::string kept_in_struct(bytes_view before, bytes_view now, logical_type const* as) {
    auto const old = stored_members(before);
    auto all = stored_members(now);
    all.insert(old.begin(), old.end());
    encoder out;
    out.u(all.size());
    for (auto const& [name, one] : all) {
        auto const& [kind, value] = one;
        auto const earlier = old.find(name);
        out.bytes(name);
        out.bytes({&kind, 1});
        if (earlier == old.end() || earlier->second.first != kind)
            put_value(out, kind, value);
        else
            put_value(out, kind, with_kept_members(kind, earlier->second.second, value, type_inside(as, name)));
    }
    return out.take();
}

std::string kept_in_alternative(bytes_view before, bytes_view now, logical_type const* as) {
    decoder old(before), in(now);
    auto const index = in.u();
    auto const kind = index ? char(in.u8()) : '\0';
    if (!index || old.u() != index || char(old.u8()) != kind) return std::string(now);
    encoder out;
    out.u(index);
    out.u8(std::uint8_t(kind));
    auto const earlier = cut_value(old, kind);
    put_value(out, kind, with_kept_members(kind, earlier, cut_value(in, kind), type_inside(as, {})));
    return out.take();
}

/// Returns, for each new element, the position of the old one whose members it keeps, or else `old.size()`.
/// known(old element, new element) is what the program that wrote the new one sees of the old one.
template <class Elements, class Known>
std::vector<std::size_t> earlier_places(Elements const& old, Elements const& now, Known known) {
    std::vector<std::size_t> places(now.size(), old.size());
    if (now.empty()) return places;
    std::multimap<std::string, std::size_t> unused;
    for (std::size_t k = 0; k < old.size(); ++k) unused.emplace(known(old[k], now[0]), k);
    std::vector<bool> is_used(old.size());
    for (std::size_t k = 0; k < now.size(); ++k) {
        auto const seen = known(now[k], now[0]);
        if (auto const found = unused.lower_bound(seen); found != unused.end() && found->first == seen)
            is_used[places[k] = unused.extract(found).mapped()] = true;
    }
    for (std::size_t k = 0; old.size() == now.size() && k < now.size(); ++k)
        if (places[k] == old.size() && !is_used[k]) places[k] = k;
    return places;
}

/// The struct with only the members that `like` has.
std::string struct_like(bytes_view value, bytes_view like) {
    auto const all = stored_members(value);
    encoder out;
    for (auto const& [name, one] : stored_members(like))
        if (auto const found = all.find(name); found != all.end())
            out.bytes(one.first == 'v' && found->second.first == 'v' ? struct_like(found->second.second, one.second)
                                                                     : std::string(found->second.second));
    return out.take();
}

std::string kept_in_vector(bytes_view before, bytes_view now, logical_type const* as) {
    decoder old_in(before), in(now);
    char const kind = list_kind(in);
    auto const* const inner = type_inside(as, {});
    if (!kind || kind != list_kind(old_in) || (kind != 'v' && !(inner && has_members(*inner)))) return std::string(now);
    std::vector<bytes_view> old, all;
    while (old_in.ok() && !old_in.done()) old.push_back(cut_value(old_in, kind));
    while (in.ok() && !in.done()) all.push_back(cut_value(in, kind));
    if (!old_in.ok() || !in.ok()) return std::string(now);
    auto const places = earlier_places(old, all, [&](bytes_view one, bytes_view like) {
        return kind == 'v' ? struct_like(one, like) : std::string(one);
    });
    encoder out;
    open_list(out, kind);
    for (std::size_t k = 0; k < all.size(); ++k)
        put_value(out, kind,
                  places[k] == old.size() ? std::string(all[k])
                                          : with_kept_members(kind, old[places[k]], all[k], inner));
    return out.take();
}

/// Returns true if it has added something.
bool keep_in_json(boost::json::value const& before, boost::json::value& now, logical_type const& as) {
    bool has_added = false;
    if (as.kind == 'v' && before.is_object() && now.is_object())
        for (auto const& [name, value] : before.get_object()) {
            auto const [own, is_new] = now.get_object().emplace(name, value);
            auto const* const inner = type_inside(&as, name);
            has_added |= is_new || (inner && keep_in_json(value, own->value(), *inner));
        }
    if (as.kind != 'y' || as.inside.empty() || as.inside[0].kind != 'v' || !before.is_array() || !now.is_array())
        return has_added;
    auto const& old = before.get_array();
    auto const places = earlier_places(old, now.get_array(), [](auto const& one, auto const& like) {
        std::string text;
        if (one.is_object() && like.is_object())
            for (auto const& member : like.get_object())
                if (auto const* const own = one.get_object().if_contains(member.key())) text += json_text(*own) + ',';
        return text;
    });
    for (std::size_t k = 0; k < places.size(); ++k)
        has_added |= places[k] != old.size() && keep_in_json(old[places[k]], now.get_array()[k], as.inside[0]);
    return has_added;
}

std::string kept_in_model(bytes_view before, bytes_view now, logical_type const& as) {
    boost::system::error_code old_failure, failure;
    auto const old = parse_json(before, old_failure);
    auto json = parse_json(now, failure);
    return !old_failure && !failure && keep_in_json(old, json, members_of_model(as)) ? json_text(json)
                                                                                     : std::string(now);
}
} // namespace

bool has_members(logical_type const& type) {
    return type.kind == 'v' || !type.model.empty() ||
           std::ranges::any_of(type.inside, [](logical_type const& one) { return has_members(one); });
}

std::string with_kept_members(char kind, bytes_view before, bytes_view now, logical_type const* as) {
    bool const is_model = kind == 's' && as && !as->model.empty();
    if (before == now || before.empty() || (!is_model && kind != 'v' && kind != 'a' && kind != 'y'))
        return std::string(now);
    auto whole = is_model      ? kept_in_model(before, now, *as)
                 : kind == 'v' ? kept_in_struct(before, now, as)
                 : kind == 'a' ? kept_in_alternative(before, now, as)
                               : kept_in_vector(before, now, as);
    return value_fits(kind, whole) ? whole : std::string(now);
}

} // namespace dunlin
