// What a node and its cluster agree on about a sharded space: its kind, count, copies and fields (shard_keeper.hpp).
#include "../../net/explain.hpp"
#include "../space/core/schema/schema.hpp"
#include "shard_keeper.hpp"

namespace dunlin::sharding {

namespace {
std::vector<std::string_view> lines_in(std::string_view fields) {
    std::vector<std::string_view> all;
    for (std::size_t end = 0; (end = fields.find('\n')) != fields.npos; fields.remove_prefix(end + 1))
        all.push_back(fields.substr(0, end));
    return all;
}

/// The type and the name of a schema line.
std::string_view without_kind(std::string_view line) { return line.substr(0, line.rfind('\0')); }
} // namespace

shard_keeper::error_code shard_keeper::disagreement() const {
    auto const& records = node_.members.catalog().of(name_);
    auto const count = records.definition().count;
    auto const* const links = node_.members.links();
    auto const named = "'" + printable(name_) + "' ";
    if (records.common.is_dropped) {
        auto const* const advice =
            has_looked_
                ? "remove it from the program, or restart the node to recreate it"
                : "it is recreated when all nodes have deleted it, so start or remove the nodes that are unreachable";
        return reworded(node_errc::closed, "the sharded space " + named + "was dropped; " + advice);
    }
    if (!count && (node_.spaces.holds(name_) || (links && links->lines.has_other_holders(name_))))
        return reworded(node_errc::bad_name,
                        named + "is an ordinary space, and this program declares it as a sharded one; use space(), or "
                                "choose another name and see `dunlin copy --help`");
    if (count && count != options_.shards())
        return reworded(node_errc::bad_option, "the sharded space " + named + "has " + std::to_string(count) +
                                                   " shards, and this program declares it with " +
                                                   std::to_string(options_.shards()) +
                                                   "; the number cannot change, so give it " + std::to_string(count));
    return {};
}

/// A keeper that has not taken part yet goes on as soon as the reason is gone.
bool shard_keeper::agrees() {
    owned_error const why = disagreement();
    if (why && why.message() != refusal_.message())
        node_.context.alarm({alarm_kind::setting, why.message(), severity::error});
    refusal_ = why;
    if (why && has_looked_) end(why);
    if (why)
        for (auto& s : shards_) answer_visitors(s);
    // The shard cleaner must first see a record of an earlier run that had another count.
    auto const own = node_.members.catalog().of(name_).of(self()).count;
    return !why && (!own || own == options_.shards() || !node_.members.links());
}

void shard_keeper::notice_drop() {
    if (has_looked_ && !has_ended_ && node_.members.catalog().of(name_).common.is_dropped) agrees();
}

void shard_keeper::follow_records() {
    auto const& catalog = node_.members.catalog();
    if (std::exchange(records_version_, catalog.version()) != catalog.version()) records_ = catalog.of(name_);
    auto found = records_.definition();
    if (!found.count) {
        records_.common.shards.clear();
        // Without links, a node has no record that would protect its count until it notes its first write.
        auto const since =
            node_.members.links() ? std::max<std::int64_t>(node_.context.seams.clock.wall_now().count(), 1) : 0;
        found = {options_.shards(), definition_.count ? definition_.since_ms : since, !since};
    }
    found.is_written = found.is_written || definition_.is_written;
    definition_ = found;
    if (auto const& own = records_.of(self()); !drains_) drains_ = own.is_draining && !own.is_leaving;

    auto const voted = node_.members.links() ? records_.copies(facts_.members) : 0;
    auto const copies = std::exchange(copies_, voted ? voted : options_.copies());
    if (copies != copies_) candidates_ = staying_ = {}; // so all shards are placed again
    auto const fields = other_fields_;
    learn_fields();
    for (auto& s : shards_) {
        if (definition_.is_written) s.write_watch = nullptr;
        if (s.body && (copies != copies_ || fields != other_fields_)) prepare(s);
    }
}

/// During a rollout, a holder gets writes of fields that only the caller declares. A node that is away does not make
/// a type transactional, because that stops all direct changes, and the node may never return.
void shard_keeper::learn_fields() {
    std::map<std::string_view, bool> texts; // true if a node that answers has it
    std::set<std::string_view> names;
    for (auto const& [n, r] : records_.of_nodes)
        if (n != self() && r.fields != own_fields_) texts[r.fields] |= is_reached(n);
    other_fields_.clear();
    if (texts.empty()) return;
    for (auto const line : lines_in(own_fields_)) names.insert(without_kind(line));
    for (auto const& [text, is_running] : texts)
        for (auto const line : lines_in(text)) {
            if (schema_line l; !is_running && read_line(line, l) && l.name == transactional_line) continue;
            if (names.insert(without_kind(line)).second) other_fields_.emplace_back(line);
        }
}

void shard_keeper::declare(struct_ops const& type) {
    constexpr std::size_t bytes_max = 256 << 10; // a record must fit into an entry
    if (std::ranges::count(accepted_, &type)) return;
    check_type_of_shard(type);
    if (node_.spaces.at("main")->admit(type, name_)) accepted_.push_back(&type);
    if (std::ranges::count(types_, &type)) return;
    types_.push_back(&type);
    node_.spaces.at("main")->note_sharded(type.name(), name_);
    if (type.is_transactional()) own_fields_ += type.name() + '\0' + transactional_line + '\0' + "F\n";
    for (auto const& line : schema_lines(type))
        if (own_fields_.size() + line.size() < bytes_max && is_utf8(line)) own_fields_ += line + '\n';
    for (auto& s : shards_)
        if (s.body) prepare(s);
    wake_();
}

/// The common record keeps the definition when no node has a record.
void shard_keeper::publish_definition() {
    auto& catalog = node_.members.catalog();
    auto const& common = catalog.of(name_).common;
    bool const is_new = !catalog.count_of(name_);
    bool const notes_write = definition_.is_written && !common.is_written && common.since_ms;
    if (is_new || notes_write || common.count != definition_.count)
        catalog.change(name_, {}, [d = definition_, is_new](shards_entry& e) {
            auto const count = e.count.value();
            if (count && !e.since_ms.value() && misplaces_keys(count, d.count)) e.misplaced = true;
            if (is_new && e.since_ms.value() != d.since_ms) e.shards.clear();
            if (is_new || count != d.count) {
                e.count = d.count;
                e.since_ms = d.since_ms;
            }
            if (d.is_written) e.written = true;
        });
    std::vector<std::uint32_t> founded;
    for (auto const& s : shards_)
        if (s.at == stage::whole && !is_founded(s) && node_.members.links()) founded.push_back(s.number);
    if (!founded.empty())
        catalog.change(name_, {}, [founded](shards_entry& e) {
            for (auto const k : founded) e.shards.insert(k);
        });
}

/// Writes what differs from the record. After a start, a shard keeps its line until it was probed.
void shard_keeper::publish() {
    auto const& before = records_.of(self());
    shard_record own{
        options_.shards(), node_.context.settings.zone(), gives_away(),           {},         gives_away() && !*drains_,
        options_.copies(), definition_.since_ms,          definition_.is_written, own_fields_};
    own.stands_in = stands_in_;
    for (auto const& s : shards_)
        if (s.at == stage::whole || (s.at == stage::taking && !s.was_probed && before.shards.contains(s.number)))
            own.shards.insert(s.number);
    if (own == before) return;
    node_.members.catalog().change(name_, self(), [own](shards_entry& e) {
        auto const set = [](auto& field, auto const& value) {
            if (field.value() != value) field = value;
        };
        set(e.count, own.count);
        set(e.zone, own.zone);
        set(e.draining, own.is_draining);
        set(e.leaving, own.is_leaving);
        set(e.copies, own.copies);
        set(e.since_ms, own.since_ms);
        set(e.written, own.is_written);
        set(e.fields, own.fields);
        set(e.stands_in, own.stands_in);
        for (auto const k : std::vector<std::uint32_t>(e.shards.begin(), e.shards.end()))
            if (!own.shards.contains(k)) e.shards.erase(k);
        for (auto const k : own.shards)
            if (!e.shards.contains(k)) e.shards.insert(k);
    });
}

} // namespace dunlin::sharding
