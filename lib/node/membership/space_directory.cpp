#include "space_directory.hpp"
#include "../../space/core/members/member_names.hpp"
#include "../../space/own_objects.hpp"

namespace dunlin {

namespace {
constexpr std::chrono::seconds directory_retry{1};
constexpr std::size_t node_digits = 2 * sizeof(node_id);

/// A key has at most 512 bytes, and so has the name of a space. So the key has a hash of the name.
std::string key_with(std::string const& prefix, std::string const& space) {
    if (space.empty()) return prefix;
    hasher<16> name;
    name.update(space);
    return prefix + to_hex(view_of(name.finish()));
}
std::string holder_key(node_id const& n, std::string const& space) { return key_with(hex_of(n), space); }
std::string terms_key(std::string const& space) { return key_with("/", space); }

/// Unpins an entry. An erased one leaves memory and the file at once, because its key will hardly be used again.
void let_go(space_body& roster, object& o) {
    auto& type = *o.type();
    auto const key = o.key;
    roster.unpin(o);
    auto const left = roster.find(type, key);
    if (left && !left->pins && !left->leaving && !left->live() && roster.context().state.allows(activity::evict))
        roster.objects().evict(*left);
}
} // namespace

space_directory::space_directory(std::shared_ptr<space_body> roster, std::function<void()> on_current,
                                 std::function<bool(std::string const&)> may_list, bool is_disposable)
    : roster_(std::move(roster)), type_(roster_->type_of(struct_of<holder_entry>(), true)),
      on_current_(std::move(on_current)), may_list_(std::move(may_list)),
      watch_(std::make_unique<object_watch>(roster_, nullptr, &type_, object_watch::when::applied)),
      read_again_(roster_->context().make_timer()), write_again_(roster_->context().make_timer()),
      is_disposable_(is_disposable) {
    boost::asio::post(roster_->executor(), while_running([this] { read_everything(); }));
}

void space_directory::stop() {
    alive_.reset();
    read_again_->cancel();
    write_again_->cancel();
    watch_.reset();
}

// ---- reading. Only one read runs at a time, so an old result never replaces a newer one

space_directory::stays const& space_directory::holders(std::string const& space) const {
    static stays const none;
    auto it = holders_.find(space);
    return it == holders_.end() ? none : it->second;
}

bool space_directory::is_young(std::string const& space, cluster_view const& view) const {
    return std::ranges::any_of(view.on_probation, [&](node_id const& n) { return beginners_.contains({n, space}); });
}

std::vector<node_id> space_directory::nodes() const {
    std::vector<node_id> all;
    all.reserve(entries_.size());
    for (auto& [n, keys] : entries_) all.push_back(n);
    return all;
}

std::set<std::string> space_directory::spaces() const {
    std::set<std::string> all;
    for (auto const& one : copies_) all.insert(all.end(), one.first);
    for (auto const& one : terms_) all.insert(one.first);
    return all;
}

space_directory::terms const& space_directory::terms_of(std::string const& space) const {
    static terms const none;
    auto const it = terms_.find(space);
    return it == terms_.end() ? none : *it->second;
}

space_directory::copies_by_node const& space_directory::copies(std::string const& space) const {
    static copies_by_node const none;
    auto const it = copies_.find(space);
    return it == copies_.end() ? none : it->second;
}

bool space_directory::is_kept(node_id const& n, std::string const& space) const {
    auto const& all = copies(space);
    auto const it = all.find(n);
    return it != all.end() && it->second.kept_for;
}

bool space_directory::is_dropped(node_id const& n, std::string const& space) const {
    auto const& all = copies(space);
    auto const it = all.find(n);
    return it != all.end() && terms_of(space).drops(it->second.incarnation, it->second.kept_for);
}

/// The terms may have been erased while a node took the space.
std::uint64_t space_directory::incarnation(std::string const& space) const {
    auto greatest = terms_of(space).incarnation;
    for (auto const& [n, one] : copies(space)) greatest = std::max(greatest, one.incarnation);
    return greatest;
}

space_directory::row space_directory::row_of(holder_entry const& e) {
    row r{.space = e.space.value(),
          .stay = e.stay.value(),
          .is_filled = e.since_ms.value() == 0,
          .has_begun = e.began_ms.value() != 0,
          .kept_for = e.kept_for.value(),
          .incarnation = e.incarnation.value()};
    if (r.stay) return r;
    terms t{e.copies.value(), e.least.value(), r.incarnation, space_loss(e.loss.value())};
    for (auto const& id : e.declined)
        if (node_id n; read_hex(id, n)) t.declined.insert(n);
    for (auto const stay : e.dropped)
        if (stay) t.dropped.insert(stay);
    r.of_space = std::make_shared<terms const>(std::move(t));
    return r;
}

void space_directory::mark_changed(std::string const& space) {
    changed_.insert(space);
    write_soon();
}

void space_directory::read_everything() {
    read_all<holder_entry>(roster_, row_of, while_running([this](boost::system::error_code ec, auto const& rows) {
                               if (ec)
                                   return read_again_->expires_after(directory_retry, [this] { read_everything(); });
                               changed_.merge(spaces());
                               holders_.clear();
                               copies_.clear();
                               terms_.clear();
                               space_of_terms_.clear();
                               entries_.clear();
                               unfilled_.clear();
                               beginners_.clear();
                               for (auto& [key, one] : rows) read(key, one);
                               for (auto& [space, what] : wanted_) unwritten_.insert(space);
                               has_read();
                           }));
}

void space_directory::read_next_change() {
    watch_->next(while_running([this](boost::system::error_code ec, std::optional<change_record> const& c) {
        if (ec || !c) return;
        is_reading_ = true;
        if (c->key.empty()) return read_everything(); // more has changed than the watch can list
        roster_->open(type_, c->key, [this, alive = std::weak_ptr(alive_), space = roster_](auto failed, object* o) {
            if (alive.lock() && !failed)
                read(o->key, o->live() ? row_of(*static_cast<holder_entry const*>(std::as_const(*o).value())) : row());
            if (!failed) let_go(*space, *o);
            if (alive.lock()) failed ? read_everything() : has_read();
        });
    }));
}

void space_directory::read(std::string const& key, row const& content) {
    if (key.starts_with('/')) return read_terms(key, content);
    node_id n;
    if (!read_hex(std::string_view(key).substr(0, node_digits), n)) return;
    erase(n, key);
    auto& space = content.space;
    if (!content.stay || key != holder_key(n, space)) return;
    entries_[n][key] = space;
    copies_[space][n] = {content.stay, content.incarnation, content.kept_for};
    list_unless_dropped(n, space, content.stay);
    if (!content.is_filled) unfilled_.emplace(n, space);
    if (content.has_begun) beginners_.emplace(n, space);
    changed_.insert(space);
    if (n == self() && is_pending(space)) unwritten_.insert(space);
}

void space_directory::read_terms(std::string const& key, row const& content) {
    auto const before = space_of_terms_.extract(key);
    bool const is_valid = content.of_space && key == terms_key(content.space);
    if (!before && !is_valid) return;
    auto const& space = is_valid ? content.space : before.mapped();
    terms_.erase(space);
    if (is_valid) {
        terms_[space] = content.of_space;
        space_of_terms_[key] = space;
    }
    for (auto const& [n, one] : copies(space)) list_unless_dropped(n, space, one.stay);
    changed_.insert(space);
}

void space_directory::list_unless_dropped(node_id const& n, std::string const& space, std::uint64_t stay) {
    if (is_dropped(n, space)) return unlist(n, space);
    holders_[space][n] = stay;
}

void space_directory::unlist(node_id const& n, std::string const& space) {
    holders_[space].erase(n);
    if (holders_[space].empty()) holders_.erase(space);
}

void space_directory::erase(node_id const& n, std::string const& key) {
    auto of_node = entries_.find(n);
    if (of_node == entries_.end()) return;
    auto const entry = of_node->second.extract(key);
    if (of_node->second.empty()) entries_.erase(of_node);
    if (!entry) return;
    auto& space = entry.mapped();
    unlist(n, space);
    unfilled_.erase({n, space});
    beginners_.erase({n, space});
    if (auto const it = copies_.find(space); it != copies_.end() && it->second.erase(n) && it->second.empty())
        copies_.erase(it);
    changed_.insert(space);
    if (n == self() && is_pending(space)) unwritten_.insert(space);
}

void space_directory::has_read() {
    is_reading_ = false;
    bool const has_caught_up = is_current();
    if (has_caught_up) {
        write();
        on_current_();
    }
    if (!watch_) return; // an alarm handler has stopped the node
    is_reading_ = !has_caught_up;
    read_next_change();
}

// ---- writing

void space_directory::hold(std::string const& space, bool is_new_stay, bool is_kept) {
    auto const known = may_write_ && is_current() ? std::optional(incarnation(space)) : std::nullopt;
    want(space, {roster_->context().setup.chance->next() | 1, !is_new_stay, false, is_kept, known});
}

void space_directory::release(std::string const& space) { want(space, {}); }

void space_directory::mark_filled(std::string const& space, std::uint64_t stay) {
    change_own(space, [stay](row const& now, object& o) {
        if (now.stay == stay && !now.is_filled) static_cast<holder_entry*>(o.value())->since_ms = 0;
    });
}

void space_directory::mark_opened(std::string const& space) {
    change_own(space, [this](row const& now, object& o) {
        if (now.kept_for && !is_dropped(self(), now.space)) static_cast<holder_entry*>(o.value())->kept_for = 0;
    });
}

void space_directory::mark_kept(std::string const& space) {
    change_own(space, [](row const& now, object& o) { static_cast<holder_entry*>(o.value())->kept_for = now.stay; });
}

/// `how` is not called if the entry is gone.
void space_directory::change_own(std::string const& space, std::function<void(row const&, object&)> how) {
    change(type_, holder_key(self(), space), [this, space, how = std::move(how)](object* o) {
        if (!o || !may_write_) return retry(space);
        if (o->live()) how(row_of(*static_cast<holder_entry const*>(std::as_const(*o).value())), *o);
    });
}

void space_directory::change_terms(std::string const& space, std::function<void(holder_entry&)> how,
                                   std::function<void(bool)> then) {
    change(type_, terms_key(space), [this, space, how = std::move(how), then = std::move(then)](object* o) {
        if (!o || !may_write_) {
            retry(space);
        } else if (how) {
            auto& entry = *static_cast<holder_entry*>(o->value());
            entry.space = space; // each time, because another node may be erasing the terms
            how(entry);
        } else if (o->live()) {
            roster_->turns().erase(*o);
        }
        if (then) then(o && may_write_);
    });
}

void space_directory::retry(std::string const& space) {
    changed_.insert(space);
    write_again_->expires_after(directory_retry, [this] { write_soon(); });
}

void space_directory::want(std::string const& space, wish what) {
    auto [it, is_new] = wanted_.try_emplace(space, what);
    // The entry that is there now may be one that an earlier wish is about to replace. And a new stay would move an
    // old copy into the present incarnation.
    if (!is_new && !(what.is_any_stay_enough && it->second.stay))
        it->second = {what.stay, false, false, what.is_kept, what.incarnation};
    unwritten_.insert(space);
    write_soon();
}

void space_directory::allow_writes() {
    if (std::exchange(may_write_, true)) return;
    on_writable();
    write_soon();
}

void space_directory::write_waiting() {
    if (may_write_ && !unwritten_.empty()) write_soon();
}

void space_directory::write_soon() {
    if (std::exchange(is_write_posted_, true)) return;
    boost::asio::post(roster_->executor(), while_running([this] {
                          is_write_posted_ = false;
                          if (!is_current()) return; // has_read() writes
                          write();
                          on_current_();
                      }));
}

bool space_directory::is_fulfilled(std::string const& space, wish const& what) const {
    auto const& all = copies(space);
    auto const stay = all.contains(self()) ? all.at(self()).stay : 0;
    return stay == what.stay || (stay && what.is_any_stay_enough);
}

void space_directory::write() {
    std::erase_if(unwritten_, [this](std::string const& space) {
        auto it = wanted_.find(space);
        if (it == wanted_.end()) return true;
        if (is_fulfilled(space, it->second) && !it->second.is_being_written) {
            changed_.insert(space);
            wanted_.erase(it);
            return true;
        }
        if (it->second.stay && !may_list_(space)) return false;
        if (may_write_ && !std::exchange(it->second.is_being_written, true)) write(space);
        return may_write_;
    });
    if (may_write_ && wanted_.empty() && !has_listed_all(self())) hold({}, false);
}

void space_directory::write(std::string const& space) {
    change(type_, holder_key(self(), space), [this, space](object* o) {
        auto it = wanted_.find(space);
        if (it == wanted_.end()) return;
        it->second.is_being_written = false;
        if (!o) {
            unwritten_.insert(space);
            return write_again_->expires_after(directory_retry, [this] { write_soon(); });
        }
        if (!it->second.stay) return o->live() ? roster_->turns().erase(*o) : want(space, {});
        auto& entry = *static_cast<holder_entry*>(o->value());
        entry.space = space;
        entry.stay = it->second.stay;
        if (it->second.is_kept || entry.kept_for.value()) entry.kept_for = it->second.is_kept ? it->second.stay : 0;
        if (auto const number = it->second.incarnation.value_or(incarnation(space))) entry.incarnation.raise(number);
        if (space.empty()) return;
        auto const now = roster_->context().setup.clock->wall_now().count();
        if (!holders(space).empty())
            entry.since_ms = now;
        else if (is_disposable_)
            entry.began_ms = now;
    });
}

/// The caller's list of nodes may be older than the directory. So the roster's own object decides.
void space_directory::forget(node_id const& n) {
    if (!may_write_ || !being_forgotten_.insert(n).second) return;
    change(roster_->type_of(struct_of<roster_entry>(), true), hex_of(n), [this, n](object* in_roster) {
        being_forgotten_.erase(n);
        auto const of_node = entries_.find(n);
        if (!in_roster || in_roster->live() || of_node == entries_.end()) return;
        for (auto& [key, space] : of_node->second)
            change(type_, key, [this](object* o) {
                if (o && o->live()) roster_->turns().erase(*o);
            });
    });
}

/// Calls `how` later with the object, or with null if it cannot be changed then.
void space_directory::change(object_type& type, std::string const& key, std::function<void(object*)> how) {
    roster_->open(type, key,
                  [alive = std::weak_ptr(alive_), space = roster_, how = std::move(how)](auto ec, object* o) {
                      if (alive.lock()) how(ec || space->overloaded() ? nullptr : o);
                      if (!ec) space->unpin(*o);
                  });
}

} // namespace dunlin
