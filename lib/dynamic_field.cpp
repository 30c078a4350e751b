#include "dynamic_field.hpp"
#include "../crdt/bounded_counter.hpp"
#include "../crdt/disable_wins_flag.hpp"
#include "../crdt/ephemeral.hpp"
#include "../crdt/flag.hpp"
#include "../crdt/map.hpp"
#include "../crdt/type/kept_members.hpp"
#include "../crdt/type/peer_rules.hpp"
#include "../crdt/type/register_ops.hpp"
#include "../crdt/type/shown_value.hpp"
#include "../net/explain.hpp"
#include "space/core/object/object.hpp"
#include "space/space_body.hpp"

namespace dunlin {

namespace {
// The untyped bodies offer these functions only to derived classes. Nobody makes one of these: they only name them.
template <class Body> struct set_door : Body {
    using Body::bytes, Body::contains_bytes, Body::erase_bytes, Body::insert_bytes, Body::row_count, Body::shown;
};
struct map_door : map_body {
    using map_body::erase_key, map_body::key, map_body::look, map_body::row_count, map_body::shown;
};
struct list_door : list_body {
    using list_body::bytes, list_body::check_position, list_body::child, list_body::insert_cells, list_body::make_child,
        list_body::replace_values, list_body::set_bytes;
};

/// Calls f(set, door) with the body for this kind of set.
template <class F> auto with_set(char letter, void const* field, F f) {
    auto* const v = const_cast<void*>(field);
    if (letter == 'W') return f(*static_cast<remove_wins_body*>(v), std::type_identity<set_door<remove_wins_body>>());
    return f(*static_cast<set_body*>(v), std::type_identity<set_door<set_body>>());
}

std::size_t position_of(list_body const& all, list_cursor const& element) {
    auto const at = all.position(element);
    return at && *at < all.size() && all.cursor(*at) == element ? *at : all.size();
}

/// The entry in the name of an element may be the one that the running turn is going to make.
list_cursor::name lasting_name(list_cursor const& element, space_body* in) {
    auto name = element.element();
    if (!name.first && in) {
        auto const self = in->context().self;
        name.first = dot(self, in->log().known()[self].number + 1);
    }
    return name;
}

char kind_among(field_form const& form, std::string_view letters, char const* what) {
    auto const letter = form.ops->kind()[0];
    if (std::ranges::find(letters, letter) == letters.end())
        throw_bad_call("a field of the type '" + printable(form.name) + "' cannot " + what);
    return letter;
}

dynamic_field parts_of_tree(dynamic_field const& tree) {
    auto const* const parts = tree.form().child;
    if (!parts || !parts->name.starts_with(tree_shape::name_prefix) || parts->members.size() != 3 ||
        parts->members[0].form->ops->kind() != "MsSs" || parts->members[1].form->ops->kind() != "MsF" ||
        !parts->members[2].form->ops->kind().starts_with("Ms"))
        throw_bad_call("a field of the type '" + printable(tree.form().name) + "' is not a tree");
    return tree.at(static_cast<char const*>(tree_shape::only_key));
}

[[noreturn]] void throw_erased_element() { throw_bad_call("this element was erased from its list"); }
} // namespace

std::string const& dynamic_value::bytes_of_kind(char kind) const {
    if (kind != kind_)
        throw_bad_call("a value has the kind '" + printable({&kind_, 1}) + "', where '" + kind + "' is needed");
    if (!value_fits(kind_, bytes_)) throw_out_of_bound("a value has at most 1 MiB and 32 levels");
    if (!check_value(kind_, bytes_)) throw_bad_call("the bytes of a value are not valid for its kind");
    return bytes_;
}

// ---- the way to the field

void const* dynamic_field::find() const {
    if (space_ && space_->is_shut_out()) throw boost::system::system_error(space_->context().ended());
    if (!is_object()) require_not_gone();
    auto const* v = static_cast<char const*>(fields(held().fields().may_end()));
    for (auto const& s : path_) {
        if (auto const* const key = std::get_if<std::string>(&s.element)) {
            v = static_cast<char const*>((reinterpret_cast<map_body const*>(v + s.offset)->*&map_door::look)(*key));
        } else {
            auto const& all = *reinterpret_cast<list_body const*>(v + s.offset);
            auto const at = position_of(all, std::get<list_cursor>(s.element));
            v = at == all.size() ? nullptr : static_cast<char const*>((all.*&list_door::child)(at));
        }
        if (!v) return nullptr;
    }
    return v + offset_;
}

void const* dynamic_field::look() const {
    auto const* const v = find();
    return v ? v : form().blank;
}

void* dynamic_field::reach() const {
    auto* v = static_cast<char*>(fields(held().fields().may_end()));
    for (auto const& s : path_) {
        if (auto const* const key = std::get_if<std::string>(&s.element)) {
            encoder path;
            path.bytes(*key);
            auto& all = *reinterpret_cast<map_body*>(v + s.offset);
            v = static_cast<char*>(all.reach_path(*s.container->child->ops, path.view()));
        } else {
            auto& all = *reinterpret_cast<list_body*>(v + s.offset);
            auto const at = position_of(all, std::get<list_cursor>(s.element));
            if (at == all.size()) throw_erased_element();
            v = static_cast<char*>((all.*&list_door::make_child)(at));
        }
    }
    return v + offset_;
}

void dynamic_field::require_member(field_form::member const& m) const {
    auto const& all = form().members;
    if (std::less()(&m, all.data()) || !std::less()(&m, all.data() + all.size()))
        throw_bad_call("the field '" + printable(m.name) + "' belongs to another type than '" + printable(form_->name) +
                       "'");
}

void const* dynamic_field::look(type_ops const& type, field_form::member const* inside) const {
    if (inside) require_member(*inside);
    auto const& of = inside ? *inside->form : form();
    if (of.ops != &type) throw_bad_call("a field of the type '" + printable(of.name) + "' was used as another type");
    auto const* const v = static_cast<char const*>(find());
    return v ? v + (inside ? inside->offset : 0) : of.blank;
}

void* dynamic_field::reach(type_ops const& type, field_form::member const* inside) const {
    auto const* const found = look(type, inside);
    if (path_.empty()) return const_cast<void*>(found);
    return static_cast<char*>(reach()) + (inside ? inside->offset : 0);
}

char dynamic_field::require_kind(std::string_view letters, char const* what) const {
    return kind_among(form(), letters, what);
}

std::string dynamic_field::key_bytes(dynamic_value const& v) const {
    auto const& bytes = v.bytes_of_kind(form_->value_kind);
    return v.kind() != 's' && minus_zeros::may_be_in(bytes) ? with_plain_zeros(v.kind(), bytes) : bytes;
}

std::string const& dynamic_field::allowed_bytes(dynamic_value const& v) const {
    auto const& bytes = v.bytes_of_kind(form_->value_kind);
    if (member_ && member_->is_checked) member_->check(holder_->name, bytes);
    if (auto const at = place_for_peers(); at.peers)
        at.peers->check(at.type->name, member_->stored_name, member_->id, member_->rules, bytes);
    return bytes;
}

dynamic_field::member_place dynamic_field::place_for_peers() const {
    auto const* const peers = held().type()->peers;
    if (!member_ || !peers || !peers->has_demands()) return {};
    member_place found{peers, holder_, member_};
    for (auto const* above = member_->form; above != form_; above = above->child) found.level += above->value_kind != 0;
    return found;
}

bool dynamic_field::lacks_value(field_form::member const& m) const {
    return m.is_needed && path_.empty() && !held().made_by()->has_value(held().value(), m.id) && pinned::exists();
}

bool dynamic_field::is_readable() const {
    return (form().ops->kind()[0] != 'R' || register_ops::is_readable(look())) && !(member_ && lacks_value(*member_));
}

void dynamic_field::require_readable(field_form::member const* m, field_form const& of, void const* field) const {
    if (of.ops->kind()[0] == 'R') register_ops::require_readable(field);
    if (!m || !m->is_needed || of.ops->live(field) || !lacks_value(*m)) return;
    throw_bad_struct(printable(held().type()->name + "." + m->name) + " of the key '" + printable(key()) +
                     "' has no value yet; assign it, or " +
                     (m->description->has_factory ? "call backfill() for this field" : "give the field a default"));
}

dynamic_field dynamic_field::below(std::variant<std::string, list_cursor> element) const {
    auto inner = *this;
    inner.path_.push_back({std::exchange(inner.offset_, 0), form_, std::move(element)});
    inner.form_ = form_->child;
    return inner;
}

dynamic_field dynamic_field::operator[](field_form::member const& m) const {
    require_member(m);
    auto inner = *this;
    inner.offset_ += m.offset;
    inner.form_ = m.form;
    inner.member_ = &m;
    inner.holder_ = form_;
    return inner;
}

std::uint64_t dynamic_field::identity(field_form::member const* inside) const {
    constexpr std::uint64_t odd = 0x9E3779B97F4A7C15;
    std::uint64_t sum = held().hash + reinterpret_cast<std::uintptr_t>(space_.get());
    for (auto const& s : path_) {
        auto const* const key = std::get_if<std::string>(&s.element);
        sum = (sum * odd + s.offset) * odd;
        if (key) {
            sum += hash_bytes(*key);
            continue;
        }
        auto const [entry, n] = lasting_name(std::get<list_cursor>(s.element), space_.get());
        sum = ((sum + entry.slot()) * odd + entry.number()) * odd + n;
    }
    return sum * odd + offset_ + (inside ? inside->offset : 0);
}

// ---- any field

dynamic_field dynamic_field::frozen() const {
    if (!path_.empty()) throw_bad_call("only a whole object has a snapshot");
    dynamic_field copy(pinned::frozen(), form());
    copy.offset_ = offset_;
    copy.member_ = member_;
    copy.holder_ = holder_;
    return copy;
}

std::optional<dynamic_value> dynamic_field::earlier(field_form::member const& m) const {
    require_member(m);
    auto const& type = *form().ops->nested();
    auto const* const v = find();
    auto found = v ? type.earlier_value(v, type.at_offset(m.offset)) : std::nullopt;
    return found ? std::optional(dynamic_value(found->first, std::move(found->second))) : std::nullopt;
}

void dynamic_field::require_unguarded() const {
    if (form().is_guarded) held().host().changes_guarded(held(), held().made_by()->at_offset(offset_).name);
}

bool dynamic_field::exists() const {
    if (is_frozen() && is_object()) return pinned::exists();
    auto const* const v = find();
    return v && !is_replaced() && form_->ops->shows(v, held().now_ms());
}

void dynamic_field::require_first_values() const {
    auto const require_in = [this](struct_ops const& type, std::size_t steps, auto exists) {
        auto const written = steps < path_.size() ? path_[steps].offset : offset_;
        auto const needed = std::ranges::find_if(type.members(), [&](struct_ops::member const& m) {
            return m.description && m.offset != written &&
                   (m.description->has_factory || needs_first_value(*m.description, *m.type));
        });
        if (needed == type.members().end() || exists()) return;
        throw boost::system::system_error(
            reworded(
                crdt_errc::invalid_value,
                steps
                    ? "this change would begin an element without this field; add the element with its values first"
                    : "this change would begin an object without this field; make it with create() or get_or_create()"),
            printable(type.name() + "." + needed->name));
    };
    if (is_object() || (is_frozen() && !is_in_transaction()) || form().ops->ephemerals() == ephemerals_in::all) return;
    if (!held().type()->has_lives && !pinned::exists()) require_in(*held().made_by(), 0, [] { return false; });
    for (std::size_t steps = 1; steps <= path_.size(); ++steps) {
        auto const& element = *path_[steps - 1].container->child;
        bool const is_whole = steps == path_.size() && form_ == &element;
        if (element.members.empty() || is_whole || path_[steps - 1].element.index() != 0) continue;
        require_in(*element.ops->nested(), steps, [&] {
            auto above = *this;
            above.path_.erase(above.path_.begin() + std::ptrdiff_t(steps), above.path_.end());
            return above.find() != nullptr;
        });
    }
}

void dynamic_field::erase() const {
    if (is_object()) return pinned::erase();
    if (form().ops == &bounded_counter::of()) throw_bad_call("a bounded_counter is erased only with its object");
    require_unguarded();
    auto const* const v = find();
    if (!v) return;
    if (form_->ops->kind()[0] == 'T') return static_cast<ephemeral_ops const*>(form_->ops)->say(reach(), std::nullopt);
    form_->ops->erase(reach());
}

call_start<receipt> dynamic_field::spending(std::int64_t n, std::chrono::nanoseconds deadline) const {
    return pinned::spending(as<bounded_counter>(), n, deadline);
}

static char put_single_value(field_form const& form, void const* field, encoder& out) {
    auto const letter = kind_among(form, "RXNCBFDPT", "give one value");
    if (letter == 'R' || letter == 'X' || letter == 'N')
        static_cast<register_ops const*>(form.ops)->put_shown(field, out);
    else if (letter == 'P')
        static_cast<register_ops const*>(form.ops)->put_announced(field, out);
    else if (letter == 'T')
        form.ops->live(field) ? static_cast<ephemeral_ops const*>(form.ops)->put(field, out)
                              : out.raw(register_ops::zero_of(form.value_kind));
    else
        put_shown_value(*form.ops, field, out);
    return form.value_kind;
}

void dynamic_field::require_own_default() const {
    if (form().has_default) require_tied_object();
    require_readable(member_, form(), look());
}

dynamic_value dynamic_field::get() const {
    encoder out;
    auto const* const field = look();
    auto const kind = put_single_value(form(), field, out);
    if (form().has_default) require_tied_object();
    require_readable(member_, form(), field);
    return {kind, out.take()};
}

bool dynamic_field::has_bytes(bytes_view bytes) const {
    require_kind("R", "compare its bytes");
    encoder room;
    require_own_default();
    return static_cast<register_ops const*>(form_->ops)->shown(look(), room) == bytes;
}

char dynamic_field::put_value_of(field_form::member const& m, encoder& out) const {
    auto const* const field = look(*m.form->ops, &m);
    if (tie_.had_values && m.form->has_default && !m.form->ops->live(field)) require_tied_object();
    require_readable(&m, *m.form, field);
    return put_single_value(*m.form, field, out);
}

bool dynamic_field::set(dynamic_value const& v) const {
    auto const letter = require_kind("FDRXNPT", "be set");
    auto const& bytes = allowed_bytes(v);
    require_unguarded();
    if (letter == 'F') return as<flag>() = v.as<bool>(), true;
    if (letter == 'D') return as<disable_wins_flag>() = v.as<bool>(), true;
    if (letter == 'T') return static_cast<ephemeral_ops const*>(form_->ops)->say(reach(), bytes), true;
    if (letter == 'P') return static_cast<register_ops const*>(form_->ops)->announce(reach(), bytes), true;
    auto const& ops = *static_cast<register_ops const*>(form_->ops);
    auto* const field = reach();
    return member_ && member_->has_members
               ? ops.offer(field, ops.keeping_members(field, bytes, &member_->description->value))
               : ops.offer(field, bytes);
}

// ---- sets and maps

std::size_t dynamic_field::size() const {
    auto const letter = require_kind("SGWML", "have a size");
    if (letter == 'M') return static_cast<map_body const*>(look())->size();
    if (letter == 'L') return static_cast<list_body const*>(look())->size();
    return with_set(letter, look(), [](auto& s, auto) { return s.size(); });
}

std::vector<dynamic_value> dynamic_field::values() const {
    auto const letter = require_kind(form().value_kind ? "SGWML" : "", "list its values");
    std::vector<dynamic_value> all;
    auto const add = [&](bytes_view bytes) { all.emplace_back(form_->value_kind, std::string(bytes)); };
    if (letter == 'L') {
        auto const& l = *static_cast<list_body const*>(look());
        for (std::size_t at = 0; at < l.size(); ++at) add((l.*&list_door::bytes)(at));
    } else if (letter == 'M') {
        auto const& m = *static_cast<map_body const*>(look());
        for (std::uint32_t at = 0; at < (m.*&map_door::row_count)(); ++at)
            if ((m.*&map_door::shown)(at)) add((m.*&map_door::key)(at));
    } else {
        with_set(letter, look(), [&]<class Door>(auto& s, std::type_identity<Door>) {
            for (std::uint32_t at = 0; at < (s.*&Door::row_count)(); ++at)
                if ((s.*&Door::shown)(at)) add((s.*&Door::bytes)(at));
        });
    }
    return all;
}

std::optional<dynamic_value> dynamic_field::any_value(std::uint32_t& row) const {
    auto const letter = require_kind("SGWM", "give any of its values");
    auto const search = [&](auto const& body, auto row_count, auto shown, auto bytes) -> std::optional<dynamic_value> {
        std::uint32_t const rows = (body.*row_count)();
        for (std::uint32_t tried = 0; tried < rows; ++tried, ++row) {
            row %= rows;
            if ((body.*shown)(row)) return dynamic_value(form_->value_kind, std::string((body.*bytes)(row)));
        }
        return std::nullopt;
    };
    if (letter == 'M')
        return search(*static_cast<map_body const*>(look()), &map_door::row_count, &map_door::shown, &map_door::key);
    return with_set(letter, look(), [&]<class Door>(auto& s, std::type_identity<Door>) {
        return search(s, &Door::row_count, &Door::shown, &Door::bytes);
    });
}

bool dynamic_field::contains(dynamic_value const& v) const {
    auto const letter = require_kind("SGWM", "look for a value");
    auto const key = key_bytes(v);
    if (letter == 'M') return (static_cast<map_body const*>(look())->*&map_door::look)(key);
    return with_set(letter, look(),
                    [&]<class Door>(auto& s, std::type_identity<Door>) { return (s.*&Door::contains_bytes)(key); });
}

bool dynamic_field::remove(dynamic_value const& v) const {
    auto const letter = require_kind("SWM", "remove a value");
    auto const key = key_bytes(v);
    if (letter != 'W' && !find()) return false;
    if (letter == 'M') return (static_cast<map_body*>(reach())->*&map_door::erase_key)(key);
    return with_set(letter, reach(),
                    [&]<class Door>(auto& s, std::type_identity<Door>) { return (s.*&Door::erase_bytes)(key); });
}

bool dynamic_field::insert(dynamic_value const& v) const {
    auto const letter = require_kind("SGW", "insert a value without a position");
    auto const key = key_bytes(v);
    allowed_bytes(v);
    if (letter == 'G' && contains(v)) return false;
    return with_set(letter, reach(),
                    [&]<class Door>(auto& s, std::type_identity<Door>) { return (s.*&Door::insert_bytes)(key); });
}

dynamic_field dynamic_field::at(dynamic_value const& key) const {
    require_kind("M", "find an element by its key");
    return below(key_bytes(key));
}

// ---- lists

dynamic_value dynamic_field::value_at(std::size_t position) const {
    require_kind(form().child ? "" : "L", "give the value at a position");
    auto const& all = *static_cast<list_body const*>(look());
    (all.*&list_door::check_position)(position, 1);
    return {form_->value_kind, std::string((all.*&list_door::bytes)(position))};
}

void dynamic_field::set_at(std::size_t position, dynamic_value const& v) const {
    require_kind(form().child ? "" : "L", "set the value at a position");
    auto bytes = allowed_bytes(v);
    if (member_ && member_->has_members)
        bytes = with_kept_members(v.kind(), value_at(position).bytes(), bytes, &member_->description->value);
    (static_cast<list_body*>(reach())->*&list_door::set_bytes)(position, bytes);
}

void dynamic_field::insert_at(std::size_t position, std::span<dynamic_value const> all) const {
    require_kind(form().child ? "" : "L", "insert values at a position");
    std::vector<sequence::cell> cells;
    for (auto const& v : all) cells.emplace_back(bytes_view(allowed_bytes(v)));
    (static_cast<list_body*>(reach())->*&list_door::insert_cells)(position, cells, form_->value_kind, nullptr);
}

void dynamic_field::replace_at(std::size_t position, std::size_t count, std::span<dynamic_value const> all) const {
    require_kind(form().child ? "" : "L", "replace values");
    std::vector<std::string> values;
    for (auto const& v : all) values.push_back(allowed_bytes(v));
    (static_cast<list_body*>(reach())->*&list_door::replace_values)(position, count, values, form_->value_kind);
}

dynamic_field dynamic_field::field_at(std::size_t position) const {
    require_kind(form().child ? "L" : "", "give the field at a position");
    auto const& all = *static_cast<list_body const*>(look());
    (all.*&list_door::check_position)(position, 1);
    return below(all.cursor(position));
}

dynamic_field dynamic_field::insert_field(std::size_t position) const {
    require_kind(form().child ? "L" : "", "insert a field");
    sequence::cell const none;
    (static_cast<list_body*>(reach())->*&list_door::insert_cells)(position, {&none, 1}, 0, form_->child->ops);
    return field_at(position);
}

void dynamic_field::erase_at(std::size_t position, std::size_t count) const {
    require_kind("L", "erase at a position");
    static_cast<list_body*>(reach())->erase(position, count);
}

void dynamic_field::move(std::size_t from, std::size_t to) const {
    require_kind("L", "move an element");
    static_cast<list_body*>(reach())->move(from, to);
}

// ---- a tree

tree_shape dynamic_field::view_tree() const { return tree_shape(parts_of_tree(*this).find()); }
tree_shape dynamic_field::as_tree() const { return tree_shape(parts_of_tree(*this).reach()); }
dynamic_field dynamic_field::in_tree(std::string const& key) const { return parts_of_tree(*this)["values"].at(key); }

} // namespace dunlin
