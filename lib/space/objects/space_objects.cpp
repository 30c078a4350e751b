#include "space_objects.hpp"
#include "../../../crdt/type/table.hpp"
#include "../../../net/explain.hpp"
#include "../../../net/system/prefetch.hpp"
#include "../../../net/system/rare_path.hpp"
#include "../context/space_texts.hpp"
#include "../context/stuck_join.hpp"
#include "../core/object/hash_order.hpp"
#include "../core/object/snapshots.hpp"
#include "../core/schema/schema.hpp"

namespace dunlin {

space_objects::space_objects(space_context& context, space_file& file, space_types& types, space_log& log,
                             gossip_runner& gossip)
    : context_(context), file_(file), types_(types), log_(log), gossip_(gossip), cache_(context, types.codec.host()),
      cold_(types.codec), trimmer_(log.known()), rows_(context, file, gossip,
                                                       {.load = [this](auto& name) { load(*name.type, name.key); },
                                                        .may_append =
                                                            [this] {
                                                                make_room();
                                                                pull_refused();
                                                            },
                                                        .fold = [this](auto& name) { fold_row(name); }}),
      saver_(context, file, log, types.codec, rows_, cache_, cold_, trimmer_),
      deltas_(context, types, rows_, cache_, cold_, [this](type_and_key const& name) {
          if (cache_.load(name)) load(*name.type, name.key);
      }) {
    reserve(struct_of<schema_object>(), space_schema::key, [this](object& o) { types_.schema.take(o); });
    reservations_.front().type->described = true;
    for (auto& line : schema_lines(struct_of<schema_object>())) types_.registry.add_line(line);
}

// ---- getting an object

object* space_objects::local(object_type& type, std::string_view key) {
    thread_check::scope inside(context_.threads());
    auto o = find(type, key);
    if (!o && file_.exists()) return nullptr;
    if (!o) o = &cache_.make(type, key);
    cache_.pin(*o);
    return o;
}

object& space_objects::create(object_type& type, std::string_view key) {
    thread_check::scope const inside(context_.threads());
    auto& o = cache_.make(type, key);
    cache_.pin(o);
    return o;
}

object* space_objects::snapshot(object& o) {
    auto* const shared = share_snapshot(o);
    if (!o.was_copied && o.kept_snapshot()) {
        o.was_copied = true;
        cache_.measure(o);
    }
    return shared;
}

void space_objects::unpin(object& o) {
    context_.threads().look();
    bool is_idle = cache_.unpin(o);
    context_.figures.changed();
    if (!is_idle) return;
    thread_check::scope inside(context_.threads());
    if (context_.is_stopped()) return cache_.release(o);
    if (!file_.exists() && !o.watches() && o.fields().vacant(o.value())) return cache_.forget(o);
    cache_.release(o);
    if (o.is_passing) return pass_on(o);
    make_room();
}

/// So an iteration over all objects does not push out those that are in use.
void space_objects::pass_on(object& o) {
    o.is_passing = false;
    if (context_.state.allows(activity::evict) && o.saving().is(save_state::stage::clean) &&
        !context_.observer().keeps(o))
        return cache_.forget(o);
    make_room();
}

space_objects::error_code space_objects::why_not_to_open(object_type const& type, std::string const& key) const {
    constexpr std::size_t key_bytes_max = 512;
    if (auto why = context_.ended()) return why;
    bool const is_bad = key.empty() || key.size() > key_bytes_max || !is_utf8(key);
    return is_bad ? explained(node_errc::bad_name, object_text(type, key)) : error_code();
}

space_objects::error_code space_objects::why_not_to_load() {
    if (!cache_.nothing_is_idle()) return {};
    auto const& setup = context_.setup;
    // Our own spaces have their own limits, and may need one more record before they can release the others.
    if (setup.name.starts_with("dunlin")) return {};
    auto pinned_bytes = cache_.bytes();
    for (auto const* o : reserved_) pinned_bytes -= o->counted_bytes;
    if (pinned_bytes > setup.memory_bytes) return context_.memory_full();
    if (!setup.memory_account || !pinned_bytes) return {};
    report_memory();
    return setup.memory_account->is_used_up() ? explained(node_errc::memory_full, setup.node_memory_setting)
                                              : error_code();
}

void space_objects::open(object_type& type, std::string key, open_handler handler) {
    thread_check::scope inside(context_.threads());
    auto& setup = context_.setup;
    auto answer = [&](error_code ec, object* o) {
        boost::asio::post(setup.executor,
                          [h = std::move(handler), ec = owned_error(ec), o]() mutable { std::move(h)(ec, o); });
    };
    if (auto why = why_not_to_open(type, key)) return answer(why, nullptr);
    if (is_join_stuck(context_.state, file_)) return answer(explained(store_errc::disk_full, setup.file), nullptr);
    if (rare_path<"open: it waits for the end of a join">(context_.state.is_rebuilding())) {
        auto shared = std::make_shared<open_handler>(std::move(handler));
        return after_rebuilding([this, &type, key, shared] { open(type, key, std::move(*shared)); });
    }
    ++context_.counts.opens;
    context_.figures.changed();
    if (auto o = local(type, key)) {
        if (type.known) return answer({}, o);
        // The program has no struct for this type yet. If it declares one before the handler runs, relocate() moves the
        // pinned object to a new address. So the posted function looks the object up again.
        auto look_up = [this, &type, key, h = std::move(handler)]() mutable {
            std::move(h)(error_code(), find(type, key));
        };
        return boost::asio::post(setup.executor, while_alive(context_.life(), std::move(look_up)));
    }
    if (auto why = why_not_to_load()) return answer(why, nullptr);
    if (cache_.load({&type, key}, std::move(handler))) load(type, key);
}

object* space_objects::open_at_once(object_type& type, std::string const& key, bool is_on_executor) {
    thread_check::scope const inside(context_.threads());
    if (context_.ended() || context_.state.is_rebuilding() || is_join_stuck(context_.state, file_)) return nullptr;
    auto* o = find(type, key);
    bool const is_cold = !o && file_.exists();
    // With a file, only a valid key gets into the memory.
    if ((is_cold && !is_on_executor) || ((is_cold || !file_.exists()) && why_not_to_open(type, key))) return nullptr;
    auto const hash = is_cold ? hash_without_row(type, key) : std::nullopt;
    if (is_cold && !hash) return nullptr;
    if (is_on_executor && !slice_.may_go_on()) return nullptr;
    context_.counts.loads += is_cold ? 1 : 0;
    if (!o) o = is_cold ? take_row(type, key, *hash, {}) : &cache_.make(type, key);
    if (!o) return nullptr;
    cache_.pin(*o);
    ++context_.counts.opens;
    context_.figures.changed();
    return o;
}

/// If the disk cannot keep up, a load reads the file even for an object that is known to have no row. So a program that
/// creates many objects slows down before the space has to refuse changes. At start, this also makes the load finish
/// after that of the schema, which is needed to change an object.
bool space_objects::is_behind() const { return !types_.schema.get() || log_.is_half_full() || saver_.has_many_new(); }

/// The hash of a cold object, if a load of it would succeed without reading the file. The log does not know the
/// running turn yet, so it must have room for all that a program can write in a time slice.
std::optional<std::uint64_t> space_objects::hash_without_row(object_type& type, std::string const& key) {
    constexpr std::size_t slice_bytes = 2 << 20;
    if (file_.error() || context_.state.is(rows_stage::mismatched) || is_behind() || log_.is_half_full(slice_bytes))
        return std::nullopt;
    auto name = types_.codec.name_of(type, key);
    name.space = file_.readable_number();
    return file_->is_absent(name) && !why_not_to_load() ? std::optional(name.hash) : std::nullopt;
}

object& space_objects::open_now(object_type& type, std::string const& key) {
    thread_check::scope const inside(context_.threads());
    if (auto why = why_not_to_open(type, key)) throw boost::system::system_error(why);
    if (!context_.state.is(start_stage::done))
        throw_bad_call("the space " + context_.setup.name + " has not started yet; open one of its objects before");
    ++context_.counts.opens;
    context_.figures.changed();
    if (auto* const o = local(type, key)) return *o;
    if (context_.state.is_rebuilding())
        throw boost::system::system_error(reworded(
            node_errc::overloaded, "this node is replacing its rows, so it cannot read " + object_text(type, key) +
                                       " now; try again, or open it before the atomic"));
    error_code ec;
    auto* const o = load_now(type, key, ec);
    if (!o) throw boost::system::system_error(explained_for(type, key, ec));
    pin(*o);
    return *o;
}

void space_objects::visit(object_type& type, std::string const& key, std::function<void(object*, bool has_failed)> f) {
    open_handler look = context_.while_running([this, f = std::move(f)](error_code ec, object* o) {
        f(o, ec && ec != node_errc::object_unknown);
        if (o) unpin(*o);
        context_.observer().changes_ended();
    });
    if (context_.ended() || !file_.exists() || context_.state.is_rebuilding() || find(type, key))
        return open(type, key, std::move(look));
    if (cache_.load({&type, key}, std::move(look))) load(type, key);
}

// ---- loading

void space_objects::load(object_type& type, std::string const& key) {
    if (context_.is_stopped()) return;
    // The file has failed and may lack changes of this run: an object that is loaded from it would lose them.
    if (file_.error())
        return context_.post([this, &type, key] { end_load(type, key, store_errc::reopen_needed, nullptr); });
    if (rare_path<"open: it waits for a write to the row">(rows_.load_after({&type, key}))) {
        if (file_->state() == store_state::disk_full) context_.post([this] { disk_is_full(); });
        return;
    }
    ++context_.counts.loads;
    auto name = types_.codec.name_of(type, key);
    name.space = file_.readable_number();
    auto then = [this, &type, name](auto ec, object_state row) { loaded(type, name, ec, std::move(row)); };
    file_->load(std::move(name), file_.answer(std::move(then)), is_behind());
}

void space_objects::loaded(object_type& type, object_name const& name, error_code ec, object_state&& row) {
    thread_check::scope inside(context_.threads());
    auto& key = name.key;
    auto& state = context_.state;
    if (is_join_stuck(state, file_)) return end_load(type, key, store_errc::disk_full, nullptr);
    if (state.is_rebuilding()) return after_rebuilding([this, &type, key] { load(type, key); });
    if (ec) return end_load(type, key, ec, nullptr);
    if (auto o = find(type, key)) return end_load(type, key, {}, o);
    // The start reads the reserved objects in any case. take_reserved() decides whether they can be trusted.
    if (state.is(rows_stage::mismatched) && state.is(start_stage::done))
        return end_load(type, key, node_errc::object_unknown, nullptr);
    auto* const o = take_row(type, key, name.hash, row);
    end_load(type, key, o ? error_code() : node_errc::object_unknown, o);
}

/// A load() of the same object may be under way. It finds the object in memory then.
object* space_objects::load_now(object_type& type, std::string const& key, error_code& ec) {
    ec = file_.error()                               ? store_errc::reopen_needed
         : context_.state.is(rows_stage::mismatched) ? error_code(node_errc::object_unknown)
                                                     : why_not_to_load();
    if (ec) return nullptr;
    ++context_.counts.loads;
    auto name = types_.codec.name_of(type, key);
    name.space = file_.readable_number();
    bool const after_writes = rare_path<"open_now: it waits for a write to the row">(rows_.is_queued({&type, key}));
    auto const row = file_->load_now(name, after_writes);
    if (auto* const o = row ? take_row(type, key, name.hash, *row) : nullptr) return o;
    auto const file = file_->state();
    ec = row                                      ? error_code(node_errc::object_unknown)
         : context_.state.is(run_stage::draining) ? error_code(node_errc::stopped) // the store stops before the space
         : file == store_state::disk_full         ? error_code(store_errc::disk_full)
         : file != store_state::open
             ? error_code(store_errc::reopen_needed)
             : reworded(node_errc::timed_out, "the disk has not read " + object_text(type, key) +
                                                  " in two seconds; try again, or open it before the atomic");
    return nullptr;
}

object* space_objects::take_row(object_type& type, std::string const& key, std::uint64_t hash,
                                object_state const& row) {
    auto o = row.is == row_presence::damaged ? nullptr : &cache_.make(type, key, hash);
    std::optional<std::uint64_t> since;
    auto const pending_before = cold_.received.bytes() + cold_.replayed.bytes();
    if (!o || !cold_.complete(*o, row, since)) {
        if (o) cache_.forget(*o);
        set_unknown(type, key);
        return nullptr;
    }
    cache_.measure(*o);
    if (since) saver_.changed(*o, *since);
    // The deadline in a row with deltas may be too early. A watch needs the right one when the object is cold again.
    if (type.may_end && type.watches && !row.deltas.empty()) saver_.changed_without_entry(*o);
    if ((since || !row.deltas.empty()) && !o->live()) {
        auto const pending = pending_before - cold_.received.bytes() - cold_.replayed.bytes();
        saver_.changed_without_entry(*o);
        context_.observer().object_erased(*o, row.state.size() + row.deltas.size() + pending);
    }
    context_.observer().object_loaded(*o);
    return o;
}

space_objects::error_code space_objects::explained_for(object_type const& type, std::string const& key,
                                                       error_code ec) const {
    if (ec.category() == store_category()) return explained(ec, context_.setup.file);
    return ec == node_errc::object_unknown ? explained(ec, object_text(type, key)) : ec;
}

void space_objects::end_load(object_type& type, std::string const& key, error_code ec, object* o) {
    auto waiting = cache_.end_load({&type, key});
    if (!waiting) return;
    ec = explained_for(type, key, ec);
    if (o)
        for (std::size_t k = 0; k < waiting->size(); ++k) pin(*o);
    for (auto& h : *waiting) {
        auto call = std::move(h);
        std::move(call)(ec, o);
    }
    if (o) make_room();
    rows_.moved();
}

/// Deltas keep what later ones have overwritten or removed. If this is left out, the next append asks again.
void space_objects::fold_row(type_and_key const& name) {
    if (cache_.loads() >= delta_saver::loads_max || !context_.state.is(run_stage::serving)) return;
    visit(*name.type, name.key, [this](object* o, bool) {
        if (o) saver_.changed_without_entry(*o);
    });
}

void space_objects::load_busy(object_type& type, std::string_view key) {
    auto const& setup = context_.setup;
    auto const limit =
        setup.memory_account ? std::min(setup.memory_bytes, setup.memory_account->allowance()) : setup.memory_bytes;
    if (cache_.bytes() > limit / 2 || cache_.loads() >= delta_saver::loads_max) return;
    context_.post([this, name = type_and_key{&type, std::string(key)}] {
        bool const is_cold = context_.state.is(run_stage::serving) && context_.state.allows(activity::evict) &&
                             !find(*name.type, name.key);
        if (rare_path<"load: a cold object has many deltas">(is_cold) && cache_.load(name)) load(*name.type, name.key);
    });
}

void space_objects::prefetch() const {
    constexpr std::size_t head = 128; // what follows is a large table, of which an entry reads one line
    prefetch_bytes(this, sizeof(void*));
    prefetch_bytes(&cache_, head);
    prefetch_bytes(&saver_, head);
    prefetch_all(cold_, deltas_, feature_bytes_);
}

// ---- reserved objects

void space_objects::reserve(struct_ops const& ops, char const* key, std::function<void(object&)> opened) {
    require(reserved_.empty(), "an object was reserved after the space had started");
    reservations_.push_back({&types_.registry.of(ops), key, std::move(opened)});
}

void space_objects::open_reserved(std::function<void()> done) {
    if (reserved_.size() == reservations_.size()) return done();
    auto& next = reservations_[reserved_.size()];
    auto opened = [this, done = std::move(done)](error_code ec, object* o) {
        take_reserved(ec, o);
        open_reserved(done);
    };
    if (!file_.exists()) return opened({}, local(*next.type, next.key));
    open(*next.type, next.key, context_.while_running(std::move(opened)));
}

void space_objects::take_reserved(error_code ec, object* found) {
    auto& [type, key, opened] = reservations_[reserved_.size()];
    auto& o = found ? *found : cache_.make(*type, key);
    if (!found) pin(o);
    // A new space may begin while the file is closed after a failure. Without entries, it has no rows to miss.
    if (ec.category() == store_category() && !log_.known().size()) ec = {};
    if (ec || context_.state.progress.replaces_rows()) {
        cold_.set_unknown({type, key}, log_.known().applied());
        gossip_.want_state();
    }
    if (ec && reserved_.empty())
        context_.setup.alarm("the schema of space " + context_.setup.name + " cannot be read: " + ec.message());
    reserved_.push_back(&o);
    opened(o);
}

// ---- memory

void space_objects::make_room() {
    if (!file_.exists() || !context_.state.allows(activity::evict)) return;
    auto& setup = context_.setup;
    auto others = cold_.received.bytes() + feature_bytes_;
    auto limit = setup.memory_bytes;
    if (setup.memory_account) {
        report_memory();
        limit = std::min(limit, setup.memory_account->allowance());
    }
    bool has_more = evict_some(limit - std::min(limit, others));
    if (setup.memory_account) report_memory();
    if (has_more && !std::exchange(is_eviction_posted_, true))
        context_.post([this] {
            is_eviction_posted_ = false;
            make_room();
        });
    deltas_.limit(std::min({setup.pending_bytes_max(), limit / 4, setup.thresholds.pending_bytes}));
}

void space_objects::report_memory() {
    auto const pending = cold_.received.bytes();
    context_.setup.memory_account->report(cache_.staying_bytes() + pending + feature_bytes_,
                                          cache_.nothing_is_idle() && !pending);
}

void space_objects::forget_idle() {
    for (auto o : cache_.all())
        if (!o->pins) cache_.forget(*o);
    cold_.clear_deltas();
    if (auto& account = context_.setup.memory_account) account->report(0, false);
}

/// Looks at a limited number of objects, so that the executor can do other things. Returns true if it has stopped at
/// that limit after evicting some.
bool space_objects::evict_some(std::size_t bytes_max) {
    constexpr int objects_max = 256;
    bool has_evicted = false;
    for (int n = 0; n < objects_max; ++n) {
        auto o = cache_.next_to_evict(bytes_max);
        if (!o) return false;
        cache_.release(*o); // if it stays, the next one is tried
        if (context_.observer().keeps(*o)) continue;
        evict(*o);
        has_evicted = true;
    }
    return has_evicted;
}

/// An object stays in memory until its state is on disk. Otherwise a load would find the old state.
void space_objects::evict(object& o) {
    require(!o.pins, "a pinned object was evicted");
    if (o.saving().is(save_state::stage::clean)) return cache_.forget(o);
    cache_.leave(o);
    if (rare_path<"eviction: the object is saved first">(o.saving().is_dirty())) saver_.save(o);
}

void space_objects::pull_refused() {
    if (cold_.received.bytes() <= context_.setup.pending_bytes_max() / 2) gossip_.pull_refused();
}

// ---- trouble

void space_objects::set_unknown(object_type& type, std::string const& key) {
    gossip_.want_state();
    context_.observer().object_unknown(type);
    rare_path<"open: a row is damaged">();
    if (cold_.set_unknown({&type, key}, log_.known().applied()))
        context_.setup.alarm("the row of " + object_text(type, key) +
                             " is damaged: it is unknown here until a peer sends it");
}

void space_objects::disk_is_full() {
    if (context_.is_stopped()) return;
    auto waiting = rows_.give_up_loading([this](type_and_key const& name) { return cache_.is_awaited(name); });
    for (auto& name : waiting) end_load(*name.type, name.key, store_errc::disk_full, nullptr);
    for (auto& f : std::exchange(after_rebuilding_, {})) f(); // each call looks whether the join is stuck
    rows_.moved();
}

void space_objects::resume() {
    for (auto& f : std::exchange(after_rebuilding_, {})) f();
    context_.observer().rows_replaced();
    context_.observer().changes_ended();
    rows_.moved();
    gossip_.schedule();
}

void space_objects::relocate(object_type& type, struct_ops const& ops) {
    struct kept {
        std::string key, state;
        save_state saving;
        std::uint32_t pins;
        bool leaving;
        boost::intrusive_ptr<watch_group> watches;
    };
    std::vector<kept> all;
    for (auto o : type.by_hash->all()) {
        require(!o->in_turn, "an object was moved in the middle of a turn");
        all.push_back({o->key, types_.codec.encode_for_peers(*o), std::move(o->extras().saving), o->pins, o->leaving,
                       o->watches()});
        cache_.forget(*o);
    }
    types_.registry.adopt(type, ops);
    for (auto& k : all) {
        auto& o = cache_.make(type, k.key);
        require(types_.codec.decode_from_peer(o, k.state), "an object could not be read with its own schema");
        rare_path<"types: an object in memory gets the struct of the program">();
        o.extras().saving.take_over(k.saving.queued_writes());
        if (k.saving.is_dirty()) saver_.changed(o, k.saving.since());
        cache_.replace(o, k.pins, k.leaving);
        o.extras().watches = k.watches;
        if (o.watches()) o.watches()->moved(o);
        o.tidy();
    }
}

void space_objects::stop() {
    rows_.moved();
    for (auto& h : cache_.end_loads())
        boost::asio::post(context_.setup.executor,
                          [h = std::move(h), why = context_.stop_reason]() mutable { std::move(h)(why, nullptr); });
    for (auto& f : std::exchange(after_rebuilding_, {})) f(); // each call sees that the space has stopped
}

void space_objects::check_invariants() const {
    cache_.check_invariants();
    for (auto o : cache_.all()) {
        require(o->saving().is_dirty() == o->is_among_unsaved(), "the list of unsaved objects is wrong");
        require(file_.exists() || o->saving().is(save_state::stage::clean), "an object is being saved without a file");
        require(!o->kept_snapshot() || (!o->in_turn && shows_the_same(*o, *o->kept_snapshot())),
                "an object has changed, but keeps its snapshot");
        require(!o->leaving || !o->saving().is(save_state::stage::clean), "an eviction waits for no write");
        require(!file_.exists() || !cold_.received.contains(types_.codec.number_of(*o->type()), o->key),
                "deltas wait for an object that is in memory");
    }
    for (auto o : reserved_) require(o->pins > 0, "a reserved object is not pinned");
}

} // namespace dunlin
