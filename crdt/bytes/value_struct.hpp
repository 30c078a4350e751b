// Structs of values: encodes a described struct as bytes. The kind of such a value is `v`. For structs of fields, see
// crdt/type/struct.hpp.
//
// The bytes have the number of members, and then the members, sorted by name:
//   struct := u n, n x {bytes name, bytes kind, value}
#pragma once
#include "value.hpp"
#include <boost/describe/members.hpp>
#include <boost/mp11/algorithm.hpp>
#include <boost/mp11/list.hpp>

namespace dunlin {

/// For each member of a struct: its name, and its encoded bytes (name, kind and value).
using named_bytes = std::vector<std::pair<bytes_view, std::string>>;
/// Sorts the members by name, and writes their number and their bytes.
void put_members(encoder& out, named_bytes& members);

/// A described struct of values (BOOST_DESCRIBE_STRUCT). Members are identified by name, so new ones can be added.
template <class T>
    requires(boost::describe::has_describe_members<T>::value && !has_own_bytes<T>)
struct value_codec<T> {
    static constexpr char kind = 'v';
    using view = T;
    using members = boost::describe::describe_members<T, boost::describe::mod_public>;

    static void put(encoder& out, T const& x) {
        named_bytes by_name;
        boost::mp11::mp_for_each<members>([&](auto m) {
            using member = std::remove_cvref_t<decltype(x.*m.pointer)>;
            static_assert(value<member>, "a struct in a register holds values only: integers, bool, double, strings, "
                                         "bytes and described structs of these");
            encoder one, all;
            value_codec<member>::put(one, x.*m.pointer);
            char k = value_codec<member>::kind;
            all.bytes(m.name);
            all.bytes({&k, 1});
            put_value(all, k, one.view());
            by_name.emplace_back(m.name, all.take());
        });
        put_members(out, by_name);
    }
    static fit get(bytes_view b, T& x) {
        x = T();
        decoder in(b);
        std::size_t known = 0;
        auto worst = fit::exact;
        auto n = in.count(3);
        for (std::uint64_t k = 0; k < n && in.ok(); ++k) {
            auto name = in.bytes(), kinds = in.bytes();
            if (kinds.size() != 1) return fit::none;
            auto bytes = cut_value(in, kinds[0]);
            boost::mp11::mp_for_each<members>([&](auto m) {
                using member = std::remove_cvref_t<decltype(x.*m.pointer)>;
                if (name != m.name || kinds[0] != value_codec<member>::kind) return;
                ++known;
                worst = std::max(worst, value_codec<member>::get(bytes, x.*m.pointer));
            });
        }
        if (!in.finished()) return fit::none;
        if (known != n) worst = std::max(worst, fit::part);
        if (n != boost::mp11::mp_size<members>::value) worst = std::max(worst, fit::whole);
        return std::min(worst, fit::nearest);
    }
};

} // namespace dunlin
