// Watches an object for the inspector, and reports who wrote each of its values.
#include "../../crdt/causal/stamp.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../../crdt/type/description.hpp"
#include "../../crdt/written.hpp"
#include "../../net/explain.hpp"
#include "../node/node_body.hpp"
#include "../pinned.hpp"
#include "inspector.hpp"
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

namespace dunlin::web {

namespace json = boost::json;

namespace {
constexpr std::size_t writes_most = 1000; // at most this many writes are shown for each field

class inspected_object final : public object_feed {
    json::object writer(std::uint32_t slot) const {
        auto& w = in_.space().body()->table().id(slot);
        return {{"node", hex_of(w.node)}, {"run", w.run}};
    }

    json::object write(written_value const& w) const {
        auto out = writer(w.at.slot());
        auto& path = out["path"].emplace_array();
        for (auto& name : w.path) path.push_back(json::string(json_name(name)));
        value_to_json(w.kind, w.value, out["value"]);
        // A stamp without its low 16 bits is a time in milliseconds since 1970.
        out["time"] = w.stamp ? json::value(hybrid_clock::time_of(w.stamp).count()) : json::value();
        out["shown"] = w.is_shown;
        return out;
    }

    json::object field(object const& o, std::string const& name, type_ops const& type, void const* value) const {
        json::object out{{"kind", type.kind()}};
        slot_set used;
        type.each_slot(value, used);
        auto& writers = out["writers"].emplace_array();
        used.each([&](std::uint32_t slot) { writers.push_back(writer(slot)); });
        auto& writes = out["writes"].emplace_array();
        if (is_secret_field(*o.made_by(), name, o.type()->schema) || has_secret_inside(type, o.type()->schema))
            return out;
        for (auto& w : written_in(type, value, in_.space().body()->types().registry.kinds(), writes_most))
            writes.push_back(write(w));
        return out;
    }

    json::object fields(object& o) const {
        json::object out;
        for (auto& m : o.made_by()->members())
            if (m.id) out[m.name] = field(o, m.name, *m.type, static_cast<char const*>(o.value()) + m.offset);
        if (o.undeclared())
            for (auto& x : *o.undeclared()) {
                if (is_own_field(*x.name)) continue;
                auto name = json_name(*x.name);
                // If two fields have the same name, add the kind to the second, as the object's JSON does.
                if (out.contains(name)) name += ":" + x.type->kind();
                out[name] = field(o, *x.name, *x.type, x.value);
            }
        return out;
    }

public:
    using object_feed::object_feed;

    awaitable<void> read(std::string& out) override {
        auto& body = *in_.space().body();
        // End the running turn, because a field records the writer of a change only when the turn ends.
        body.turns().try_seal();
        auto o = body.find(*body.find_type(type_), key_);
        bool exists = o && o->shows();
        out += "{\"value\":" + (exists ? object_json(*o) : "null");
        out += ",\"fields\":" + json_text(exists ? fields(*o) : json::object()) + "}";
        co_return;
    }
};
} // namespace

bool is_inspected(target const& t) { return t.size() == 4 && t[0] == "inspector"; }

std::unique_ptr<feed> inspect(any_objects const& in, std::string type, std::string key) {
    return std::make_unique<inspected_object>(in, std::move(type), std::move(key));
}

} // namespace dunlin::web
