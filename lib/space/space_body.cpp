#include "space_body.hpp"
#include "../../net/explain.hpp"
#include "../../net/system/prefetch.hpp"
#include "core/object/hash_order.hpp"
#include "features/ephemeral_exchange.hpp"
#include "features/indexes.hpp"
#include "features/leases.hpp"
#include "features/rights.hpp"
#include "features/run_closer.hpp"

namespace dunlin {

space_body::space_body(space_setup setup)
    : context_(std::move(setup), *this, [this] { context_.setup.on_figures(figures()); }),
      file_(context_, [this] { file_failed(); }), types_(context_, *this),
      log_(context_, file_, types_.codec, [this] { committed(); }), gossip_(context_, log_.known()),
      objects_(context_, file_, types_, log_, gossip_), turns_(context_, types_, log_, gossip_, objects_),
      runs_(context_, log_, gossip_, turns_), checks_(context_, types_, log_.known(), objects_.cache(), runs_),
      applier_(context_, types_, log_, objects_, turns_, checks_),
      checkpoints_(context_, file_, types_, log_, objects_, turns_),
      lister_(context_, file_, types_, gossip_, objects_, turns_),
      catch_up_(context_, file_, types_, log_, gossip_, objects_, turns_, lister_),
      intake_(context_, file_, types_, log_, gossip_, objects_, turns_, runs_, checks_, checkpoints_),
      recovery_(context_, file_, types_, log_, gossip_, objects_, turns_, applier_, checkpoints_, intake_),
      features_(
          {context_, file_, types_, log_, gossip_, objects_, turns_, runs_, checkpoints_, lister_},
          [this](struct_ops const& ops) -> object_type& { return type_of(ops, true); },
          [this](struct_ops const& ops) { declare_if_it_has_work(ops); }) {
    types_.registry.share(context_.setup.created, context_.setup.program);
}

// ---- work for several parts

void check_type_of_shard(struct_ops const& ops) {
    if (std::ranges::any_of(ops.members(), [](auto const& m) { return m.type->kind() == "B"; }))
        throw_bad_struct("'" + ops.name() +
                         "' has a bounded_counter, whose rights cannot move with a shard: keep it in another space, or "
                         "use node.stock()");
}

object_type& space_body::type_of(struct_ops const& ops, bool reserved) {
    constexpr std::size_t name_bytes_max = 512;
    thread_check::scope inside(context_.threads());
    auto& name = ops.name();
    auto known = types_.registry.find(name);
    if (known && known->accepted == &ops) return *known;
    if (known && (known->ops == &ops || (known->known && known->ops->has_layout_of(ops)))) {
        if (admit(ops) && known->ops == &ops) known->accepted = &ops;
        return *known;
    }
    if (!reserved && (name.empty() || name.size() > name_bytes_max || !is_utf8(name) || name.starts_with("dunlin")))
        throw boost::system::system_error(node_errc::bad_name, "type '" + printable(name) + "'");
    if (known && known->known)
        throw_bad_struct("two structs of this program have the public name '" + name +
                         "': rename one, or use DUNLIN_OBJECT_AS");
    if (context_.setup.is_shard) check_type_of_shard(ops);
    // Such an object needs the end of the turn before it can move.
    auto const is_busy = [&](object const* o) { return o->in_turn || (known->holds_rights && o->pins); };
    if (known && turns_.in_atomic() && std::ranges::any_of(known->by_hash->all(), is_busy))
        throw_bad_call("the first use of the type '" + name +
                       "' is inside an atomic, while the node is changing one of its objects: declare it at the start");
    admit(ops);
    auto& type = types_.registry.of(ops);
    if (known) {
        // The pins keep eviction away, which would begin a new turn to return the rights of an object.
        for (auto o : type.by_hash->all()) objects_.pin(*o);
        features_.type_moving(type);
        if (!turns_.in_atomic()) turns_.seal();
        objects_.relocate(type, ops);
    }
    types_.schema.declare(ops);
    features_.type_declared(type);
    if (known)
        for (auto o : type.by_hash->all()) objects_.unpin(*o);
    if (auto const it = sharded_types_.find(name); it != sharded_types_.end()) note_sharded(name, it->second);
    return type;
}

/// A shard relies on the check in `main`, because a new shard lacks the fields of earlier programs.
bool space_body::admit(struct_ops const& type, std::string const& sharded_space, bool is_used) {
    if (context_.setup.is_shard || type.members().empty() || type.name().starts_with("dunlin")) return true;
    auto const* const schema = types_.schema.get();
    bool const is_final = schema && gossip_.synced() && !objects_.is_unknown(*schema);
    types_.schema.admit(type, sharded_space, is_used, is_final);
    return is_final;
}

void space_body::declare_if_it_has_work(struct_ops const& ops) {
    auto const* const used = types_.registry.find(ops.name());
    if (context_.ended() || (used && used->known) || sharded_types_.contains(ops.name())) return;
    admit(ops, {}, false);
    auto const has_target = [](auto const& m) { return m.rules && m.rules->is_set; };
    if (ops.has_lives() || ops.may_end() || ops.has_secrets() || std::ranges::any_of(ops.members(), has_target))
        type_of(ops);
}

void space_body::refuse_foreign_key(struct_ops const& type, std::string_view key) const {
    if (key.empty() || type.name().starts_with("dunlin")) return;
    throw_bad_call(printable(type.name()) + " '" + printable(key) + "' is in another shard than '" + printable(name()) +
                   "'; give both keys the same part in braces, as in 'ada' and '{ada}/cart', or use a transaction. "
                   "`dunlin shards adopt` moves objects that were stored in a wrong shard");
}

void space_body::note_sharded(std::string const& type, std::string const& sharded_space) {
    sharded_types_.emplace(type, sharded_space);
    if (auto const* const used = types_.registry.find(type); !used || !used->known) return;
    node_alarm warning("the program uses the type '" + printable(type) + "' in `main` and in the sharded space '" +
                           printable(sharded_space) +
                           "', and each has its own objects. If that is not intended, let the type name its sharded "
                           "space with dunlin::sharded_in",
                       severity::warning, "two places of " + type);
    warning.kind = alarm_kind::setting;
    context_.setup.alarm(warning);
}

void space_body::prefetch() const {
    prefetch_all(static_cast<parts_owner const&>(*this), context_, file_, types_, log_, gossip_, turns_, applier_,
                 features_, ending_);
    objects_.prefetch();
}

void space_body::prefetch_for_change() const {
    turns_.prefetch();
    gossip_.prefetch();
    prefetch_for_entry();
}

void space_body::prefetch_for_entry() const {
    types_.registry.prefetch();
    log_.entries().prefetch();
    if (gossip_.has_machine()) gossip_.machine().prefetch();
    features_.prefetch();
}

void space_body::receive(peer_number from, space_message&& content) {
    prefetch();
    thread_check::scope inside(context_.threads());
    if (stopped() || features_.receive(from, content) || ending_.receive(from, content)) return;
    bool const is_push = std::holds_alternative<word::push>(content);
    if (is_push)
        prefetch_for_entry();
    else
        log_.note_cut_rows();
    gossip_.receive(from, std::move(content));
    if (is_push && context_.setup.after_push) context_.setup.after_push();
}

void space_body::check_invariants() const {
    log_.check_invariants();
    objects_.check_invariants();
    if (gossip_.has_machine()) gossip_.machine().check_invariants();
}

// ---- the store

void space_body::committed() {
    if (!gossip_.has_machine()) return; // the file was reopened while the start is replaying the log
    gossip_.committed();
    features_.entries_saved();
    if (stopped()) return; // a caller that waited for the save has stopped the node
    features_.copies_changed();
    if (checkpoints_.is_due()) {
        checkpoints_.begin();
        checkpoints_.begin_in_all_spaces();
    }
    objects_.make_room();
    objects_.pull_refused();
}

void space_body::file_failed() {
    features_.file_failed();
    objects_.rows().moved();
}

// ---- life

void space_body::own(writer_id const& w) {
    context_.own(w);
    types_.codec.own(self());
    log_.stamps().own(self());
    turns_.own();
    gossip_.own(*this);
    features_.run_began();
    if (!file_.exists()) objects_.open_reserved([] {});
}

void space_body::end_changes() {
    if (stopped() || context_.state.is(run_stage::draining)) return;
    if (context_.state.is(run_stage::leaving)) context_.state.enter(run_stage::serving); // for the last changes
    features_.draining();
    if (types_.schema.has_news() && turns_.may_housekeep()) types_.schema.publish_news();
    turns_.seal();
    checkpoints_.finish();
    // A space that is shut out takes no changes anyway, and must stay silent.
    if (context_.state.is(run_stage::serving)) context_.state.enter(run_stage::draining);
}

bool space_body::has_sent_all() {
    if (stopped() || !gossip_.has_machine()) return true;
    bool all = false;
    gossip_.run([&](auto& m, auto& out) { all = m.has_sent_all(out); });
    return all && features_.ephemerals.table().has_sent_all();
}

handover space_body::hand_over(node_id const& to, bool is_last) {
    thread_check::scope inside(context_.threads());
    auto& state = context_.state;
    // Before it drains, the space must be able to return the rights in its pockets.
    bool is_ready = state.is(run_stage::draining) ? state.allows(activity::messages) : turns_.may_housekeep();
    handover left{handover::stage::not_ready};
    if (!gossip_.has_machine() || !is_ready) return left;
    is_last ? end_changes() : void(turns_.seal());
    gossip_.run([&](auto& m, auto& out) { left = m.hand_over(to, is_last, context_.now(), out); });
    return left;
}

void space_body::stop() {
    if (stopped()) return;
    turns_.try_seal();
    context_.state.enter(run_stage::stopped);
    context_.figures.stop();
    gossip_.stop();
    features_.stopped();
    objects_.stop();
    recovery_.stop();
    lister_.stop();
    ending_.stopped();
    missing_.stop();
}

// ---- replica

/// Deltas for cold objects wait in memory until they are written to rows, so entries must not come faster than that.
bool space_body::full() const {
    return !context_.state.allows(activity::entries) || log_.is_full_for_peers() || objects_.is_full() ||
           features_.indexes.hold_back();
}

std::uint64_t space_body::most_of(writer_id const& w) const {
    if (auto last = features_.closer.last_of(w)) return *last;
    return runs_.removed().empty() ? dot::number_max : runs_.removed().most_of(w);
}

std::uint64_t space_body::most_in_state_of(node_id const& node, writer_id const& w) const {
    return features_.closer.is_proposed_by(node) ? runs_.removed().most_of(w) : most_of(w);
}

void space_body::read_log(std::uint64_t request, id_vector const& have, std::size_t budget_bytes) {
    catch_up_.read_log(request, have, budget_bytes);
}

void space_body::read_state(std::uint64_t request, std::uint64_t token, std::string const& cursor) {
    catch_up_.read_state(request, token, cursor);
}

// ---- object_host

void space_body::rights_changed(object& o) { features_.rights.moved(o); }

void space_body::announced() { features_.leases.announced(); }

std::int64_t space_body::lease_ms(std::uint32_t writer, std::uint64_t stamp) const {
    return features_.leases.of(writer, stamp);
}

void space_body::changes_guarded(object const& o, std::string_view field) const {
    if (turns_.may_change_guarded || turns_.new_with_targets == &o) return;
    throw_bad_call(
        (field.empty() ? "this field" : "the field " + printable(field)) + " of " + printable(o.type()->name) +
        " is unique or has a cascade, so setting it must wait for other nodes; set it with update() or create()" +
        (turns_.in_atomic() ? ", outside of an atomic" : ""));
}

bool space_body::schema_has(std::string_view type, std::uint32_t field) const {
    return types_.registry.kinds().find(type, field) != nullptr;
}

void space_body::show_undeclared_ephemerals(object const& o, boost::json::object& out) const {
    features_.ephemerals.show_undeclared(o, out);
}

void space_body::push() {
    thread_check::scope const inside(context_.threads());
    turns_.try_seal();
    if (gossip().has_machine()) gossip().run([](auto& machine, auto& out) { machine.push_gathered(out); });
}

} // namespace dunlin
