#include "sorted_table.hpp"
#include "../../net/system/rare_path.hpp"
#include "store_file.hpp"
#include <algorithm>

namespace dunlin {

namespace {
constexpr std::int64_t first_block_id = std::int64_t(1) << 32;
constexpr std::size_t blocks_wanted_max = 32'768;
enum class journal_record : std::uint8_t { change, block, removal };

std::uint64_t sum_of_table_row(std::int64_t id, bytes_view bytes) {
    return lasting_hash().number(id).words(bytes).value();
}

bool are_changes(bytes_view bytes) {
    decoder in(bytes);
    while (!in.done()) key_change::read(in);
    return in.ok();
}
} // namespace

int sorted_table::open() {
    auto const of_journal = " FROM " + name_ + " WHERE id < " + std::to_string(first_block_id);
    std::pair<store_statement&, std::string> const all[] = {
        {get_, "SELECT bytes FROM " + name_ + " WHERE id = ?"},
        {put_, "INSERT OR REPLACE INTO " + name_ + "(id, sum, bytes) VALUES(?,?,?)"},
        {erase_, "DELETE FROM " + name_ + " WHERE id = ?"},
        {read_journal_, "SELECT id, sum, bytes" + of_journal + " ORDER BY id"},
        {erase_journal_, "DELETE" + of_journal}};
    for (auto const& [statement, sql] : all)
        if (int const rc = statement.prepare(file_.connection_->db, sql.c_str())) return rc;
    return SQLITE_OK;
}

void sorted_table::create() {
    forget_blocks();
    file_.run(("DROP TABLE IF EXISTS " + name_).c_str());
    file_.run(("CREATE TABLE " + name_ + "(id INTEGER PRIMARY KEY, sum INT, bytes BLOB)").c_str());
    if (!file_.has_failed()) file_.checked(open());
    set({}, {first_block_id});
    is_changed_ = replaces_journal_ = true;
}

// ---- the directory

/// A page may only have been read wrongly, so damage counts when it is read for the second time.
bool sorted_table::is_usable() {
    if (blocks_.empty() && !is_damaged_ && !file_.has_failed() && !load() && !(file_.forget_pages() && load()))
        is_damaged_ = !file_.has_failed();
    return !is_damaged_ && !file_.has_failed();
}

bool sorted_table::load() {
    blocks_.clear();
    stored_bytes_ = waiting_bytes_ = journal_bytes_ = added_bytes_ = 0;
    store_statement::use q(read_journal_);
    for (journal_end_ = 1; file_.step_or_break(q) == SQLITE_ROW; ++journal_end_) {
        auto const records = q.blob(2);
        if (std::uint64_t(q.integer(1)) != sum_of_table_row(journal_end_, records) || !replay(records)) break;
        if (records.empty()) return !blocks_.empty();
        journal_bytes_ += records.size();
    }
    return false;
}

bool sorted_table::replay(bytes_view records) {
    decoder in(records);
    while (!in.done()) {
        auto const kind = journal_record(in.u8());
        if (kind == journal_record::block) {
            auto const fence = in.bytes();
            block made{std::int64_t(in.u()), in.u(), in.u64()};
            made.changes.raw(in.bytes());
            if (!are_changes(made.changes.view())) return false;
            if (made.id < first_block_id || made.id == INT64_MAX || (blocks_.empty() && !fence.empty())) return false;
            set(fence, std::move(made));
        } else if (kind == journal_record::removal) {
            auto const it = blocks_.find(in.bytes());
            if (it == blocks_.end() || it == blocks_.begin()) return false;
            remove(it);
        } else {
            auto const* const begin = in.position();
            auto const key = key_change::read(in).key;
            if (kind != journal_record::change || blocks_.empty()) return false;
            block_with(key)->second.changes.raw({begin, in.position()});
            waiting_bytes_ += std::size_t(in.position() - begin);
            added_bytes_ += std::size_t(in.position() - begin);
        }
    }
    return in.ok();
}

void sorted_table::set(bytes_view fence, block made) {
    auto& b = blocks_[std::string(fence)];
    stored_bytes_ += made.size - b.size;
    waiting_bytes_ += made.changes.size() - b.changes.size();
    next_block_ = std::max(next_block_, made.id + 1);
    b = std::move(made);
    b.changes.buffer().shrink_to_fit();
}

void sorted_table::remove(directory::iterator it) {
    stored_bytes_ -= it->second.size;
    waiting_bytes_ -= it->second.changes.size();
    blocks_.erase(it);
}

// ---- reading

sorted_table::block_bytes sorted_table::read(block const& b) {
    if (auto const it = cached_.find(b.id); it != cached_.end()) return it->second;
    auto const read_once = [&]() -> block_bytes {
        if (!b.size) return std::make_shared<std::string const>();
        store_statement::use q(get_);
        if (file_.step_or_break(q.bind(1, b.id)) != SQLITE_ROW || sum_of_table_row(b.id, q.blob(0)) != b.sum) return {};
        return std::make_shared<std::string const>(q.blob(0));
    };
    auto found = read_once();
    if (!found && file_.forget_pages()) found = read_once();
    if (!found) {
        is_damaged_ = !file_.has_failed();
        return nullptr;
    }
    if (rare_path<"sorted table: its cache is full">(waiting_bytes_ + cached_bytes_ + b.size > memory_bytes_))
        forget_blocks();
    cached_bytes_ += b.size;
    return cached_[b.id] = std::move(found);
}

void sorted_table::forget_block(std::int64_t id) {
    auto const it = cached_.find(id);
    if (it == cached_.end()) return;
    cached_bytes_ -= it->second->size();
    cached_.erase(it);
}

void sorted_table::forget_blocks() {
    cached_.clear();
    cached_bytes_ = 0;
}

bool sorted_table::is_sound() {
    if (!is_usable()) return false;
    forget_blocks();
    std::map<std::int64_t, block const*> in_file_order;
    for (auto const& [fence, b] : blocks_) in_file_order[b.id] = &b;
    return std::ranges::all_of(in_file_order, [this](auto const& one) { return read(*one.second) != nullptr; });
}

bool sorted_table::each(key_span const& span, bool descending, visitor const& f) {
    if (!is_usable() || span.ends_before(span.least)) return true;
    auto it = !descending ? block_with(span.least)
                          : std::prev(span.below.empty() ? blocks_.end() : blocks_.lower_bound(span.below));
    while (auto const bytes = is_usable() ? read(it->second) : nullptr) {
        block_reader entries(*bytes, it->second.changes.view(), span);
        std::vector<std::pair<std::string, std::uint64_t>> reversed;
        while (entries.next())
            if (descending)
                reversed.emplace_back(entries.key(), entries.number());
            else if (!f(entries.key(), entries.number()))
                return false;
        for (; !reversed.empty(); reversed.pop_back())
            if (!f(reversed.back().first, reversed.back().second)) return false;
        if (descending ? it->first <= span.least : ++it == blocks_.end() || span.ends_before(it->first)) break;
        if (descending) --it;
    }
    return true;
}

std::optional<std::uint64_t> sorted_table::get(bytes_view key) {
    std::optional<std::uint64_t> found;
    each({key, std::string(key) + '\0'}, false, [&](bytes_view, std::uint64_t number) { return !(found = number); });
    return found;
}

// ---- writing

std::size_t sorted_table::full_block_bytes() const {
    return std::max(file_.options_.thresholds.block_bytes, stored_bytes_ / blocks_wanted_max);
}

/// On average, a block has half of the changes at which it is written.
void sorted_table::apply(key_change const& change) {
    if (!is_usable()) return;
    is_changed_ = true;
    auto const it = block_with(change.key);
    auto& changes = it->second.changes;
    auto const before = changes.size();
    change.write(changes);
    waiting_bytes_ += changes.size() - before;
    records_.u8(std::uint8_t(journal_record::change));
    records_.raw(changes.view().substr(before));
    auto const share = 4 * (memory_bytes_ - std::min(memory_bytes_, waiting_bytes_)) / blocks_.size();
    if (changes.size() >= std::min(full_block_bytes() / 4, share)) rewrite(it);
    if (journal_bytes_ + records_.size() > std::max(2 * short_journal_bytes(), postponed_to)) replaces_journal_ = true;
    if (replaces_journal_) records_.clear();
}

bool sorted_table::add_entries(block const& of, block_writer& to) {
    auto const bytes = read(of);
    if (!bytes) return false;
    block_reader entries(*bytes, of.changes.view());
    to.add_all(entries);
    return true;
}

/// Writes the block with its changes. A small block takes in the next one, and a large one is split into equal parts.
void sorted_table::rewrite(directory::iterator it) {
    auto const full = full_block_bytes();
    block_writer all;
    if (!add_entries(it->second, all)) return;
    if (auto const next = std::next(it); all.size() < full / 4 && next != blocks_.end() &&
                                         all.size() + next->second.size + next->second.changes.size() <= full) {
        if (!add_entries(next->second, all)) return;
        rare_path<"sorted table: two blocks are merged">();
        drop_block(next);
    }
    if (!all.size() && it != blocks_.begin()) return drop_block(it);
    std::string fence = it->first;
    auto id = it->second.id;
    if (!rare_path<"sorted table: a block is split">(all.size() > full)) return write_block(fence, id, all.bytes());
    auto const wanted = all.size() / (all.size() / full + 1);
    block_writer part;
    std::size_t uncounted = 0; // the keys behind a long one may share most of it
    for (block_reader entries(all.bytes(), {}); entries.next();) {
        auto const key = entries.key();
        bool const is_alike = part.fence_before(key).size() > uncounted / 2;
        if (part.size() && (part.size() > wanted + uncounted || !is_alike)) {
            write_block(fence, id, part.bytes());
            fence = part.fence_before(key);
            id = next_block_;
            part = {};
        }
        if (!part.size()) uncounted = key.size() > full / 2 ? key.size() : 0;
        part.add(key, entries.number());
    }
    write_block(fence, id, part.bytes());
}

void sorted_table::write_block(bytes_view fence, std::int64_t id, bytes_view bytes) {
    forget_block(id);
    file_.step(store_statement::use(put_).bind(1, id).bind_null(2).bind(3, bytes));
    block made{id, bytes.size(), sum_of_table_row(id, bytes)};
    record(fence, made);
    set(fence, std::move(made));
}

void sorted_table::record(bytes_view fence, block const& b) {
    records_.u8(std::uint8_t(journal_record::block));
    records_.bytes(fence);
    records_.u(std::uint64_t(b.id));
    records_.u(b.size);
    records_.u64(b.sum);
    records_.bytes(b.changes.view());
}

void sorted_table::drop_block(directory::iterator it) {
    forget_block(it->second.id);
    file_.step(store_statement::use(erase_).bind(1, it->second.id));
    records_.u8(std::uint8_t(journal_record::removal));
    records_.bytes(it->first);
    remove(it);
}

/// A fence was made from a key, which may be erased by now. Each becomes a beginning of the first key of its block.
void sorted_table::scrub() {
    is_changed_ = replaces_journal_ = true;
    for (std::string at; is_usable();) {
        auto it = blocks_.lower_bound(at);
        if (it == blocks_.end()) break;
        if (it->second.changes.size()) {
            rewrite(it);
            continue;
        }
        auto const bytes = read(it->second);
        if (!bytes) return;
        if (block_reader entries(*bytes, {}); entries.next() && !entries.key().starts_with(it->first)) {
            auto moved = blocks_.extract(it);
            moved.key() = entries.key().substr(0, common_beginning(moved.key(), entries.key()) + 1);
            it = blocks_.insert(std::move(moved)).position;
        }
        at = it->first + '\0';
        records_.clear();
    }
}

// ---- the journal

/// About the size of one record for each block.
std::size_t sorted_table::short_journal_bytes() const {
    constexpr std::size_t record_bytes = 48;
    return waiting_bytes_ + blocks_.size() * record_bytes + file_.options_.thresholds.journal_bytes;
}

bool sorted_table::prepare_stop() {
    if (!blocks_.empty() && added_bytes_ > short_journal_bytes() / 8 + file_.options_.thresholds.journal_bytes)
        is_changed_ = replaces_journal_ = true;
    return replaces_journal_;
}

void sorted_table::write_records() {
    store_statement::use q(put_);
    file_.step(
        q.bind(1, journal_end_).bind(2, sum_of_table_row(journal_end_, records_.view())).bind(3, records_.view()));
    if (records_.size()) ++journal_end_;
    journal_bytes_ += records_.size();
    records_.clear();
}

void sorted_table::before_commit() {
    constexpr std::size_t row_bytes = 1 << 20;
    if ((!records_.size() && !replaces_journal_) || !is_usable()) return;
    added_bytes_ += records_.size();
    if (rare_path<"sorted table: the journal is replaced">(std::exchange(replaces_journal_, false))) {
        replaced_bytes_ = std::exchange(journal_bytes_, 0);
        added_bytes_ = postponed_to = 0;
        records_.clear();
        file_.step(store_statement::use(erase_journal_));
        journal_end_ = 1;
        for (auto const& [fence, b] : blocks_) {
            if (records_.size() > row_bytes) write_records();
            record(fence, b);
        }
    }
    write_records();
    write_records(); // the empty row
    records_ = {};
}

void sorted_table::committed() {
    is_changed_ = false;
    replaced_bytes_ = 0;
}

/// If the journal was too long to be replaced in the room that is left, the next attempt does without that.
void sorted_table::rolled_back() {
    if (!std::exchange(is_changed_, false)) return;
    if (replaces_journal_ || replaced_bytes_) postponed_to = 2 * std::max(journal_bytes_, replaced_bytes_);
    blocks_.clear();
    forget_blocks();
    records_ = {};
    replaces_journal_ = false;
    replaced_bytes_ = 0;
}

} // namespace dunlin
