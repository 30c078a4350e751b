// Snapshots of lists: they copy the shown elements, and share the history. Snapshots of an unchanged list share one
// copy until its next deadline.
#include "list_elements.hpp"

namespace dunlin {

void list_body::elements::copy_for_reading(elements const& of, owner& refusing) {
    constexpr std::size_t markers_least = 4096; // bytes; fewer are quick to encode
    mark_as_copy();
    if (of.unread_) {
        std::tie(unread_, listed_, is_listed_) = std::tie(of.unread_, of.listed_, of.is_listed_);
        return;
    }
    lacks_history =
        of.lacks_history ||
        (of.is_mostly_markers() && (of.order_.insertion_count() > markers_least || of.heap_bytes() >= markers_least));
    order_.copy_for_reading(of.order_, true);
    unread_erased_ = of.unread_erased_.size() ? of.unread_erased_ : of.share_erased();
    if (of.records_.empty()) return;
    each(0, size(), [&](unit_id unit, sequence::cell const& content) {
        auto const* const r = content.is_none() ? of.find(unit) : nullptr;
        if (r && !r->is_blank()) copy_shown_record(*r, refusing);
    });
}

void list_body::elements::copy_shown_record(record const& from, owner& refusing) {
    auto& r = *(records_[key(from.element)] = std::make_unique<record>(*this, from.element));
    place(r, from.place);
    std::tie(r.moved_at, r.set_at, r.value) = std::tie(from.moved_at, from.set_at, from.value);
    from.lives.each([&](dot d) { r.lives.put(d); });
    if (!from.child || child->vacant(from.child_value())) return;
    child->freeze(from.child_value(), r.make_child(), refusing);
    r.child->place = header::frozen;
}

/// Returns false for a collection with deadlines, which has its own clock.
static bool note_deadlines(type_ops const& type, void const* value, std::int64_t now_ms, map_clock& to) {
    if (!type.may_end()) return true;
    if (type.nested() == &type)
        return std::ranges::all_of(type.nested()->members(), [&](auto const& m) {
            return note_deadlines(*m.type, static_cast<char const*>(value) + m.offset, now_ms, to);
        });
    if (auto const deadline = type.deadline_ms(value); deadline > now_ms) to.note_deadline(deadline);
    return type.kind()[0] != 'M' && type.kind()[0] != 'L';
}

bool list_body::elements::share(owner& refusing, std::int64_t now_ms) {
    if (child && child->may_end()) {
        clock_ = std::make_unique<map_clock>(refusing, now_ms);
        for (auto const& [unit, r] : records_)
            if (r->child && !note_deadlines(*child, r->child_value(), now_ms, *clock_)) return false;
    }
    leave_list(clock_ ? *clock_ : refusing);
    return true;
}

bool list_body::elements::advance_to(std::int64_t now_ms) {
    return !clock_ || clock_->advance_to(now_ms, [](std::uint32_t, std::uint64_t) { return never_ms; });
}

/// A child is kept as bytes, because several threads may make their own field from it at the same time.
list_body::elements::erased_log list_body::elements::share_erased() const {
    if (records_.empty()) return {};
    if (!copies_) {
        copies_ = std::make_unique<erased_copies>();
        for (auto const& [unit, r] : records_)
            if (r->lives.empty() && !r->is_blank()) copies_->changed.push_back(r->element);
    }
    for (auto const element : std::exchange(copies_->changed, {})) {
        auto const& r = *records_.at(key(element));
        if (!r.lives.empty()) continue;
        erased_record one{r.element, r.place, r.moved_at, r.set_at, r.value, {}};
        if (r.child && !child->vacant(r.child_value())) {
            encoder state;
            one.slots = write_copy(*child, r.child_value(), state);
            one.value = state.view();
        }
        copies_->bytes += sizeof one + 96 + one.value.size();
        copies_->all.push_back(std::make_shared<erased_record const>(std::move(one)));
    }
    copies_->shared.update(copies_->all);
    return copies_->shared;
}

list_body::elements::body const& list_body::elements::whole() const {
    auto& self = const_cast<elements&>(*this); // as in order(); only snapshots change here, and under their lock
    auto const all = std::exchange(self.unread_erased_, {}).items();
    for (auto it = all.rbegin(); it != all.rend(); ++it) {
        auto const& one = **it;
        bool is_new = false;
        auto& r = self.record_of(one.element, &is_new);
        if (!is_new) continue; // it is shown again, or has a later copy
        self.place(r, one.place);
        std::tie(r.moved_at, r.set_at) = std::tie(one.moved_at, one.set_at);
        if (kind)
            r.value = one.value;
        else if (!one.value.empty())
            read_copy(*child, r.make_child(), one.value, one.slots);
    }
    return order().whole();
}

} // namespace dunlin
