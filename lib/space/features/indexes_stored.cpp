// How the indexes use the file: which of them it keeps, when a query asks it, and when one is copied into memory.
#include "../../../net/explain.hpp"
#include "../../../net/system/rare_path.hpp"
#include "../../error.hpp"
#include "indexed_type.hpp"

namespace dunlin {

// ---- which indexes the file keeps

/// Goes on with the indexes of the file whose terms this program can find. The rows that it writes become stale in the
/// others.
void indexes::take_stored() {
    if (!space_.file.exists() || context_.ended() || !context_.state.is(start_stage::done) || !space_.file.number())
        return;
    for (auto const& info : space_.file->indexes(space_.file.number())) {
        auto& type = space_.types.codec.type_of(info.id.type);
        if (dropped_.contains(info.id)) continue;
        if (auto const shape = dunlin::shape_of(info.definition, *type.ops)) store(of(type, *shape));
    }
}

void indexes::store(field_index& x) {
    if (x.builder.is_kept()) return x.builder.look();
    x.builder.keep();
    dropped_.erase(x.builder.id());
    x.stored.begin_anew();
    load_pending(x.of);
}

/// It leaves 32 indexes to the queries.
void indexes::prepare(object_type& type, index_shape const& shape) {
    auto& x = of(type, shape);
    auto const count = std::ranges::count_if(x.of.all, [](auto const& one) { return exists(*one); });
    if (!exists(x) && std::size_t(count) >= stored_max - 32) return;
    x.wanted = true;
    if (may_use_file(x)) store(x);
}

void indexes::look_at_file() {
    for (auto& t : all_)
        for (auto& x : t->all)
            if (x->builder.is_kept() || (x->wanted && may_use_file(*x))) store(*x);
}

bool indexes::may_use_file(field_index const& x) const {
    auto const& builder = x.builder;
    if (builder.is_built()) return builder.may_read();
    return builder.may_write() && !is_one_too_many(x);
}

bool indexes::is_one_too_many(field_index const& x) {
    auto const kept = std::ranges::count_if(x.of.all, [](auto const& other) { return other->builder.is_kept(); });
    constexpr std::size_t for_single_fields = 8; // rules need them, and no scan replaces them
    return !x.builder.is_kept() && std::size_t(kept) >= stored_max - (x.shape.is_combined() ? for_single_fields : 0);
}

boost::system::error_code indexes::why_it_has_no_room(field_index const& x) const {
    if (!is_one_too_many(x)) return context_.memory_full();
    return reworded(node_errc::memory_full,
                    "the index '" + printable(index_title(x.builder.definition())) + "' of the type '" +
                        printable(x.of.type.name) + "' does not fit into memory, and the file has its limit of " +
                        std::to_string(stored_max) +
                        " indexes for this type; remove one with `dunlin indexes drop`, or use a scan");
}

std::size_t indexes::drop(std::string const& type, std::string const& title) {
    if (context_.ended()) return 0;
    std::set<std::string> gone;
    if (auto const* const known = space_.types.registry.find(type); known && known->indexes)
        for (auto& x : known->indexes->all) {
            if (!exists(*x) || x->builder.definition().empty() || index_title(x->builder.definition()) != title)
                continue;
            gone.insert(x->builder.definition());
            if (x->builder.is_kept()) drop_stored(x->builder.id());
            x->builder.abandon();
            x->stored.begin_anew();
            x->wanted = !x->waiting.empty();
            x->stays = false;
            discard(*x);
            answer_soon(*x);
        }
    if (space_.file.exists() && space_.file.number())
        for (auto const& info : space_.file->indexes(space_.file.number()))
            if (space_.types.codec.type_name(info.id.type) == type && index_title(info.definition) == title &&
                gone.insert(info.definition).second)
                drop_stored(info.id);
    if (on_use)
        for (auto const& definition : gone) on_use(type, definition, false);
    return gone.size();
}

void indexes::drop_stored(index_id const& id) {
    dropped_.insert(id);
    space_.file.write(index_write{{id, {}}, index_write::action::drop}, [this, id](write_result const&) {
        dropped_.erase(id);
        look_at_file();
    });
}

void indexes::check() {
    for (auto& t : all_)
        for (auto& x : t->all) x->builder.check();
}

index_checks indexes::checks() {
    look_at_file();
    index_checks found;
    for (auto& t : all_)
        for (auto& x : t->all) {
            auto const verdict = x->builder.checked();
            found.running += verdict == index_builder::verdict::running;
            found.sound += verdict == index_builder::verdict::sound;
            if (verdict == index_builder::verdict::damaged)
                found.damaged.emplace_back(t->type.name, index_title(x->builder.definition()));
        }
    if (space_.file.exists() && !context_.ended() && space_.file.number()) {
        auto const all = space_.file->indexes(space_.file.number()).size();
        found.unchecked = all - std::min(all, found.running + found.sound + found.damaged.size());
    }
    return found;
}

// ---- queries

/// For an index without a whole copy in memory. If the file cannot answer, it begins what is needed.
bool indexes::is_file_ready(field_index& x) {
    if (x.is_stalled || x.stored.is_resolving()) return false;
    x.builder.look();
    bool const may_use = may_use_file(x);
    if (may_use) store(x);
    x.awaits_builder = may_use && (!x.builder.is_built() || x.builder.is_far_behind());
    if (may_use && !x.awaits_builder) return true;
    if (x.is == field_index::none && !(may_use && x.is_large)) list_objects(x);
    return false;
}

/// Returns true if the answer can be used. Otherwise it sees to the reason, and lets the queries go on after that.
bool indexes::is_answer(field_index& x, error_code ec, index_answer const& answer) {
    using status = index_answer::status;
    if (!ec && answer.is == status::done && x.builder.may_read()) {
        x.next_end_ms = std::min(x.next_end_ms, answer.next_end_ms);
        return true;
    }
    if (!ec && answer.is == status::needs_objects && x.builder.may_read()) {
        if (!x.stored.is_resolving())
            x.stored.resolve(answer.keys, [this, &x](bool are_loaded) {
                auto const why = space_.file.error() ? space_.file.error() : make_error_code(store_errc::disk_full);
                are_loaded ? answer_soon(x) : stall(x, explained(why, context_.setup.file));
            });
        return false;
    }
    x.stored.begin_anew();
    space_.file.is_failure(ec);
    if (ec)
        stall(x, explained(ec, context_.setup.file));
    else if (answer.is == status::too_many)
        stall(x, context_.memory_full());
    else if (answer.is == status::damaged && x.builder.is_built())
        x.builder.replace();
    answer_soon(x);
    return false;
}

void indexes::ask_file(field_index& x, std::shared_ptr<index_question> const& q) {
    if (x.is == field_index::none && std::max<std::size_t>(x.builder.terms(), x.unpaid_rows) <= rows_paid_for(x) &&
        fits(x)) {
        rare_path<"index: it is copied from the file">();
        begin_reading(x);
        copy_after(x, -1);
    }
    q->is_at_file = true;
    x.stored.ask(q->range, [this, &x, q, version = x.version](error_code ec, index_answer&& answer) {
        thread_check::scope const inside(context_.threads());
        q->is_at_file = false;
        if (!is_answer(x, ec, answer)) return;
        rare_path<"index: the file answers a query">();
        x.work += query_work + answer.work + row_work * answer.page.rows.size();
        answer.page.exact = answer.page.exact && !objects_.cold().has_unknown(x.of.type);
        answer.page.version = version;
        auto const it = std::ranges::find(x.waiting, q);
        if (it == x.waiting.end()) return;
        if (!deliver(q, std::move(answer.page))) return answer_soon(x);
        x.waiting.erase(it);
        wake();
    });
}

// ---- the copy in memory

/// A node has many shards.
std::size_t indexes::small_rows() const {
    return context_.setup.thresholds.index_memory_rows / (context_.setup.is_shard ? 16 : 1);
}

/// To copy a row costs as much as to pass about 16.
std::size_t indexes::rows_paid_for(field_index const& x) const { return small_rows() + x.work / 16; }

/// The stored count of terms may lack the latest changes, so a copy can still turn out to be too large.
bool indexes::fits(field_index const& x) const {
    return x.builder.terms() < x.too_many_rows &&
           bytes_ - x.rows.bytes() + x.builder.terms() * object_index::row_bytes <= bytes_max_;
}

void indexes::copy_after(field_index& x, std::int64_t after) {
    x.newer.emplace();
    index_read::terms_page const page{after, 2 * context_.setup.thresholds.index_page_objects};
    x.stored.ask(page, [this, &x, round = x.round](error_code ec, index_answer&& answer) {
        thread_check::scope const inside(context_.threads());
        space_.turns.try_seal();
        if (x.round != round) return;
        if (!is_answer(x, ec, answer) || !x.stored.prepare()) return discard(x);
        // Large sets can make a page so long that copying it would hold the node up.
        std::size_t terms = 0;
        for (auto const& one : answer.terms) terms += one.terms.values.size();
        if (!x.stays && terms > 8 * context_.setup.thresholds.index_memory_rows) {
            x.unpaid_rows = 4 * std::max(terms, rows_paid_for(x));
            return discard(x);
        }
        if (!take_terms(x, answer)) return;
        answer.last < std::int64_t(hash_max) ? copy_after(x, answer.last) : end_reading(x);
    });
}

void indexes::copy_and_wait(field_index& x) {
    rare_path<"index: a caller waits for its copy">();
    begin_reading(x);
    for (std::int64_t after = -1; after < std::int64_t(hash_max);) {
        auto const answer =
            x.stored.ask_and_wait(index_read::terms_page{after, 16 * context_.setup.thresholds.index_page_objects});
        if (!answer) x.stored.begin_anew();
        if (!answer || !is_answer(x, {}, *answer)) return discard(x);
        if (!take_terms(x, *answer)) return;
        after = answer->last;
    }
    end_reading(x);
}

/// Returns false if the copy was given up.
bool indexes::take_terms(field_index& x, index_answer const& page) {
    for (auto const& one : page.terms)
        if (!x.newer || !x.newer->contains(one.key)) put(x, one.key, one.terms, false);
    x.lacks = x.lacks || !page.page.exact || objects_.cold().has_unknown(x.of.type);
    while (bytes_ > bytes_max_ && x.is != field_index::none) give_up_memory(x);
    if (x.is == field_index::none) x.too_many_rows = std::min<std::size_t>(x.too_many_rows, x.builder.terms());
    return x.is != field_index::none;
}

} // namespace dunlin
