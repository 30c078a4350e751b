#include "stored_index.hpp"
#include "../../../net/system/rare_path.hpp"
#include "../core/object/hash_order.hpp"

namespace dunlin {

void stored_index::begin_anew() {
    is_following_ = false;
    is_first_ = true;
    unsent_ = {};
    left_for_steps_.reset();
    sent_sets_.clear();
    patched_ms_ = std::numeric_limits<std::int64_t>::min();
}

bool stored_index::prepare() {
    if (!std::exchange(is_following_, true))
        for (auto const* const o : type_.by_hash->all())
            if (!o->saving().is(save_state::stage::clean)) unsent_.insert(o);
    return std::ranges::none_of(unsent_, [](object const* o) { return o->in_turn; });
}

/// Changes may come faster than steps send them, so the steps end after twice as many objects as they began with.
bool stored_index::send_some(std::function<void()> const& then) {
    if (is_sending_) return true;
    auto const at_once = space_.context.setup.thresholds.index_page_objects;
    if (!left_for_steps_) left_for_steps_ = 2 * unsent_.size();
    if (!rare_path<"index: patches are sent in steps">(unsent_.size() > at_once && *left_for_steps_)) return false;
    std::vector<std::pair<std::uint64_t, object const*>> first;
    first.reserve(unsent_.size());
    for (auto const* const o : unsent_) first.emplace_back(o->hash, o);
    auto const count = std::min(first.size(), 8 * at_once);
    std::ranges::partial_sort(first, first.begin() + std::ptrdiff_t(count));
    auto step = empty_request({});
    for (std::size_t terms = 0; step.patches.size() < count && terms < 16 * at_once;) {
        auto const& o = *first[step.patches.size()].second;
        unsent_.erase(&o);
        terms += 1 + step.patches.emplace_back(patch_of(o)).terms.values.size();
    }
    *left_for_steps_ -= std::min(*left_for_steps_, step.patches.size());
    is_sending_ = true;
    space_.file->read_index(std::move(step), space_.file.answer([this, then](auto, auto const&) {
        is_sending_ = false;
        then();
    }));
    return true;
}

index_read stored_index::empty_request(question wants) {
    auto const& context = space_.context;
    index_read made{builder_.id(), std::move(wants), type_.name, context.now_ms()};
    patched_ms_ = std::max(patched_ms_, made.now_ms);
    made.replaces_patches = std::exchange(is_first_, false);
    made.doubtful_bytes_max = context.setup.memory_bytes / 2;
    return made;
}

index_patch stored_index::patch_of(object const& o) {
    bool const is_final = !o.saving().is_dirty() && o.saving().queued_writes() <= 1;
    index_patch made{o.hash, o.key, is_final ? 0 : version_, {}};
    is_final ? sent_sets_.forget(o.key) : void(made.changes = sent_sets_.follow(o));
    if (!made.changes) read_terms(shape_, o, made.terms);
    return made;
}

index_read stored_index::request(question wants) {
    auto made = empty_request(std::move(wants));
    left_for_steps_.reset();
    made.patches.reserve(unsent_.size());
    for (auto const* const o : std::exchange(unsent_, {})) made.patches.push_back(patch_of(*o));
    rare_path<"index: a request brings patches">(!made.patches.empty());
    // This is the order of the file. It also makes a simulation independent of addresses.
    std::ranges::sort(made.patches, {}, [](index_patch const& p) { return std::tie(p.hash, p.key); });
    return made;
}

void stored_index::ask(question wants, answer_handler done) {
    space_.file->read_index(request(std::move(wants)), space_.file.answer(std::move(done)));
}

std::optional<index_answer> stored_index::ask_and_wait(question wants) {
    return space_.file->read_index_now(request(std::move(wants)));
}

/// Each patch is sent at once, because its object may be evicted right after the load. If it gets lost, the store asks
/// for it again.
void stored_index::resolve(std::vector<std::string> const& keys, std::function<void(bool)> done) {
    rare_path<"index: doubtful objects are loaded">();
    loads_ = keys.size();
    auto const are_loaded = std::make_shared<bool>(true);
    for (auto const& key : keys)
        space_.objects.visit(type_, key, [this, key, done, are_loaded](object* o, bool has_failed) {
            *are_loaded = *are_loaded && !has_failed;
            space_.turns.try_seal();
            if (o) changed(*o);
            sent_sets_.forget(key);
            if (!has_failed && builder_.may_read() && is_following_ && prepare()) {
                auto patches = request({});
                if (!o) patches.patches.push_back({object_hash(type_.name, key), key, 0, {}});
                space_.file->read_index(std::move(patches), [](auto, auto const&) {});
            }
            if (--loads_ == 0) done(*are_loaded);
        });
}

} // namespace dunlin
