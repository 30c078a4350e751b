#include "space_directory.hpp"
#include "../../space/core/members/member_names.hpp"
#include "../../space/own_objects.hpp"

namespace dunlin {

namespace {
constexpr std::chrono::seconds directory_retry{1};
constexpr std::size_t node_digits = 2 * sizeof(node_id);

/// A key has at most 512 bytes, and so has the name of a space. So the key has a hash of the name.
std::string holder_key(node_id const& n, std::string const& space) {
    if (space.empty()) return hex_of(n);
    hasher<16> name;
    name.update(space);
    return hex_of(n) + to_hex(view_of(name.finish()));
}

/// Unpins an entry. An erased one leaves memory and the file at once, because its key will hardly be used again.
void let_go(space_body& roster, object& o) {
    auto& type = *o.type;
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

void space_directory::mark_changed(std::string const& space) {
    changed_.insert(space);
    write_soon();
}

void space_directory::read_everything() {
    read_all<holder_entry>(roster_, row_of, while_running([this](boost::system::error_code ec, auto const& rows) {
                               if (ec)
                                   return read_again_->expires_after(directory_retry, [this] { read_everything(); });
                               for (auto& [space, nodes] : std::exchange(holders_, {})) changed_.insert(space);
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
    node_id n;
    if (!read_hex(std::string_view(key).substr(0, node_digits), n)) return;
    erase(n, key);
    auto& space = content.space;
    if (!content.stay || key != holder_key(n, space)) return;
    entries_[n][key] = space;
    holders_[space][n] = content.stay;
    if (!content.is_filled) unfilled_.emplace(n, space);
    if (content.has_begun) beginners_.emplace(n, space);
    changed_.insert(space);
    if (n == self() && is_pending(space)) unwritten_.insert(space);
}

void space_directory::erase(node_id const& n, std::string const& key) {
    auto of_node = entries_.find(n);
    if (of_node == entries_.end()) return;
    auto const entry = of_node->second.extract(key);
    if (of_node->second.empty()) entries_.erase(of_node);
    if (!entry) return;
    auto& space = entry.mapped();
    holders_[space].erase(n);
    unfilled_.erase({n, space});
    beginners_.erase({n, space});
    if (holders_[space].empty()) holders_.erase(space);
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

void space_directory::hold(std::string const& space, bool is_new_stay) {
    want(space, {roster_->context().setup.chance->next() | 1, !is_new_stay});
}

void space_directory::release(std::string const& space) { want(space, {}); }

void space_directory::mark_filled(std::string const& space, std::uint64_t stay) {
    change(type_, holder_key(self(), space), [this, space, stay](object* o) {
        if (!o || !may_write_) {
            changed_.insert(space);
            return write_again_->expires_after(directory_retry, [this] { write_soon(); });
        }
        if (!o->live()) return;
        auto const now = row_of(*static_cast<holder_entry const*>(std::as_const(*o).value()));
        if (now.stay == stay && !now.is_filled) static_cast<holder_entry*>(o->value())->since_ms = 0;
    });
}

void space_directory::want(std::string const& space, wish what) {
    auto [it, is_new] = wanted_.try_emplace(space, what);
    // The entry that is there now may be one that an earlier wish is about to replace.
    if (!is_new) it->second = {what.stay, false, false};
    unwritten_.insert(space);
    write_soon();
}

void space_directory::allow_writes() {
    if (!std::exchange(may_write_, true)) write_soon();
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
    auto& all = holders(space);
    auto const own = all.find(self());
    return own == all.end() ? !what.stay : what.is_any_stay_enough || own->second == what.stay;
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
        if (space.empty()) return;
        if (!holders(space).empty())
            entry.since_ms = roster_->context().setup.clock->wall_now().count();
        else if (is_disposable_)
            entry.began = true;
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
