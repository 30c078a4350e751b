#include "tree_shape.hpp"
#include "type/kind_registry.hpp"
#include "json/value_from_json.hpp"
#include <boost/json/value.hpp>
#include <charconv>
#include <set>
#include <unordered_set>

namespace dunlin {

namespace {
constexpr std::int64_t rank_gap = 1024; // so that most moves need to raise nothing
constexpr char moved = 'm', raised = 'r', erased = 'e';

[[noreturn]] void refuse_in_tree(std::string const& why) {
    throw boost::system::system_error(crdt_errc::invalid_value, why);
}
std::string item_name(std::string_view key) { return short_json(boost::json::string_view(key)); }

std::array<map_body*, 3> maps_in(tree_links* parts) {
    if (!parts) return {};
    return {&parts->edges, &parts->order, reinterpret_cast<map_body*>(parts + 1)};
}

/// Returns the text before the next space, and removes both.
std::string_view cut_word(std::string_view& text) {
    auto const word = text.substr(0, text.find(' '));
    text.remove_prefix(std::min(text.size(), word.size() + 1));
    return word;
}

std::string range_of(std::string_view parent) {
    return std::to_string(parent.size()) + ":" + std::string(parent) + " ";
}

// A position is a sequence of numbers, each with ten hexadecimal digits. The last child has the least position, because
// a map can only be read forwards, and most items are appended.
constexpr std::size_t position_digits = 10;
constexpr std::uint64_t position_end = std::uint64_t(1) << 4 * position_digits, position_step = 1 << 20;

std::optional<std::uint64_t> cut_number(std::string_view& position) {
    if (position.size() < position_digits) return std::nullopt;
    std::uint64_t n = 0;
    std::from_chars(position.data(), position.data() + position_digits, n, 16);
    position.remove_prefix(position_digits);
    return n;
}

void put_number(std::string& position, std::uint64_t n) {
    for (auto k = position_digits; k--;) position += "0123456789abcdef"[n >> 4 * k & 15];
}

/// An empty bound is none. Small steps away from a bound keep positions short, if many items are put in a row.
std::string position_between(std::string_view low, std::string_view high) {
    for (std::string made;;) {
        auto const from = cut_number(low), to = cut_number(high);
        auto const least = from.value_or(0), most = to.value_or(position_end);
        if (most > least + 1) {
            auto const step = std::clamp<std::uint64_t>((most - least) / 8, 1, position_step);
            put_number(made, to ? most - step : from ? least + step : position_end / 2);
            return made;
        }
        put_number(made, least);
        if (least != most) high = {};
    }
}

/// The items from which any edges lead to `top`, also the hidden ones.
std::set<std::string> linked_below(map<std::string, flag> const& order, std::string_view top) {
    std::set<std::string> found;
    for (std::vector<std::string> waiting{std::string(top)}; !waiting.empty();) {
        auto const range = range_of(waiting.back());
        waiting.pop_back();
        for (auto const [line, is_set] : order.from(range)) {
            if (!line.starts_with(range)) break;
            auto key = line.substr(range.size());
            for (int words = 3; words--;) cut_word(key);
            if (found.emplace(key).second) waiting.emplace_back(key);
        }
    }
    return found;
}
} // namespace

struct tree_shape::edge {
    std::string position;
    std::int64_t rank = 0;
    char mark = erased;
    std::string parent;

    std::string head() const { return position + " " + std::to_string(rank) + " " + mark + " "; }
    std::string text() const { return head() + parent; }
    std::string in_order(std::string_view key) const { return range_of(parent) + head() + std::string(key); }

    /// Nothing for a text that no writer makes, as a wrong import may bring.
    static std::optional<edge> read(std::string_view text) {
        constexpr std::int64_t rank_max = std::int64_t(1) << 62;
        auto rest = text;
        edge e{std::string(cut_word(rest)), 0, 0, {}};
        auto const rank = cut_word(rest), mark = cut_word(rest);
        std::from_chars(rank.data(), rank.data() + rank.size(), e.rank);
        e.mark = mark.empty() ? '\0' : mark[0];
        e.parent = rest;
        bool const has_mark = e.mark == moved || e.mark == raised || e.mark == erased;
        return has_mark && e.rank < rank_max && e.rank > -rank_max && e.text() == text ? std::optional(e)
                                                                                       : std::nullopt;
    }

    auto as_fallback() const { return std::tie(rank, mark, position, parent); }
    auto as_winner() const { return std::tuple_cat(std::tuple(mark == moved, mark == erased), as_fallback()); }
};

/// The way from an item to the top.
struct tree_shape::way {
    struct step {
        std::string key;
        edge taken;
        std::int64_t rank; // of its fallback
    };
    std::vector<step> steps;
    std::map<std::string, edge> fallen_back; // the items that have opened a ring on this way
    bool is_shown = true;
};

std::string tree_shape::struct_name(type_ops const& value) {
    auto name = name_prefix + value.kind();
    std::ranges::replace_if(
        name, [](char c) { return c == '{' || c == '}' || c == '<' || c == '>'; }, ':');
    return name;
}

tree_shape::tree_shape(std::array<map_body*, 3> const& maps)
    : edges_(static_cast<decltype(edges_)>(maps[0])), order_(static_cast<decltype(order_)>(maps[1])), values_(maps[2]) {
    static auto* const none = new tree_links;
    if (!edges_) edges_ = &none->edges;
    if (!order_) order_ = &none->order;
}

tree_shape::tree_shape(void const* parts) : tree_shape(maps_in(static_cast<tree_links*>(const_cast<void*>(parts)))) {}

// ---- reading

std::vector<tree_shape::edge> tree_shape::edges_of(std::string_view key) const {
    std::vector<edge> all;
    if (auto const* const texts = edges_->find(key))
        for (auto const text : *texts)
            if (auto e = edge::read(text)) all.push_back(std::move(*e));
    return all;
}

/// Whether moves lead from this item to the top, or into a ring.
bool tree_shape::is_alive(std::string const& key, std::map<std::string, bool>& known) const {
    if (key.empty()) return true;
    auto const [at, is_new] = known.emplace(key, true);
    if (!is_new) return at->second;
    auto const all = edges_of(key);
    auto const mark = all.empty() ? erased : std::ranges::max(all, {}, &edge::as_winner).mark;
    auto const leads_up = [&](edge const& e) { return e.mark == mark && is_alive(e.parent, known); };
    return at->second = mark != erased && std::ranges::any_of(all, leads_up);
}

tree_shape::edge tree_shape::winner(std::vector<edge> all) const {
    std::ranges::sort(all, std::greater(), &edge::as_winner);
    if (all.size() == 1 || all[1].mark != moved) return all[0];
    std::map<std::string, bool> known;
    for (auto const& e : all)
        if (e.mark == moved && is_alive(e.parent, known)) return e;
    return all[0];
}

tree_shape::way tree_shape::way_up(std::string_view key) const {
    way up;
    std::map<std::string, std::size_t> passed;
    for (std::string at(key); !at.empty();) {
        if (auto const [first, is_new] = passed.emplace(at, up.steps.size()); !is_new) {
            auto const ring = std::span(up.steps).subspan(first->second);
            at = std::ranges::max(ring, {}, [](auto const& s) { return std::tie(s.rank, s.key); }).key;
            up.is_shown = up.fallen_back.emplace(at, std::ranges::max(edges_of(at), {}, &edge::as_fallback)).second;
            if (!up.is_shown) break; // the ranks are wrong, so somebody has written the maps directly
            for (auto const stays = passed.at(at); up.steps.size() > stays; up.steps.pop_back())
                passed.erase(up.steps.back().key);
            continue;
        }
        auto const all = edges_of(at);
        if (all.empty()) {
            up.is_shown = false;
            break;
        }
        auto const fallen = up.fallen_back.find(at);
        auto taken = fallen == up.fallen_back.end() ? winner(all) : fallen->second;
        up.is_shown = taken.mark != erased;
        auto next = up.is_shown ? taken.parent : "";
        up.steps.push_back(
            {std::exchange(at, std::move(next)), std::move(taken), std::ranges::max(all, {}, &edge::rank).rank});
    }
    return up;
}

bool tree_shape::contains(std::string_view key) const { return !key.empty() && way_up(key).is_shown; }

tree_shape::way tree_shape::way_of_item(std::string_view key) const {
    auto up = way_up(key);
    if (key.empty() || !up.is_shown) refuse_in_tree("the tree has no item " + item_name(key));
    return up;
}

void tree_shape::require(std::string_view key) const { way_of_item(key); }

std::string tree_shape::parent(std::string_view key) const { return way_of_item(key).steps[0].taken.parent; }

std::vector<std::string> tree_shape::below(std::string_view parent, std::size_t at_most) const {
    std::vector<std::string> found;
    auto const range = range_of(parent);
    for (auto const [line, is_set] : order_->from(range)) {
        if (!line.starts_with(range) || found.size() == at_most) break;
        auto key = line.substr(range.size());
        for (int words = 3; words--;) cut_word(key);
        auto const* const texts = edges_->find(key);
        if (!texts) continue;
        auto const up = texts->size() == 1 ? way() : way_up(key);
        auto const taken = up.steps.empty() ? edge::read(*texts->begin()) : up.steps[0].taken;
        if (taken && taken->mark != erased && !key.empty() && taken->in_order(key) == line) found.emplace_back(key);
    }
    std::ranges::reverse(found);
    return found;
}

std::vector<std::string> tree_shape::children(std::string_view parent) const {
    if (!parent.empty()) require(parent);
    return below(parent);
}

std::vector<tree_item> tree_shape::items(std::string_view top) const {
    if (!top.empty()) require(top);
    std::vector<tree_item> all, waiting;
    for (auto parent = top;; parent = all.back().key) {
        auto next = below(parent);
        for (; !next.empty(); next.pop_back()) waiting.push_back({std::move(next.back()), std::string(parent)});
        if (waiting.empty()) return all;
        all.push_back(std::move(waiting.back()));
        waiting.pop_back();
    }
}

// ---- writing

void tree_shape::write(std::string_view key, edge const& e) {
    (*edges_)[key]->insert(e.text());
    if (e.mark != erased) (*order_)[e.in_order(key)] = true;
}

void tree_shape::drop(std::string_view key, char only_mark) {
    for (auto const& e : edges_of(key)) {
        if (only_mark && e.mark != only_mark) continue;
        order_->erase(e.in_order(key));
        if (only_mark) (*edges_)[key]->erase(e.text());
    }
    if (!only_mark) edges_->erase(key);
}

/// Makes the items stay where they have fallen back to. Else they would jump when the change ends their ring.
void tree_shape::keep_fallbacks(way const& up) {
    for (auto [key, fallback] : up.fallen_back) {
        drop(key);
        if (fallback.mark == raised) fallback.mark = moved;
        write(key, fallback);
    }
}

/// The losing moves keep their ranks and parents, because one of them may be the fallback.
void tree_shape::settle(std::string_view key) {
    auto all = edges_of(key);
    if (std::ranges::count(all, moved, &edge::mark) < 2) return;
    auto const kept = winner(all).text();
    for (auto& e : all) {
        if (e.mark != moved || e.text() == kept) continue;
        order_->erase(e.in_order(key));
        (*edges_)[key]->erase(e.text());
        e.mark = raised;
        write(key, e);
    }
}

void tree_shape::hide(std::string_view key) {
    auto const rank = std::ranges::max(edges_of(key), {}, &edge::rank).rank + 1;
    drop(key);
    write(key, {"0", rank, erased, {}});
}

tree_shape::way tree_shape::checked_target(std::string_view key, std::string_view parent,
                                           std::string_view before) const {
    auto target = parent.empty() ? way() : way_of_item(parent);
    if (std::ranges::count(target.steps, key, &way::step::key))
        refuse_in_tree("the item " + item_name(key) + " cannot be moved below itself, to " + item_name(parent));
    if (target.steps.size() >= depth_max) throw_out_of_bound("tree: an item can be put at most 1,000 levels deep");
    if (!before.empty() && this->parent(before) != parent)
        refuse_in_tree("the item " + item_name(before) + " is not " +
                       (parent.empty() ? "at the top" : "a child of " + item_name(parent)) +
                       "; name its parent too, to put an item before it");
    return target;
}

/// It ends with a hash of the key, so that there is room between items that nodes have put at the same place.
std::string tree_shape::position_for(std::string_view key, std::string_view parent, std::string_view before) const {
    auto const range = range_of(parent);
    auto const low = before.empty() ? "" : way_up(before).steps[0].taken.position;
    std::string high;
    for (auto const [line, is_set] : order_->from(range + low + "!")) {
        if (!line.starts_with(range)) break;
        auto rest = line.substr(range.size());
        high = cut_word(rest);
        for (int words = 2; words--;) cut_word(rest);
        if (rest != key) break;
        high.clear();
    }
    auto position = position_between(low, high);
    put_number(position, position_end / 2 + field_id(key, ""));
    return position;
}

void tree_shape::place(std::string_view key, way const& target, std::string_view before) {
    std::string const parent = target.steps.empty() ? "" : target.steps[0].key;
    auto const old = edges_of(key);
    auto rank = !old.empty()     ? std::ranges::max(old, {}, &edge::rank).rank + 1
                : parent.empty() ? 0
                                 : target.steps[0].rank - rank_gap;
    edge const made{position_for(key, parent, before), rank, moved, parent};
    keep_fallbacks(target);
    drop(key);
    write(key, made);
    for (auto const& above : target.steps) {
        if (above.rank > rank) break;
        rank += rank_gap;
        drop(above.key, raised);
        write(above.key, {above.taken.position, rank, raised, above.taken.parent});
    }
}

void tree_shape::add(std::string_view key, std::string_view parent, std::string_view before,
                     std::function<void()> const& fill) {
    if (key.empty() || key.size() > key_bytes_max)
        refuse_in_tree("the key of an item has 1 to 1,024 bytes, and " + item_name(key) + " has " +
                       std::to_string(key.size()));
    auto const was = way_up(key);
    if (was.is_shown) refuse_in_tree("the tree already has the item " + item_name(key) + "; use move()");
    auto const target = checked_target(key, parent, before);
    if (values_) values_->erase_key(key);
    fill();
    auto concerned = linked_below(*order_, key);
    for (auto const& [opener, fallback] : was.fallen_back) concerned.merge(linked_below(*order_, opener));
    for (auto const& one : concerned) settle(one);
    keep_fallbacks(was);
    for (auto const& child : below(key)) hide(child); // of an erased item with this key
    place(key, target, before);
}

void tree_shape::move(std::string_view key, std::string_view parent, std::string_view before) {
    auto const was = way_of_item(key);
    auto const target = checked_target(key, parent, before);
    if (before == key) return;
    keep_fallbacks(was);
    place(key, target, before);
}

bool tree_shape::erase(std::string_view key) {
    auto const was = way_up(key);
    if (key.empty() || !was.is_shown) return false;
    keep_fallbacks(was);
    if (edges_->is_attached() && edges_->head().up->is_transactional(edges_->head())) { // no node can move one out
        for (auto const& one : items(key)) free(one.key);
        free(key);
    } else {
        for (auto const& one : linked_below(*order_, key)) settle(one);
        hide(key);
    }
    return true;
}

void tree_shape::hide_erased(boost::json::object& maps) const {
    boost::json::object kept(maps.storage());
    for (auto const& one : maps) kept[one.key()].emplace_object();
    auto const keep = [&](char const* name, std::string_view key) {
        auto* const all = maps.if_contains(name);
        auto const shown = value_to_key('s', key);
        if (auto* const one = all && all->is_object() ? all->get_object().if_contains(shown) : nullptr)
            kept[name].get_object().emplace(shown, std::move(*one));
    };
    for (auto const& item : items("")) {
        keep("edges", item.key);
        keep("values", item.key);
        for (auto const& e : edges_of(item.key)) keep("order", e.in_order(item.key));
    }
    maps = std::move(kept);
}

std::vector<std::string> tree_shape::erased_keys() const {
    std::unordered_set<std::string> seen;
    for (auto& one : items("")) seen.insert(std::move(one.key));
    std::vector<std::string> found;
    for (map_body const* const all : std::initializer_list<map_body const*>{edges_, values_})
        for (std::uint32_t at = 0; all && at < all->row_count(); ++at)
            if (all->held(at) && seen.emplace(all->key(at)).second) found.emplace_back(all->key(at));
    return found;
}

void tree_shape::free(std::string_view key) {
    if (values_) values_->erase_key(key);
    drop(key);
}

} // namespace dunlin
