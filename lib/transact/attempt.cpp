#include "attempt.hpp"
#include "../../net/explain.hpp"
#include "../../net/system/rare_path.hpp"
#include "../space/core/schema/schema.hpp"
#include "kept_result.hpp"

namespace dunlin::transacting {

using deciding::standing_of_reads;

attempt::attempt(std::shared_ptr<flights> shared, space main, terms given)
    : shared_(std::move(shared)), main_(std::move(main)), terms_(std::move(given)), now_ms_(main_.body()->now_ms()),
      position_(shared_->feed->window().last()) {}

void attempt::close() {
    if (std::exchange(is_closed_, true)) return;
    for (auto const& [name, one] : copies_) one->close();
    terms_.turn.reset();
}

// ---- what was read

std::uint64_t attempt::name_of(query_scope const& in, std::string_view type, char what, bytes_view more) {
    return hash64(rules::name_of(in).append(1, '\0').append(type).append({'\0', what}).append(more)) | 1;
}

std::string attempt::type_of(std::uint64_t name) const {
    auto const it = read_types_.find(name);
    return it == read_types_.end() ? std::string() : it->second;
}

void attempt::note_read(std::uint64_t name, std::string const& type, std::uint64_t after) {
    constexpr std::size_t reads_max = 10'000;
    if (reads_.size() == reads_max && !read_types_.contains(name))
        throw boost::system::system_error(reworded(
            node_errc::turn_too_large, "a transaction reads at most 10,000 objects and values; divide the work"));
    if (read_types_.emplace(name, type).second) reads_.push_back({name, after});
}

void attempt::lose(loss why) {
    if (!lost_) lost_ = why;
    throw boost::system::system_error(node_errc::conflict);
}

void attempt::advance() {
    if (is_closed_) throw_bad_call("this transaction has ended; await all its calls before its function returns");
    if (lost_) lose(*lost_);
    auto const& window = shared_->feed->window();
    for (auto const& one : followed_)
        if (one->at > flight::stage::committed)
            lose({loss::cause::commit, std::ranges::find(reads_, one->id, &deciding::read_name::after)->name});
    if (window.last() == position_) return;
    auto const found = window.check(reads_, position_);
    if (!reads_.empty() && (found.is == standing_of_reads::conflict || found.is == standing_of_reads::too_old))
        lose({loss::cause::commit, found.name});
    position_ = window.last();
    for (auto& one : reads_)
        if (one.after && window.has(one.after)) one.after = 0;
    std::erase_if(followed_, [&](auto const& one) { return window.has(one->id); });
}

// ---- copies

std::shared_ptr<copied_space> const& attempt::space_of(query_scope const& in, std::string const& key) {
    auto const name = in.storage().space_of(in, key);
    auto& found = spaces_[name];
    if (!found) found = std::make_shared<copied_space>(copied_space{name, shared_->spaces[name].schema});
    return found;
}

attempt::copy& attempt::adopt(query_scope const& in, std::string const& type, struct_ops const* declared,
                              std::string const& key, std::string const& state) {
    auto const& from = space_of(in, key);
    auto& known = shared_->spaces[from->name];
    auto const& ops = declared ? *declared : *known.schema->named(type).ops;
    if (known.declared.insert(&ops).second) {
        for (auto const& line : schema_lines(ops)) known.schema->add_line(line);
        if (!declared || declared->has_lives()) known.schema->kinds().add(type, erase_wins::name(), "I");
    }
    auto made = private_copy::make(from, ops, key, state, now_ms_);
    if (made.is_empty()) {
        known.lines = 0; // another holder had as many lines, but not the same
        lose({loss::cause::commit});
    }
    copy one{std::move(made), in.within(nullptr)};
    // A value that may expire is checked with each change, because it may have expired on another clock.
    for (auto const& m : ops.members())
        if (m.is_guarded() && one.object.exists() && !(m.rules->is_unique && ops.may_end()))
            one.checked[m.id] = rules::guarded_state(one->get(), m);
    return copies_.insert_or_assign(name_of(in, type, 'o', key), std::move(one)).first->second;
}

awaitable<flight::version> attempt::fetch(query_scope in, std::string type, std::string key) {
    auto& known = shared_->spaces[space_of(in, key)->name];
    auto const answer =
        co_await rules::run_step(main_, in, fetch_step, key, sharding::encoded(position_, type, key, known.lines));
    auto [writer, state, lines] = sharding::decoded<std::string, std::string, std::string>(answer);
    if (!lines.empty()) {
        known.lines = 0;
        known.committed.clear();
    }
    for (decoder each(lines); !each.done(); ++known.lines) known.schema->add_line(each.bytes());
    decoder common(writer);
    co_return flight::version{read_writer(common), std::move(state)};
}

awaitable<attempt::copy*> attempt::copy_of(query_scope in, std::string type, struct_ops const* declared,
                                           std::string key) {
    constexpr int fetches_max = 3;
    auto const kept = shared_from_this();
    auto const name = name_of(in, type, 'o', key);
    if (rules::insider::node_of(rules::space_beside(in)).lock() != rules::living_node(main_))
        throw_bad_call("this space belongs to a different node than the transaction");
    if (declared == &struct_of<kept_result>()) main_.body()->type_of(*declared, true);
    if (declared && in.executor() == main_.executor()) in.storage().declare(in, *declared);
    if (reads_.empty() && !terms_.turn && terms_.with_flights != manner::ignores && shared_->has_line(name))
        terms_.turn = co_await shared_->take_turn(name, terms_.deadline);

    std::optional<flight::version> found;
    std::array<deciding::read_name, 1> const own{{{name}}};
    for (std::uint64_t fetches = 0, fetched_at = 0;;) {
        advance();
        if (auto const it = copies_.find(name); it != copies_.end()) {
            if (!declared || it->second->type.ops == declared || it->second->type.ops->has_layout_of(*declared))
                co_return &it->second;
            if (it->second->is_changed())
                throw_bad_struct("two structs of this program have the public name '" + type + "'");
            co_return &adopt(in, type, declared, key, it->second->state());
        }
        auto const sent = terms_.with_flights == manner::ignores ? nullptr : shared_->writing(name);
        if (sent && (terms_.with_flights == manner::waits || !sent->objects.at(name).state)) {
            auto const has_ended = [&] { return sent->at != flight::stage::sent; };
            bool const is_decided = co_await shared_->feed->until(has_ended, terms_.deadline);
            if (is_decided) continue;
            note_read(name, type);
            lose({loss::cause::own_flight, name});
        }
        bool const is_current =
            found && shared_->feed->window().check(own, fetched_at).is == standing_of_reads::current;
        if (!sent && !is_current && ++fetches <= fetches_max) {
            fetched_at = position_;
            found = co_await fetch(in, type, key);
            continue;
        }
        note_read(name, type, sent ? sent->id : 0);
        if (rare_path<"commit: it follows an undecided one">(sent != nullptr))
            found = followed_.emplace_back(sent)->objects.at(name);
        auto& common = space_of(in, key)->common;
        if ((!sent && !is_current) || (common && *common != found->common)) lose({loss::cause::commit, name});
        common = found->common;
        co_return &adopt(in, type, declared, key, *found->state);
    }
}

awaitable<pinned> attempt::open_copy(query_scope in, struct_ops const& type, std::string key) {
    co_await cascade();
    auto const* const found = co_await copy_of(in, type.name(), &type, key);
    co_return found->object;
}

/// It does not check an object of an ordinary type.
awaitable<pinned> attempt::find(query_scope in, struct_ops const& type, std::string key) {
    auto finding = type.is_transactional() ? open_copy(in, type, key) : in.storage().find(in, type, key);
    auto const found = co_await std::move(finding);
    if (found.is_empty() || !found.exists()) co_return pinned();
    co_return type.is_transactional() ? found : found.frozen();
}

void attempt::allow_unchecked(char const* call) const {
    throw_bad_call(std::string(call) + " is not possible in a transaction; use the rows or the page() of a query");
}

pinned attempt::add(struct_ops const& type, std::string const& key) {
    advance();
    return adopt(main_, type.name(), &type, key, {}).object;
}

void attempt::create(copy& missing) {
    missing->create(shared_->random());
    missing.checked.clear();
}

} // namespace dunlin::transacting
