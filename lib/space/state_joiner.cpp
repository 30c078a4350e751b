#include "state_joiner.hpp"
#include "../call/while_alive.hpp"

namespace dunlin {

namespace {
std::string unreadable(type_and_key const& name) {
    return "its " + name.type->name + " " + name.key + " cannot be read any more";
}
} // namespace

bool state_joiner::fail(std::string why) {
    error_ = std::move(why);
    return false;
}

// ---- the state was received into separate rows

void state_joiner::join_after(std::int64_t after) {
    using rows_of = join_host::rows_of;
    host_.list_rows(rows_of::space, after, while_it_joins([this, after](row_page&& rows) {
                        auto ours = std::make_shared<row_page>(std::move(rows));
                        host_.list_rows(rows_of::state, after, while_it_joins([this, ours](row_page&& theirs) {
                                            join_pages(*ours, std::move(theirs));
                                        }));
                    }));
}

/// Joins the objects that both pages cover: those up to the smaller of their two last hashes.
void state_joiner::join_pages(row_page const& ours, row_page&& theirs) {
    auto const last = std::min(ours.last, theirs.last);
    if (!join_up_to(last, ours, std::move(theirs))) return host_.join_failed(error_);
    if (last < std::int64_t(hash_max)) return join_after(last);
    join_rest() ? host_.rows_are_joined() : host_.join_failed(error_);
}

bool state_joiner::join_up_to(std::int64_t last, row_page const& ours, row_page&& theirs) {
    std::map<type_and_key, object_state*> of_state;
    for (auto& r : theirs.rows) {
        if (std::int64_t(r.hash) > last) break;
        if (r.object.is != row_presence::present) return fail("a staged row is damaged");
        of_state[{r.type, r.key}] = &r.object;
    }
    // An object whose row was damaged may be listed twice. This set makes sure that it is joined only once.
    std::set<type_and_key> joined;
    for (auto& r : ours.rows) {
        if (std::int64_t(r.hash) > last) break;
        if (r.object.is == row_presence::damaged) damaged_.insert(r.hash);
        if (!r.type) nameless_.insert(r.hash);
        if (!r.type || host_.in_memory(*r.type, r.key)) continue;
        type_and_key name{r.type, r.key};
        if (!joined.insert(name).second) continue;
        auto it = of_state.find(name);
        if (!join_cold(name, r.object, it == of_state.end() ? nullptr : it->second)) return false;
        if (it != of_state.end()) of_state.erase(it);
    }
    for (auto& [name, state] : of_state) {
        bool is = host_.in_memory(*name.type, name.key) ? note_for_memory(name, std::move(*state))
                                                        : join_cold(name, no_row(name), state);
        if (!is) return false;
    }
    return true;
}

/// Returns the row to assume for an object that was not listed: damaged if a damaged row has its hash, else absent.
object_state state_joiner::no_row(type_and_key const& name) const {
    object_state row;
    if (damaged_.contains(object_hash(name.type->name, name.key))) row.is = row_presence::damaged;
    return row;
}

/// Joins the cold objects that have no readable row on either side. The peer's state lacks them, and here they are
/// unreadable or consist only of pending deltas. If the state includes all our entries, the damaged rows whose type or
/// key is lost are not needed any more. They are then reported for deletion.
bool state_joiner::join_rest() {
    for (auto& name : host_.cold_names())
        if (!host_.in_memory(*name.type, name.key) && !join_cold(name, no_row(name), nullptr)) return false;
    if (objects_.reaches_all_of_ours())
        for (auto hash : nameless_) host_.forget_nameless(hash);
    return true;
}

// ---- the state was written directly into the rows of the space

void state_joiner::join_in_place(std::vector<type_and_key> names) {
    in_place_ = true;
    join_some(std::make_shared<std::vector<type_and_key>>(std::move(names)));
}

/// Loads the rows of up to 256 of the objects in `names` and joins them. Then goes on with the remaining objects.
void state_joiner::join_some(std::shared_ptr<std::vector<type_and_key>> const& names) {
    if (names->empty()) return host_.rows_are_joined();
    auto const first = names->end() - std::ptrdiff_t(std::min<std::size_t>(256, names->size()));
    std::vector<type_and_key> some(first, names->end());
    names->erase(first, names->end());
    host_.load_rows(some, while_it_joins([this, names, some](std::vector<object_state>&& rows) {
                        for (std::size_t k = 0; k < some.size(); ++k)
                            if (!join_one_in_place(some[k], std::move(rows[k]))) return host_.join_failed(error_);
                        join_some(names);
                    }));
}

bool state_joiner::join_one_in_place(type_and_key const& name, object_state&& theirs) {
    if (theirs.is == row_presence::damaged) return fail("a row of it is damaged");
    bool is = theirs.is == row_presence::present;
    if (!host_.in_memory(*name.type, name.key)) return join_cold(name, {}, is ? &theirs : nullptr);
    return !is || note_for_memory(name, std::move(theirs));
}

// ---- one object

bool state_joiner::note_for_memory(type_and_key const& name, object_state&& theirs) {
    if (!codec_.read(*name.type, name.key, theirs)) return fail(unreadable(name));
    in_memory_[name] = std::move(theirs);
    return true;
}

bool state_joiner::join_cold(type_and_key const& name, object_state const& row, object_state const* theirs) {
    std::shared_ptr<object> other;
    if (theirs && !(other = codec_.read(*name.type, name.key, *theirs))) return fail(unreadable(name));
    auto [o, is_known] = host_.take_cold(name, row, objects_.reach());
    if (!o) return true;
    // If the state was written in place, each of its objects was noted for the watches as changed when it arrived. Only
    // the join shows whether it really changes, so note_joined() must correct that note.
    bool is_watched = name.type->watches || in_place_;
    auto before = is_watched ? codec_.encode(*o) : std::string();
    objects_.join(*o, other.get(), is_known);
    auto state = codec_.encode(*o);
    if (is_watched) host_.note_joined(*o, !is_known || state != before);
    if (o->fields().vacant(o->value())) {
        if (row.is != row_presence::absent || in_place_) host_.write_joined(*o, {});
        return true;
    }
    bool is_same = is_known && row.deltas.empty() && state == row.state;
    if (!is_same) host_.write_joined(*o, std::move(state));
    return true;
}

} // namespace dunlin
