// Entries: turns the changed copies of a transaction into one entry for each space, or two if a key gets a new life.
#include "../../crdt/causal/stamp.hpp"
#include "../../net/explain.hpp"
#include "../../net/system/rare_path.hpp"
#include "../space/core/schema/schema.hpp"
#include "attempt.hpp"
#include "causes.hpp"
#include "kept_result.hpp"

namespace dunlin::transacting {

namespace {
/// An entry in the form of entry_delta.hpp.
class entry_draft {
public:
    entry_writers named;

    explicit entry_draft(copied_space& in) : in_(in) {
        named.begin(in.self());
        builder_.begin(in.self());
    }
    bool is_empty() const { return types_.empty(); }
    /// True if a delta names an entry that has no number yet.
    bool needs_numbers() const { return !greatest_.empty() && greatest_[0] >= provisional_numbers; }

    /// A holder would refuse a bad delta, and with it all later commits. So it is checked here.
    void add(private_copy const& of, bytes_view delta) {
        if (delta.empty()) return;
        greatest_.resize(named.slots().size(), 1);
        decoder in(delta);
        delta_validator check{in, greatest_.size(), dot::number_max, 0, &of.kinds(), nullptr, greatest_.data()};
        of.type.ops->check(check);
        if (!in.finished())
            throw_bad_call("the change of " + printable(of.type.name) + " '" + printable(of.get().key) +
                           "' cannot be encoded");
        auto& out = builder_.delta();
        auto const known = std::size_t(std::ranges::find(types_, of.type.name) - types_.begin());
        out.u(known == types_.size() ? 0 : known + 1);
        if (known == types_.size()) out.bytes(types_.emplace_back(of.type.name));
        out.bytes(of.get().key);
        out.bytes(delta);
    }

    /// It depends only on what its deltas name, and on the causes, because other entries may still get lost.
    deciding::common_entry finish() {
        std::map<std::uint32_t, std::uint64_t> others;
        for (auto const& one : std::exchange(in_.causes, {})) others[in_.table.intern(one.writer)] = one.number;
        auto const depend = [this](std::uint32_t slot, std::uint64_t number) {
            require(builder_.depend(slot, number, in_.table), "a commit has no room for a dependency");
        };
        for (std::size_t k = 1; k < greatest_.size(); ++k) {
            auto const cause = others.extract(named.slots()[k]);
            depend(named.slots()[k], std::max(greatest_[k], cause ? cause.mapped() : 0));
        }
        for (auto const& [slot, number] : others) depend(slot, number);
        encoder body;
        builder_.finish(0, body);
        return {in_.name, in_.table.id(in_.self()), 0, 0, body.take()};
    }

private:
    copied_space& in_;
    entry_builder builder_;
    std::vector<std::string> types_;
    std::vector<std::uint64_t> greatest_; // the entry that is named, for each of `named`
};
} // namespace

awaitable<void> attempt::await_causes() {
    constexpr std::size_t causes_max = 1000; // further commits depend on the others
    auto const all = places_;
    for (auto const& in : all) {
        auto const from = in.shards() || in.executor() != executor() ? spaces_.end() : spaces_.find(in.in().name());
        if (from == spaces_.end() || !from->second->has_changes || in.in().body()->context().setup.is_shard) continue;
        auto const last = shared_->feed->known_stream_at(from->first, 0);
        auto causes = new_causes(*in.in().body(), last ? last->writer : writer_id());
        if (causes.empty()) continue;
        causes.resize(std::min(causes.size(), causes_max));
        from->second->causes =
            co_await make_safe(in.in().body(), shared_->feed->safety_of(from->first), std::move(causes));
    }
}

std::string attempt::rows() const {
    constexpr std::size_t objects_max = 256;
    encoder all;
    for (auto const& [name, changed] : changes_) {
        if (changed.all().size() > objects_max) continue;
        encoder rows;
        for (auto* const one : changed.all()) {
            auto const& terms = shared_->terms_of(*one->type.ops);
            terms.add_rows(terms.has_only_keys() && one->get().live() ? one->get() : one->before(), one->get(), rows);
        }
        all.u64(name);
        all.bytes(rows.view());
    }
    return all.take();
}

void attempt::add_written_names(copy const& one, std::vector<std::uint64_t>& to) {
    auto const& type = *one->type.ops;
    auto const place = rules::name_of(one.in);
    to.push_back(one->name);
    to.push_back(one->class_name);
    for (auto const& m : type.members())
        for (bool const is_name : {false, true}) {
            if (!m.is_guarded() || (is_name && !m.rules->has_computed_name())) continue;
            auto const value_in = [&](object const& o) -> std::optional<std::string> {
                if (!o.live()) return std::nullopt;
                return is_name ? unique_name_in(type, o.value(), m) : rules::value_in(o.value(), m);
            };
            auto const old = value_in(one->before()), now = value_in(one->get());
            for (auto const& value : {old, now})
                if (value && (old != now || type.may_end()))
                    std::ranges::copy(names_of_value(place, type, m, *value), std::back_inserter(to));
        }
}

/// A holder may lack the entry in which some node has described a type. So the common writer does that too.
pinned attempt::schema_for(std::shared_ptr<copied_space> const& in, std::vector<private_copy*> const& all) {
    std::vector<std::string> lines;
    for (auto const* const one : all) {
        decltype(described_)::value_type const type{in.get(), one->type.ops};
        if (shared_->spaces[in->name].committed.contains({in->common.value_or(writer_id()), type.second}) ||
            std::ranges::count(described_, type))
            continue;
        described_.push_back(type);
        if (one->type.is_transactional)
            for (auto const* const mark : {transactional_line, ordered_line})
                one->kinds().add(one->type.name, mark, "F");
        add_known_lines(one->kinds(), one->type.name, lines);
    }
    if (lines.empty()) return {};
    auto made = private_copy::make(in, struct_of<schema_object>(), space_schema::key, {}, now_ms_);
    for (ref<schema_object> const schema{pinned(made)}; auto const& line : lines) schema->lines.insert(line);
    return made;
}

void attempt::note_committed_types() {
    for (auto const& [in, type] : described_)
        if (auto const common = in->common.value_or(writer_id());
            common != writer_id()) // a space that is made again begins without one too
            shared_->spaces[in->name].committed.emplace(common, type);
}

std::vector<attempt::copy const*> attempt::write_to(deciding::commit& to, flight& sent) {
    std::map<std::string, std::vector<private_copy*>> changes;
    std::map<std::string, copy const*> examples;
    for (auto const& [name, one] : copies_) {
        if (!one->is_changed()) continue;
        changes[one->from().name].push_back(one.operator->());
        if (one->type.is_transactional || !one.in.shards()) examples.emplace(one->from().name, &one);
        if (!one->type.is_transactional) continue;
        add_written_names(one, to.writes);
        sent.objects[name].common = one->from().common.value();
    }
    if (leaves_children_) to.writes.push_back(late_children_name);
    to.rows = rows();
    std::ranges::sort(to.writes);
    to.writes.erase(std::unique(to.writes.begin(), to.writes.end()), to.writes.end());

    auto const number = shared_->next_number(), stamp = hybrid_clock::of(std::chrono::milliseconds(now_ms_));
    for (auto const& [name, all] : changes) {
        auto const& in = spaces_.at(name);
        entry_draft first(*in), second(*in);
        if (auto const schema = schema_for(in, all); !schema.is_empty())
            first.add(private_copy::of(schema), private_copy::of(schema).flush(first.named, number, stamp));
        for (auto* const one : all) {
            first.add(*one, one->ending());
            auto& next = one->ending().empty() ? first : second;
            next.add(*one, one->flush(next.named, number, stamp));
        }
        if (rare_path<"commit: it needs the number of an undecided one">(first.needs_numbers()))
            lose({loss::cause::unknown_number});
        for (auto* const draft : {&first, &second})
            if (!draft->is_empty()) to.entries.push_back(draft->finish());
    }
    if (to.entries.empty()) sent.objects.clear();
    // Nearly each change of a text or a list names the entry before.
    for (auto& [name, version] : sent.objects)
        if (auto const& one = copies_.at(name);
            !one->type.ops->holds_sequence(one->get().value()) && one->type.ops != &struct_of<kept_result>())
            version.copy = one.object;
    std::vector<copy const*> written;
    written.reserve(examples.size());
    for (auto const& [name, one] : examples) written.push_back(one);
    return written;
}

} // namespace dunlin::transacting
