#include "backfill.hpp"
#include "../../../crdt/type/register_ops.hpp"
#include "../../../net/explain.hpp"
#include "../../call/awaited.hpp"
#include "../../call/transaction_mark.hpp"
#include "../../decide/decisions_body.hpp"
#include "../../decide/names.hpp"
#include "../../decide/node_decisions.hpp"
#include "../../node/node_body.hpp"
#include "../../rules.hpp"
#include "../../space/core/object/programs.hpp"
#include "../../space/core/schema/stored_type.hpp"
#include "../../space/turns/atomic_now.hpp"
#include "../rules/places.hpp"
#include "../rules/steps.hpp"

namespace dunlin::service {

namespace {
struct_ops::member const& member_to_fill(struct_ops const& type, std::string const& field) {
    auto const m = std::ranges::find(type.members(), field, &struct_ops::member::name);
    if (m != type.members().end()) {
        bool const is_single = std::string_view("RXN").find(m->type->kind()[0]) != std::string_view::npos;
        if ((m->rules && !m->rules->earlier.empty()) || (is_single && m->description && m->description->has_factory))
            return *m;
    }
    throw_bad_call("'" + printable(type.name()) + "' has no field '" + printable(field) +
                   "' that has had another type, or has a single value and a default_factory");
}

awaitable<ownership> own_name(space in, std::string name) {
    auto const node = rules::living_node(in);
    auto const own = [&](auto done) {
        node->decisions.body()->own(deciding::owner_key(name), std::chrono::nanoseconds::max(), done);
    };
    auto tenure = co_await awaited<std::shared_ptr<deciding::tenure>>(own);
    co_return ownership(std::move(tenure));
}
} // namespace

backfill_run::backfill_run(query_scope in, struct_ops const& type, std::string const& field)
    : in_(std::move(in)), type_(type), member_(member_to_fill(type, field)) {
    if (in_.transaction() || transaction_mark::now() || atomic_now)
        throw_bad_call("a backfill cannot be part of a transaction or an atomic; call it before or after");
}

std::vector<std::string> backfill_run::stored_earlier_kinds() const {
    std::vector<std::string> kinds;
    auto const& schema = rules::space_beside(in_).body()->types().registry.kinds();
    for (auto const& was : converts() ? member_.rules->earlier : std::vector<earlier_type>())
        if (std::string const kind{'R', was.kind};
            in_.shards() || schema.find(type_.name(), field_id(member_.name, kind)))
            kinds.push_back(kind);
    return kinds;
}

/// What the run before has written must be here, and for a conversion all that earlier programs have written.
awaitable<void> backfill_run::begin() {
    auto const beside = rules::space_beside(in_);
    co_await ready(beside);
    in_.storage().declare(in_, type_);
    auto const node = rules::living_node(beside);
    auto const name = "dunlin.backfill " + std::to_string(hash64(rules::name_of(in_) + '\0' + type_.name())) + " " +
                      std::to_string(member_.id);
    owner_ = co_await rules::run_at(beside, node->context.executor, own_name(beside, name));
    co_await rules::catch_up(beside);
    auto const kinds = stored_earlier_kinds();
    for (auto const& kind : kinds)
        if (auto const old = node->spaces.program->peer_with(type_.name(), field_id(member_.name, kind)); !old.empty())
            throw_bad_call("the member " + old + " still has the earlier type of " +
                           printable(type_.name() + "." + member_.name) +
                           "; call backfill when all run the new program");
    if (kinds.empty() || in_.shards()) co_return;
    bool is_level = false; // just after its start, a node may not know yet who holds the space
    for (auto const until = node->context.now() + std::chrono::seconds(3); !is_level && node->context.now() < until;) {
        is_level = co_await rules::level_with_holders(beside, std::chrono::seconds(10));
        if (!is_level) co_await rules::pause(beside, std::chrono::milliseconds(50));
    }
    if (!is_level)
        throw boost::system::system_error(
            reworded(node_errc::timed_out,
                     "a member that holds '" + printable(beside.name()) +
                         "' has not answered, and may have old values; start or remove it, and call again"));
}

write_request backfill_run::request_for(pinned const& object, char const* name,
                                        std::optional<std::string> value) const {
    operation const step{
        {json_name(member_.name + ":" + member_.type->kind())}, name, {}, false, true, std::move(value)};
    write_request r{type_.name(), object.key(), write_action::update, operation_list{{step}}, {object.life()}};
    r.declared = &type_;
    return r;
}

awaitable<void> backfill_run::write(std::vector<write_request> rows) {
    while (!rows.empty()) {
        if (!owner_.valid())
            throw boost::system::system_error(
                reworded(node_errc::timed_out, "this node has lost the majority during a backfill; call it again"));
        auto const done = co_await write_many(in_, rows);
        if (done.back().failure) std::rethrow_exception(done.back().failure);
        count_ += std::size_t(std::ranges::count(done, verdict::made, &write_result::is));
        rows.erase(rows.begin(), rows.begin() + std::ssize(done));
    }
    auto const beside = rules::space_beside(in_);
    beside.body()->seal();
    co_await rules::save_all(beside);
}

awaitable<void> backfill_run::take_page() {
    constexpr std::size_t page_objects = 100;
    auto const current = co_await with_all_commits(in_, type_);
    auto listing = key_query(current, type_).after(after_).limit(page_objects).read(boost::asio::use_awaitable);
    auto const page = co_await std::move(listing);
    has_more_ = page.has_more;
    if (!page.keys.empty()) after_ = page.keys.back();
    auto const objects = co_await rules::load(current, type_, page.keys);
    std::vector<write_request> rows;
    for (auto const& one : objects) {
        if (one.is_empty()) continue;
        auto const* const fields = object_in(one).value();
        auto const shown = converts() ? type_.earlier_value(fields, member_) : std::nullopt;
        if (static_cast<field const*>(rules::field_in(fields, member_))->is_unreadable()) {
            unconverted_ = one.key();
        } else if (shown && !std::ranges::find(member_.rules->earlier, shown->first, &earlier_type::kind)->forth) {
            asked_.push_back({one, false});
        } else if (type_.has_earlier_write(fields, member_)) {
            rows.push_back(request_for(one, convert_operation, {}));
        } else if (member_.description && member_.description->has_factory &&
                   type_.lacks_first_value(fields, member_)) {
            asked_.push_back({one, true});
        }
    }
    if (!rows.empty()) co_await write(std::move(rows));
}

awaitable<void> backfill_run::finish() {
    auto const beside = rules::space_beside(in_);
    if (!unconverted_.empty())
        throw boost::system::system_error(
            reworded(crdt_errc::bad_struct, "some values of " + printable(type_.name() + "." + member_.name) +
                                                " cannot be converted, as under the key '" + printable(unconverted_) +
                                                "'; assign the field there, and call backfill again"));
    bool is_element = false;
    beside.body()->types().registry.kinds().each([&](auto const&, auto const&, std::string const& kind) {
        is_element |= kind.ends_with("{" + type_.name() + "}");
    });
    if (is_element)
        throw_bad_call("'" + printable(type_.name()) +
                       "' is also the type of elements, which a backfill does not reach; keep "
                       "the declaration of '" +
                       printable(member_.name) + "' as it is");
    std::vector<std::string> lines;
    for (auto const& kind : stored_earlier_kinds())
        lines.push_back(sharded_prefix(in_.shards() ? rules::name_of(in_) : "") + type_.name() + '\0' +
                        done_line(member_.name, kind) + '\0' + 'F');
    beside.body()->types().schema.add_lines(lines);
    beside.body()->seal();
    co_await rules::save_all(beside);
    co_await rules::spread(beside);
}

awaitable<std::vector<backfill_run::lacking>> backfill_run::next(std::vector<std::string> values) {
    try {
        if (!std::exchange(has_begun_, true)) co_await begin();
        std::vector<write_request> rows;
        for (std::size_t k = 0; k < asked_.size(); ++k)
            rows.push_back(
                request_for(asked_[k].object, asked_[k].is_first ? fill_operation : convert_operation, values.at(k)));
        asked_.clear();
        if (!rows.empty()) co_await write(std::move(rows));
        while (asked_.empty() && has_more_) co_await take_page();
        if (asked_.empty()) co_await finish();
    } catch (...) {
        give_up();
        throw;
    }
    if (asked_.empty()) give_up();
    co_return asked_;
}

} // namespace dunlin::service

namespace dunlin {

awaitable<std::size_t> rules::backfill(query_scope in, struct_ops const& type, std::string field) {
    service::backfill_run run(std::move(in), type, field);
    auto const lacking = co_await run.next({});
    if (!lacking.empty())
        throw_bad_call("only the program that declares '" + printable(field) + "' can make its values");
    co_return run.count();
}

} // namespace dunlin
