#include "space_schema.hpp"
#include "../../../../crdt/type/type_changes.hpp"
#include "../../../../net/explain.hpp"
#include "schema.hpp"
#include "schema_check.hpp"
#include "shapes.hpp"
#include <boost/json/object.hpp>

namespace dunlin {

namespace {
set<std::string> const& lines_of(object const& o) { return static_cast<schema_object const*>(o.value())->lines; }

/// A rollback brings an earlier description back. But two programs that differ for good must not add a line at each
/// start. So in the end the description stays that came later for the first time.
bool has_returned_too_often(set<std::string> const& lines, description_line const& wanted, std::string const& newest) {
    constexpr std::size_t returns_max = 8;
    std::map<std::string, std::set<std::uint64_t>> versions;
    for (auto const text : lines)
        if (auto const one = description_line::read(text); one && one->type == wanted.type && one->id == wanted.id)
            versions[one->said.text].insert(one->said.version);
    return versions[wanted.said.text].size() >= returns_max && versions[wanted.said.text] <= versions[newest];
}

/// The lines of rules would also take effect in the space that has the copy.
bool is_for_check(std::string const& text) {
    schema_line l;
    return read_line(text, l) && !l.type.starts_with("dunlin") &&
           (!is_own_field(l.name) || l.name == home_line || l.name.starts_with("dunlin.was ") ||
            l.name.starts_with(dropped_line("")));
}
} // namespace

void space_schema::admit(struct_ops const& type, std::string const& sharded_space, bool is_used, bool is_final) {
    auto& known = admitted_[{&type, sharded_space}];
    auto const count = lines_ ? lines_->size() + 1 : 1;
    bool const is_checked = known.lines == count || known.lines == SIZE_MAX;
    if (auto const prefix = sharded_prefix(sharded_space); lines_ && !is_checked)
        if (auto const wrong = schema_check{*lines_, types_.cluster(), prefix}.of(type); !wrong.empty())
            throw boost::system::system_error(reworded(crdt_errc::bad_struct, text_of(wrong)));
    bool const is_first_use = is_used && !std::exchange(known.is_used, true);
    if (!known.lines || is_first_use) types_.cluster().add(type, is_used);
    if (known.lines == SIZE_MAX) return;
    known.lines = is_final && lines_ ? SIZE_MAX : count;
    if (known.lines != SIZE_MAX) return;
    note_lacks(type, sharded_prefix(sharded_space), sharded_space.empty());
    if (!sharded_space.empty()) sharded_.emplace_back(&type, sharded_space), types_.cluster().announce();
    if (sharded_space.empty() && !stored_type(*lines_, type.name()).fields.empty()) news_.push_back(&type);
}

void space_schema::note_lacks(struct_ops const& type, std::string const& prefix, bool only_dropped, unsigned depth) {
    stored_type const stored(*lines_, prefix + type.name());
    for (auto const& f : stored.fields) {
        auto const id = field_id(f.name, f.kind);
        if (std::ranges::count(type.members(), id, &struct_ops::member::id) || type.successor_of(id)) continue;
        bool const is_gone = !only_dropped && !std::ranges::count(type.members(), f.name, &struct_ops::member::name);
        if (is_gone || std::ranges::count(type.dropped(), f.name))
            types_.cluster().add_lack(type.name(), f.name, f.kind);
    }
    for (auto const& m : type.members())
        if (auto const* const below = depth < depth_max ? m.type->nested() : nullptr)
            note_lacks(*below, prefix, only_dropped, depth + 1);
}

void space_schema::add_own_field(object_type& type, std::string const& name, std::string_view kind) {
    if (!types_.kinds().find(type.name, field_id(name, kind)))
        types_.add_line(type.name + '\0' + name + '\0' + std::string(kind));
    if (type.described_at != types_.lines_added()) type.described = false;
}

void space_schema::declare(struct_ops const& ops) {
    if (ops.has_secrets()) news_.push_back(&ops);
}

void space_schema::take(object& o) {
    object_ = &o;
    take(static_cast<schema_object*>(o.value())->lines);
}

void space_schema::take(set<std::string>& lines) {
    lines_ = &lines;
    for (auto const l : lines) types_.add_line(l);
}

void space_schema::learn_all(object const& o) {
    std::vector<std::pair<std::string, std::string>> added;
    for (auto l : lines_of(o)) {
        auto const before = types_.kinds().size();
        types_.add_line(l);
        auto const by = lines_of(o).said_by(l);
        if (types_.kinds().size() != before) added.emplace_back(l, by ? hex_of(table_.id(by.slot()).node) : "");
    }
    for (auto const& [line, node] : added) check_again_for(line, node);
}

void space_schema::add_lines(std::vector<std::string> const& all) {
    for (auto const& l : all) {
        if (lines_->contains(l)) continue;
        lines_->insert(l);
        types_.add_line(l);
    }
}

bool space_schema::learn(bytes_view delta, node_id const& by) {
    std::vector<bytes_view> added;
    decoder in(delta);
    auto head = in.u();
    if (head & 1) return false;
    for (auto n = head / 2; n && in.ok(); --n) {
        in.u32();
        decoder set(in.bytes());
        auto set_head = set.u();
        if (set_head & 1) return false;
        for (auto k = set_head / 2; k && set.ok(); --k) {
            auto line = set.bytes();
            if (set.u() != 1) return false;
            auto const before = types_.kinds().size();
            if (set.ok() && types_.add_line(line) && types_.kinds().size() != before) added.push_back(line);
        }
    }
    for (auto const line : added) check_again_for(line, hex_of(by));
    return true;
}

void space_schema::describe(object_type& type) {
    type.described = true;
    if (object_ && &type == object_->type()) return;
    auto all = schema_lines(*type.ops);
    // Also add the fields that the program's struct lacks, because the program can change them by their names.
    add_known_lines(types_.kinds(), type.name, all);
    add_lines(all);
    type.described_at = types_.lines_added();
    if (!type.known || type.name.starts_with("dunlin")) return;
    if (auto const known = admitted_.find({type.ops, {}}); known != admitted_.end() && known->second.lines == SIZE_MAX)
        note_lacks(*type.ops, {}, false);
    publish_descriptions(*type.ops);
}

bool space_schema::has_news() const { return !news_.empty() || peers_seen_ != types_.cluster().version(); }

void space_schema::publish_news() {
    for (auto const* const type : std::exchange(news_, {})) {
        if (!schema_check{*lines_, types_.cluster()}.of(*type).empty()) continue;
        if (!stored_type(*lines_, type->name()).fields.empty()) add_lines(schema_lines(*type));
        publish_descriptions(*type);
    }
    peers_seen_ = types_.cluster().version();
    std::vector<std::string> lines;
    for (auto const* const type : published_) end_secrets(*type, lines);
    add_lines(lines);
}

std::vector<std::string> space_schema::lines_for_cluster(std::function<bool(std::string const&)> const& is_written) {
    std::vector<std::string> all;
    if (!lines_) return all;
    std::erase_if(sharded_, [&](placed_type const& one) {
        auto const& [type, space] = one;
        if (!is_written(space)) return false;
        auto const prefix = sharded_prefix(space);
        auto const before = all.size();
        auto lines = schema_lines(*type);
        if (names_home(type->name(), space)) lines.push_back(type->name() + '\0' + home_line + '\0' + 'F');
        for (auto const& l : lines)
            if (is_for_check(l) && !lines_->contains(prefix + l)) all.push_back(prefix + l);
        add_descriptions(*type, prefix, all);
        return all.size() == before;
    });
    for (auto const& name : types_.cluster().new_lacks())
        all.push_back(std::string(programs::lacks_type) + '\0' + name + '\0' + 'F');
    return all;
}

void space_schema::publish_descriptions(struct_ops const& type) {
    if (std::ranges::count(published_, &type)) return;
    published_.push_back(&type);
    std::vector<std::string> lines;
    add_descriptions(type, "", lines);
    add_lines(lines);
}

/// An integer and bytes are described even if they are plain, because other types are stored like them.
void space_schema::add_descriptions(struct_ops const& type, std::string const& prefix,
                                    std::vector<std::string>& to) const {
    if (omits_descriptions_) return;
    add_description(type, prefix, 0, type.keys() ? *type.keys() : field_description(), false, to);
    for (auto const& m : type.members()) {
        if (!m.id) continue;
        auto const kind = std::string_view(m.type->kind()).substr(0, m.type->kind().find('{'));
        bool const is_ambiguous = kind[0] != 'E' && kind.find_first_of("iy") != kind.npos;
        add_description(type, prefix, m.id, *read_description(words_of(m)), is_ambiguous, to);
        if (auto const* const below = m.type->nested()) add_descriptions(*below, prefix, to);
    }
    // A field that the program has dropped stays secret, but a new object does not need it any more.
    types_.kinds().each_field(prefix + type.name(), [&](std::uint32_t id, auto const&) {
        auto const* const stored = id ? types_.kinds().description(prefix + type.name(), id) : nullptr;
        if (!stored || stored->is_of_struct != type.is_struct() ||
            std::ranges::count(type.members(), id, &struct_ops::member::id))
            return;
        auto dropped = *stored->field;
        dropped.is_required = false;
        if (dropped.value.has_limits() && dropped.default_json.empty()) dropped.default_json = "null";
        add_description(type, prefix, id, dropped, false, to);
    });
}

/// A secret stays one until end_secrets().
void space_schema::add_description(struct_ops const& type, std::string const& prefix, std::uint32_t id,
                                   field_description own, bool is_needed, std::vector<std::string>& to) const {
    auto const name = prefix + type.name();
    auto const* const stored = types_.kinds().description(name, id);
    if (stored ? defers_to(*stored, type, &own) : own.is_plain() && !is_needed) return;
    own.is_secret |= stored && stored->field->is_secret && !may_end_secret(type, id);
    description_line const line{name, id, {stored ? stored->version + 1 : 1, type.is_struct(), own.text()}};
    if (stored && (stored->text == line.said.text || has_returned_too_often(*lines_, line, stored->text))) return;
    if (!lines_->contains(line.text())) to.push_back(line.text());
}

bool space_schema::may_end_secret(struct_ops const& type, std::uint32_t id) const {
    return types_.cluster().version() && !types_.cluster().is_secret(type.name(), id);
}

/// For the fields whose last member with the rule `secret` has restarted without it.
void space_schema::end_secrets(struct_ops const& type, std::vector<std::string>& to) const {
    for (auto const& m : type.members()) {
        auto const* const stored = m.id ? types_.kinds().description(type.name(), m.id) : nullptr;
        if (stored && stored->field->is_secret && !(m.description && m.description->is_secret) &&
            may_end_secret(type, m.id))
            add_description(type, "", m.id, *read_description(words_of(m)), false, to);
        if (auto const* const below = m.type->nested()) end_secrets(*below, to);
    }
}

/// For a line that a peer has added. If it gives one of our fields a second kind, no type counts as checked any more.
void space_schema::check_again_for(bytes_view line, std::string const& node) {
    schema_line l;
    if (!read_line(line, l) || is_own_field(l.name) || l.type.starts_with("dunlin")) return;
    auto const& kinds = types_.kinds();
    std::string const name(l.name);
    auto const is_converted = [&](kind_registry::retyping const& r) { return r.name == name; };
    if (std::ranges::any_of(kinds.retypings(l.type), is_converted) || kinds.names(l.type, dropped_line(name))) return;
    auto const* const used = types_.find(l.type);
    if (!used || !used->known) return;
    auto const own = std::ranges::find(used->ops->members(), name, &struct_ops::member::name);
    if (own == used->ops->members().end() || own->type->kind() == l.kind) return;
    alarm_("the field " + json_name(name) + " of " + json_name(l.type) + " is " +
           json_name(kind_name(own->type->kind())) + " in this program, and " + json_name(kind_name(l.kind)) +
           " in that of the node " + node + "; declare it in the same way in both");
    for (auto& [type, known] : admitted_) known.lines = std::min<std::size_t>(known.lines, 1);
    for (auto const& [type_name, type] : types_) type->accepted = nullptr;
}

bool space_schema::names_program_types() const {
    if (lines_)
        for (auto const line : *lines_)
            if (!line.starts_with("dunlin")) return true;
    return false;
}

void space_schema::to_json(boost::json::object& out) const {
    if (object_) kinds_json(kinds_of(lines_of(*object_), table_), out);
}

} // namespace dunlin
