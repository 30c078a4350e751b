#include "move_witnesses.hpp"
#include "../../../net/system/rare_path.hpp"
#include "../core/members/member_names.hpp"

namespace dunlin {

namespace {
std::string text_of_list(node_list const& list) {
    std::string text;
    for (auto const& node : list) text += hex_of(node);
    return text;
}

/// Skips what is no id, and what is beyond the longest list that a greeting stores.
node_list read_list(std::string_view text) {
    constexpr std::size_t digits = 2 * sizeof(node_id);
    node_list list;
    for (; text.size() >= digits && list.size() < witness_rule::members_max; text.remove_prefix(digits))
        if (node_id node; read_hex(text.substr(0, digits), node)) list.push_back(node);
    return list;
}
} // namespace

move_witnesses::move_witnesses(space_parts const& parts)
    : context_(parts.context), types_(parts.types.registry), type_(parts.types.registry.of(struct_of<witness_lists>())),
      known_(parts.log.known()), contact_(parts.gossip.contact()), objects_(parts.objects), turns_(parts.turns),
      removed_(parts.runs.removed()), has_file_(parts.file.exists()) {}

// ---- the rule

bool move_witnesses::are_known() const {
    return contact_.is_synced() && (!contact_.has_members() || (object_ && !objects_.is_unknown(*object_)));
}

decltype(own_past::seen) move_witnesses::seen() const {
    decltype(own_past::seen) all;
    context_.table.each_run(context_.setup.node, [&](std::uint32_t slot) {
        if (slot != context_.self && known_.applied()[slot]) all.emplace_back(slot, known_.applied()[slot]);
    });
    return all;
}

own_past move_witnesses::past() const {
    own_past now{seen(), {}};
    if (object_)
        for (auto const& text : lists()) now.lists.push_back(read_list(text));
    return now;
}

bool move_witnesses::are_enough(node_list const& witnesses, own_past const& then) const {
    auto const members = contact_.witnesses();
    // A list may name a member that this node has not heard of yet. It must wait for that one. But nothing records that
    // a holder has dropped a space, so there all strangers count as gone.
    auto has_left = [&](node_id const& node) {
        return !std::ranges::binary_search(*members, node) && (context_.setup.has_own_members || removed_.has(node));
    };
    return members && (members->empty() || rule_.are_enough(witnesses, then, *members, has_left));
}

bool move_witnesses::have_stored(std::uint64_t number, own_past const& then) const {
    return are_enough(contact_.witnesses_of(number, then.seen), then);
}

bool move_witnesses::are_linked() const {
    auto linked = contact_.witnesses().value_or(node_list());
    std::erase_if(linked, [&](auto const& node) { return !contact_.is_linked(node); });
    return are_enough(linked, past());
}

// ---- greetings

void move_witnesses::started() {
    if (context_.setup.trusts_clean_stop) rule_.trust(seen());
    look_soon();
}

void move_witnesses::tick() {
    has_failed_ = false;
    look_soon();
}

/// The work is posted, because most events do not allow changes.
void move_witnesses::look_soon() {
    if (!has_file_ || types_.with_rights().empty() || is_over_ || std::exchange(is_posted_, true)) return;
    context_.post([this] {
        is_posted_ = false;
        try {
            if (!is_over_) look();
        } catch (boost::system::system_error const&) { // the space is overloaded, so the next tick tries again
            has_failed_ = true;
        }
    });
}

void move_witnesses::look() {
    if (has_failed_ || !contact_.is_synced() || !contact_.has_members() || !turns_.may_housekeep()) return;
    if (!object_) return load();
    auto members = contact_.witnesses();
    if (!members || !are_known()) return;
    if (*members != members_) {
        members_ = std::move(*members);
        greetings_ = 0;
        pending_.reset();
    }
    if (pending_ && rare_path<"rights: a greeting meets another run">(is_stale(pending_->then))) pending_.reset();
    if (pending_) {
        if (have_stored(pending_->number, pending_->then)) confirm();
    } else if (greetings_ < greetings_max && rule_.needs_greeting(past(), members_)) {
        greet();
    }
}

void move_witnesses::load() {
    if (std::exchange(is_loading_, true)) return;
    objects_.visit(type_, hex_of(context_.setup.node), [this](object* o, bool) {
        is_loading_ = false;
        has_failed_ = !o;
        if (!o || is_over_) return;
        objects_.pin(*(object_ = o));
        context_.post([this] { context_.observer().copies_changed(); }); // moves may begin now
    });
}

void move_witnesses::greet() {
    auto then = past();
    turns_.seal();
    lists().insert(text_of_list(witness_rule::list_for(members_)));
    auto const number = turns_.seal();
    require(number, "a greeting said nothing");
    turns_.hurry_copies(dot(context_.self, number));
    ++greetings_;
    pending_.emplace(greeting{number, std::move(then)});
}

void move_witnesses::confirm() {
    auto const list = witness_rule::list_for(members_);
    std::vector<std::string> older;
    for (auto const& text : lists())
        if (list.empty() || text != text_of_list(list)) older.emplace_back(text);
    for (auto const& text : older) lists().erase(text);
    turns_.seal();
    rule_.confirm(pending_->then, list);
    pending_.reset();
    context_.observer().copies_changed(); // a pending move may have enough witnesses now
}

void move_witnesses::stopped() {
    is_over_ = true;
    if (object_) objects_.unpin(*std::exchange(object_, nullptr));
}

} // namespace dunlin
