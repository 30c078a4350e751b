#include "state_joiner.hpp"
#include "../../../net/system/rare_path.hpp"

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

/// Lists the rows with hashes above `after`, including those that were written before this call.
void state_joiner::list_rows(std::uint32_t space, std::int64_t after, std::function<void(row_page&&)> then) {
    constexpr std::size_t page_bytes = 1 << 20, queued_max = 4 << 20;
    auto read = [this, then = std::move(then)](boost::system::error_code ec, list_page&& page) {
        if (ec) return;
        row_page rows;
        rows.last = page.end ? std::int64_t(hash_max) : std::int64_t(page.items.back().hash);
        for (auto& i : page.items) {
            auto type = codec_.type_of(i);
            rows.rows.push_back({i.hash, type, std::move(i.key), std::move(i.object)});
        }
        then(std::move(rows));
    };
    auto list = while_it_joins([this, space, after, read = std::move(read)] {
        objects_.rows().list({space, 0, after, codec_.thresholds().join_page_rows, page_bytes, true},
                             while_it_joins(read));
    });
    // The rows that the join has queued for writing have smaller hashes than its next page. So the next page can be
    // read before they are written, unless too much is queued.
    bool at_once = after >= 0 && file_->queued_bytes() < queued_max;
    at_once ? list() : objects_.rows().when_written(std::move(list));
}

void state_joiner::join_after(std::int64_t after) {
    list_rows(file_.number(), after, [this, after](row_page&& rows) {
        list_rows(file_.number_for_state(false), after,
                  [this, ours = std::make_shared<row_page>(std::move(rows))](row_page&& theirs) {
                      join_pages(*ours, std::move(theirs));
                  });
    });
}

void state_joiner::rows_are_joined() {
    objects_.rows().when_written(while_it_joins([this] { done_({}); }));
}

/// Joins the objects that both pages cover: those up to the smaller of their two last hashes.
void state_joiner::join_pages(row_page const& ours, row_page&& theirs) {
    auto const last = std::min(ours.last, theirs.last);
    if (!join_up_to(last, ours, std::move(theirs))) return done_(error_);
    if (last < std::int64_t(hash_max)) return join_after(last);
    join_rest() ? rows_are_joined() : done_(error_);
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
        if (!r.type || objects_.find(*r.type, r.key)) continue;
        type_and_key name{r.type, r.key};
        if (!joined.insert(name).second) continue;
        auto it = of_state.find(name);
        if (!join_cold(name, r.object, it == of_state.end() ? nullptr : it->second)) return false;
        if (it != of_state.end()) of_state.erase(it);
    }
    for (auto& [name, state] : of_state) {
        bool is = objects_.find(*name.type, name.key) ? note_for_memory(name, std::move(*state))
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
/// key is lost are not needed any more.
bool state_joiner::join_rest() {
    for (auto& name : objects_.cold().all())
        if (!objects_.find(*name.type, name.key) && !join_cold(name, no_row(name), nullptr)) return false;
    if (!joiner_.reaches_all_of_ours()) nameless_.clear();
    return true;
}

// ---- the state was written directly into the rows of the space

/// Only these objects may differ from the received rows: those in memory, those with pending deltas, and those that the
/// entries at the end of the transfer have changed.
void state_joiner::join_in_place() {
    auto names = objects_.cold().all();
    for (auto o : objects_.cache().all()) names.push_back({o->type(), o->key});
    names.insert(names.end(), theirs_.late.begin(), theirs_.late.end());
    std::sort(names.begin(), names.end());
    names.erase(std::unique(names.begin(), names.end()), names.end());
    join_some(std::make_shared<std::vector<type_and_key>>(std::move(names)));
}

/// Loads the rows of up to 256 of the objects in `names` and joins them. Then goes on with the remaining objects.
void state_joiner::join_some(std::shared_ptr<std::vector<type_and_key>> const& names) {
    if (names->empty()) return rows_are_joined();
    auto const first = names->end() - std::ptrdiff_t(std::min<std::size_t>(256, names->size()));
    std::vector<type_and_key> some(first, names->end());
    names->erase(first, names->end());
    std::vector<object_name> rows;
    for (auto& [type, key] : some) rows.push_back(codec_.name_of(*type, key));
    auto loaded = [this, names, some](std::vector<object_state>&& found) {
        for (std::size_t k = 0; k < some.size(); ++k)
            if (!join_one_in_place(some[k], std::move(found[k]))) return done_(error_);
        join_some(names);
    };
    objects_.rows().load(rows, while_it_joins(std::move(loaded)));
}

bool state_joiner::join_one_in_place(type_and_key const& name, object_state&& theirs) {
    if (theirs.is == row_presence::damaged) return fail("a row of it is damaged");
    bool is = theirs.is == row_presence::present;
    if (!objects_.find(*name.type, name.key)) return join_cold(name, {}, is ? &theirs : nullptr);
    return !is || note_for_memory(name, std::move(theirs));
}

// ---- one object

bool state_joiner::note_for_memory(type_and_key const& name, object_state&& theirs) {
    if (!codec_.read(*name.type, name.key, theirs)) return fail(unreadable(name));
    theirs_.objects[name] = std::move(theirs);
    return true;
}

/// Builds our copy of a cold object from its row and its pending deltas. If our row cannot be read, the peer's object
/// replaces it, but only if the peer has all entries that the row may have held. Otherwise the object stays unknown and
/// its pending deltas are dropped. A later state must then also include the entries of these deltas.
state_joiner::cold_object state_joiner::take_cold(type_and_key const& name, object_state const& row) {
    auto& [type, key] = name;
    auto& cold = objects_.cold();
    bool const replaces_rows = context_.state.progress.replaces_rows();
    auto o = row.is != row_presence::damaged && !replaces_rows ? cold.copy(*type, key, row) : nullptr;
    if (!o && !replaces_rows) {
        rare_path<"join: a row is damaged">();
        objects_.set_unknown(*type, key);
        if (!cold.replace(name, joiner_.reach())) return {};
    }
    // If the state was written in place and the join fails, the received rows are deleted. Our pending deltas are then
    // needed again, so they are kept until the join ends.
    if (!theirs_.in_place) cold.drop_deltas(name);
    cold.set_known(name);
    return o ? cold_object{o, true} : cold_object{codec_.make(*type, key), false};
}

bool state_joiner::join_cold(type_and_key const& name, object_state const& row, object_state const* theirs) {
    std::shared_ptr<object> other;
    if (theirs && !(other = codec_.read(*name.type, name.key, *theirs))) return fail(unreadable(name));
    auto [o, is_known] = take_cold(name, row);
    if (!o) return true;
    // If the state was written in place, each of its objects was noted for the watches as changed when it arrived. Only
    // the join shows whether it really changes, so that note is replaced.
    bool is_watched = name.type->watches || theirs_.in_place;
    auto before = is_watched ? codec_.encode(*o) : std::string();
    joiner_.join(*o, other.get(), is_known);
    auto state = codec_.encode(*o);
    if (is_watched) {
        theirs_.changed[name.type->name].erase(name.key);
        if (!is_known || state != before) theirs_.note_change(*name.type, name.key, !o->shows());
    }
    if (o->fields().vacant(o->value())) {
        if (row.is != row_presence::absent || theirs_.in_place) objects_.saver().save_cold(*o, {});
        return true;
    }
    bool is_same = is_known && row.deltas.empty() && state == row.state;
    if (!is_same) objects_.saver().save_cold(*o, std::move(state));
    return true;
}

// ---- the end

std::vector<object*> state_joiner::join_residents() {
    auto& cache = objects_.cache();
    auto& cold = objects_.cold();
    std::vector<object*> changed;
    for (auto o : cache.all()) {
        type_and_key name{o->type(), o->key};
        auto it = theirs_.objects.find(name);
        auto other = it == theirs_.objects.end() ? nullptr : codec_.read(*o->type(), o->key, it->second);
        bool is_known = !cold.is_unknown(name);
        if (!is_known && !cold.replace(name, joiner_.reach())) continue;
        bool watched = o->watches() || o->type()->watches;
        auto before = watched ? codec_.encode_for_peers(*o) : std::string();
        joiner_.join(*o, other.get(), is_known);
        if (!watched || codec_.encode_for_peers(*o) != before) changed.push_back(o);
        if (!file_.exists()) continue;
        objects_.saver().changed_without_entry(*o);
        objects_.saver().save(*o);
    }
    if (!file_.exists())
        for (auto& [name, state] : theirs_.objects) {
            if (cache.find(*name.type, name.key)) continue;
            auto other = codec_.read(*name.type, name.key, state);
            if (!other) continue; // cannot happen: the state was checked when it was received
            auto& o = cache.make(*name.type, name.key);
            joiner_.join(o, other.get());
            changed.push_back(&o);
        }
    // What the other objects show depends on the leases.
    std::stable_partition(changed.begin(), changed.end(),
                          [&](object* o) { return std::ranges::count(objects_.reserved(), o) != 0; });
    return changed;
}

void state_joiner::erase_nameless_rows() {
    for (auto hash : nameless_) objects_.rows().write(erase_write{{file_.number(), 0, hash, {}}}, 0, [](auto&) {});
}

} // namespace dunlin
