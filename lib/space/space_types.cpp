// What a space does when the program uses a type of objects for the first time.
#include "../../net/explain.hpp"
#include "../../net/system/rare_path.hpp"
#include "../object/hash_order.hpp"
#include "../schema/schema.hpp"
#include "space_body.hpp"

namespace dunlin {

object_type& space_body::type_of(struct_ops const& ops, bool reserved) {
    thread_check::scope inside(threads());
    auto& name = ops.name();
    if (!reserved && (name.empty() || name.size() > 512 || !is_utf8(name) || name.starts_with("dunlin")))
        throw boost::system::system_error(node_errc::bad_name, "type '" + printable(name) + "'");
    bool fresh = !types_.find(name);
    auto& t = types_.of(ops);
    if (fresh && t.may_end && loaded_) expiry_sweeper_.type_known();
    if (fresh) schema_.declare(ops);
    if (t.ops != &ops) {
        if (t.known)
            throw_bad_struct("two structs of this program have the public name '" + name +
                             "': rename one, or use DUNLIN_OBJECT_AS");
        if (in_atomic()) throw_bad_call("the first use of the type '" + name + "' is inside an atomic: open it before");
        relocate(t, ops);
        schema_.declare(ops);
        if (t.may_end) expiry_sweeper_.type_known();
    }
    return t;
}

/// Called when the program first uses a type that was known only from the schema. Rebuilds the objects of that type
/// that are in memory, now with the program's struct.
void space_body::relocate(object_type& type, struct_ops const& ops) {
    rights_.forget(type);
    seal();
    struct kept {
        std::string key, state;
        std::uint64_t since;
        std::uint32_t pins, writing;
        bool dirty, leaving;
        boost::intrusive_ptr<watch_group> watches;
    };
    std::vector<kept> all;
    for (auto o : type.by_hash->all()) {
        all.push_back(
            {o->key, codec_.encode_for_peers(*o), o->since, o->pins, o->writing, o->dirty, o->leaving, o->watches});
        objects_.forget(*o);
    }
    types_.adopt(type, ops);
    for (auto& k : all) {
        auto& o = objects_.make(type, k.key);
        require(codec_.decode_from_peer(o, k.state), "an object could not be read with its own schema");
        rare_path<"types: an object in memory gets the struct of the program">();
        o.writing = k.writing;
        if (k.dirty) mark_dirty(o, k.since);
        objects_.replace(o, k.pins, k.leaving);
        if (type.may_end) expiry_sweeper_.changed(o);
        if ((o.watches = k.watches)) o.watches->moved(o);
    }
}

} // namespace dunlin
