#include "first_run.hpp"
#include "../../../crdt/erase_wins.hpp"
#include "../../../net/explain.hpp"
#include <boost/json/value.hpp>

namespace dunlin::rules {

/// The creation records these again.
static bool changes_only_marks(object const& o, bool is_own) {
    return o.undeclared() && std::ranges::all_of(*o.undeclared(), [&](auto const& one) {
               return !one.head().dirty || *one.name == origin_line || (is_own && *one.name == created_line);
           });
}

first_run::first_run(space const& in, object const& own) : body_(*in.body()), own_(&own) {
    auto const& turn = body_.turns().changed();
    for (std::size_t k = 0; k < turn.size(); ++k) {
        auto& o = turn[k];
        if (o.was_only_looked_at() || &o == body_.types().schema.get()) continue;
        auto const dirty = o.head().dirty;
        auto const* const life = o.made_by()->life_in(o.value());
        // An erase does more than to change fields.
        bool const is_plain =
            !(dirty & header::erased) && (!(dirty & header::undeclared_left) || changes_only_marks(o, &o == &own));
        body_.objects().pin(o);
        all_.push_back({pinned(in.body(), &o), &o, is_plain ? o.made_by()->redo(o.value()) : redo_step(), dirty,
                        life && !life->beginning() && &o != &own ? life->shown() : 0});
    }
}

std::string first_run::state_of(object const& o) const {
    return o.shows() ? body_.types().codec.encode_for_peers(o)
                     : std::string(o.made_by()->is_blank(o.value()) ? "" : "-");
}

/// What the record of an object relies on. The record of a text, a list, a maximum, a minimum or a multi-value is its
/// result, which would replace later changes. A struct may have such a field. The caller checks its own object's life.
boost::json::array first_run::basis_of(changed_object const& one) const {
    auto const& o = *one.at;
    boost::json::array all;
    if (!o.shows()) return all;
    if (o.has_lives() && &o != own_) all.emplace_back(o.life());
    for (auto const& m : o.made_by()->members())
        if (m.id && one.members & header::bit(m.number) && m.type->kind().find_first_of("ALXNV{") != std::string::npos)
            m.type->to_json(static_cast<char const*>(o.value()) + m.offset, all.emplace_back(nullptr));
    return all;
}

void first_run::undone() {
    for (auto& one : all_) {
        one.state_before = state_of(*one.at);
        one.basis = basis_of(one);
    }
}

bool first_run::is_recorded() const {
    return std::ranges::all_of(all_, [](auto const& one) { return bool(one.redo); });
}

bool first_run::changes_others() const {
    return std::ranges::any_of(all_, [&](auto const& one) { return one.at != own_; });
}

bool first_run::is_current() const {
    return std::ranges::all_of(
        all_, [&](auto const& one) { return !one.at->head().dirty && state_of(*one.at) == one.state_before; });
}

void first_run::require_repeatable() const {
    for (auto const& one : all_)
        if (state_of(*one.at) != one.state_before && basis_of(one) != one.basis)
            throw boost::system::system_error(
                reworded(node_errc::conflict,
                         "this call has changed nothing, because it would have undone a change that was made while it "
                         "waited; repeat it, or set unique fields and references in a call of their own"),
                printable(one.at->type()->name) + " '" + printable(one.at->key) + "'");
}

void first_run::repeat() const {
    for (auto const& one : all_) {
        if (one.new_life) body_.turns().begin_life(*one.at, one.new_life);
        one.redo(one.at->value());
    }
}

} // namespace dunlin::rules
