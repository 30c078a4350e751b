#include "object_codec.hpp"
#include "pending_deltas.hpp"

namespace dunlin {

std::string view_of_writer(writer_id const& w) {
    encoder out;
    write_writer(out, w);
    return out.take();
}

std::uint32_t object_codec::number_of(object_type& type) const {
    if (!type.number) type.number = file_->intern(name_kind::type, type.name);
    return type.number;
}

/// The type and the key in a damaged row may be wrong too. They are trusted only if they match the hash of the row.
object_type* object_codec::type_of(list_item const& row) const {
    if (row.object.is != row_presence::damaged) return &type_of(row.type);
    auto name = row.type ? type_name(row.type) : std::string();
    bool is_right = !name.empty() && !row.key.empty() && object_hash(name, row.key) == row.hash;
    return is_right ? &type_named(name) : nullptr;
}

object_name object_codec::name_of(object_type& type, std::string_view key) const {
    return {space_, number_of(type), object_hash(type.name, key), std::string(key)};
}

std::uint32_t object_codec::number_of(writer_id const& w) const {
    if (!file_) return table_.intern(w);
    auto const slot = table_.find(w);
    if (slot < numbers_.size() && numbers_[slot]) return numbers_[slot];
    auto const number = file_->intern(name_kind::writer, view_of_writer(w));
    if (slot == writers::none) return number;
    if (slot >= numbers_.size()) numbers_.resize(slot + 1);
    return numbers_[slot] = number;
}

std::uint32_t object_codec::slot_of(std::uint64_t number) const {
    if (!file_) return std::uint32_t(number);
    if (number > greatest_number(name_kind::writer)) return writers::none;
    auto bytes = file_->name(name_kind::writer, std::uint32_t(number));
    decoder in(bytes);
    auto w = read_writer(in);
    return in.finished() ? table_.intern(w) : writers::none;
}

writer_names object_codec::names() const {
    if (!file_) return full_names(table_);
    return {[this](encoder& out, std::uint32_t slot) { out.u(number_of(table_.id(slot))); },
            [this](decoder& in) { return slot_of(in.u()); }};
}

std::shared_ptr<object> object_codec::make(object_type& type, std::string_view key) const {
    return {object::make(host_, type, key), object::destroy};
}

std::shared_ptr<object> object_codec::read(object_type& type, std::string_view key, object_state const& row) const {
    if (row.is != row_presence::present) return nullptr;
    auto o = make(type, key);
    bool whole = (row.state.empty() || decode(*o, row.state)) && apply(*o, row.deltas);
    return whole ? o : nullptr;
}

bool object_codec::decode(object& o, bytes_view state) const {
    return decode_object(o, state, names(), self_, types_.kinds(), thresholds().unread_list_bytes);
}

bool object_codec::decode_from_peer(object& o, bytes_view state) const {
    return decode_object(o, state, full_names(table_), self_, types_.kinds());
}

bool object_codec::for_row(bytes_view state_from_peer, std::string& out) const {
    if (file_) return rename_writers(state_from_peer, full_names(table_), names(), out);
    out = state_from_peer;
    return true;
}

bool object_codec::for_peers(bytes_view state_in_row, std::string& out) const {
    return rename_writers(state_in_row, names(), full_names(table_), out);
}

bool object_codec::apply(object& o, bytes_view records, std::uint64_t upto) const {
    if (records.empty()) return true;
    return pending_deltas::read(records, [&](pending_deltas::record const& r) {
        if (r.row && r.row <= upto) return true;
        std::vector<std::uint32_t> slots{slot_of(r.writer)};
        for (auto w : r.writers) slots.push_back(slot_of(w));
        for (auto s : slots)
            if (s == writers::none) return false;
        decoder look(r.delta), in(r.delta);
        delta_validator c{look, slots.size(), r.number, 0, &types_.kinds()};
        o.fields().check(c);
        if (!look.finished()) return false;
        delta_reader a{in, slots, dot(slots[0], r.number), r.stamp, self_, &types_.kinds(), &table_, nullptr, settled_};
        o.fields().join_delta(o.value(), a);
        return true;
    });
}

std::string object_codec::record_of(entry const& e, entry_body const& body, bytes_view delta, std::uint64_t row) const {
    pending_deltas::record r{row, number_of(e.writer), e.number, e.stamp, {}, delta};
    for (auto& w : body.writers) r.writers.push_back(number_of(w));
    encoder out;
    out.buffer().reserve(delta.size() + 24);
    pending_deltas::write(out, r);
    return out.take();
}

} // namespace dunlin
