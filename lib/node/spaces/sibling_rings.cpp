#include "sibling_rings.hpp"
#include <filesystem>

namespace dunlin {

namespace {
constexpr std::chrono::seconds directory_lag{10}; // by then, a node knows who holds a new space
constexpr std::size_t unheld_spaces_max = 4096, held_entries_max = 1024;
} // namespace

/// A space has no view of the cluster until a peer has answered, which a paused one does not. And the view may lack a
/// worker that has just started, or count it among the nodes without a file.
bool sibling_rings::knows(space_body& s, node_id const& worker) const {
    auto const& cluster = s.context().cluster;
    bool const is_listed = cluster.is_known ? cluster.members.contains(worker) || cluster.others.contains(worker)
                                            : listed_.contains(worker);
    return s.gossip().has_machine() && (is_listed || s.machine().is_linked(worker));
}

void sibling_rings::follow_folder() {
    if (signal_ || node_.state.has_ended()) return;
    if (!signal_.emplace(node_.settings.folder())) {
        signal_.reset();
        return node_.alarm({"the file `rings` cannot be made in '" + node_.settings.folder() +
                                "', so this worker sees the changes of the others late; make room, and restart it",
                            severity::error});
    }
    rings_ = signal_->rings();
    find_rings(false);
    read_news();
}

void sibling_rings::follow(std::string const& vfs, std::string const& path, bool from_start) {
    auto file = mapped_file::open(vfs, path, mapped_file::use::read);
    auto const label = file ? ring_label::read(*file) : std::nullopt;
    if (!label || label->owner == file_.id()) return;
    reader r{std::move(file), *label, label->first};
    if (!from_start) {
        // This node may have a later space with the name of one that the ring has dropped.
        auto const head = r.file->load(ring_word::head);
        auto at = r.position = r.file->load(ring_word::recent);
        while (auto const record = ring_record::read(*r.file, r.label, at, head, buffer_)) {
            at += record->size();
            if (record->series.empty()) r.dropped[std::string(record->name)] = at;
        }
    }
    readers_[path] = std::make_shared<reader>(std::move(r));
}

void sibling_rings::stop() {
    signal_.reset();
    readers_.clear();
    held_.clear();
}

/// The names of files that were set aside have a hyphen.
void sibling_rings::find_rings(bool from_start) {
    std::erase_if(readers_, [this](auto const& one) {
        if (one.second->file->find() == mapped_file::place::here) return false;
        read(one.second);
        apply_held();
        return true;
    });
    std::error_code failed;
    for (std::filesystem::directory_iterator it(node_.settings.folder(), failed), end; !failed && it != end;
         it.increment(failed))
        if (auto const& path = it->path(); path.extension() == ring_suffix && !readers_.contains(path) &&
                                           path.filename().string().find('-') == std::string::npos)
            follow({}, path, from_start);
}

void sibling_rings::read_news() {
    if (std::exchange(is_reading_, true)) return;
    std::unique_ptr<bool, void (*)(bool*)> const ends(&is_reading_, [](bool* is) { *is = false; });
    bool const has_moved = signal_->rings() != rings_ && signal_->is_gone();
    if (has_moved) signal_->open_again();
    changes_ = signal_->changes();
    if (auto const now = signal_->rings(); std::exchange(rings_, now) != now || has_moved) find_rings(true);
    read_rings();
}

void sibling_rings::read_rings() {
    thread_check::scope const inside(*node_.threads);
    if (!held_.empty()) apply_held();
    for (auto const& [path, r] : readers_) read(r);
}

void sibling_rings::apply_held() {
    std::erase_if(held_, [this](held_entry const& one) {
        auto const from = one.from.lock();
        if (from && from->file->load(ring_word::tail) < one.end) return false;
        auto const it = open_.find(one.space);
        if (!from || it == open_.end()) return true;
        if (!knows(*it->second, from->label.owner)) return node_.now() > one.since + directory_lag;
        apply(*it->second, one.series);
        return true;
    });
}

void sibling_rings::read(std::shared_ptr<reader> const& r) {
    auto const& file = *r->file;
    auto const skipped = file.load(ring_word::skipped), head = file.load(ring_word::head);
    bool has_gap = std::exchange(r->skipped, skipped) != skipped;
    for (bool has_jumped = false; r->position != head;) {
        if (auto const record = ring_record::read(file, r->label, r->position, head, buffer_)) {
            r->position += record->size();
            take(r, *record);
        } else { // it was overwritten
            has_gap = true;
            r->position = std::exchange(has_jumped, true) ? head : std::min(file.load(ring_word::tail), head);
        }
    }
    r->dropped.clear();
    if (!has_gap) return;
    for (auto const& [name, s] : open_)
        if (is_followed(*s)) s->missing().ask(r->label.owner);
}

bool sibling_rings::is_followed(space_body& s) const {
    return !s.context().setup.is_shard && !s.name().starts_with("dunlin") && s.executor() == node_.executor;
}

void sibling_rings::take(std::shared_ptr<reader> const& r, ring_record const& record) {
    if (record.name.starts_with("dunlin")) return;
    name_ = record.name;
    if (record.series.empty()) return void(unheld_.erase(name_));
    if (auto const drop = r->dropped.find(name_); drop != r->dropped.end() && r->position < drop->second) return;
    decoder in(record.series);
    auto const writer = read_writer(in);
    auto const number = in.u();
    auto const it = open_.find(name_);
    if (it == open_.end()) return note_unheld(writer, number);
    auto& s = *it->second;
    if (!is_followed(s) || s.known().covers(writer, number)) return;
    if (knows(s, r->label.owner) && (!record.is_held || r->file->load(ring_word::tail) >= r->position))
        apply(s, record.series);
    else if (held_.size() < held_entries_max)
        held_.push_back({r, record.is_held ? r->position : 0, name_, std::string(record.series), node_.now()});
    s.missing().expect(writer, number);
}

void sibling_rings::apply(space_body& s, bytes_view bytes) {
    if (decoder in(bytes); s.turns().may_seal() && series_.read(in)) s.gossip().offered(series_);
}

void sibling_rings::note_unheld(writer_id const& w, std::uint64_t number) {
    auto const now = node_.now();
    if (unheld_.size() >= unheld_spaces_max && !unheld_.contains(name_)) { // the older half goes
        std::vector<instant> times;
        times.reserve(unheld_.size());
        for (auto const& [name, recent] : unheld_) times.push_back(recent.seen);
        auto const middle = times.begin() + std::ssize(times) / 2;
        std::ranges::nth_element(times, middle);
        std::erase_if(unheld_, [&](auto const& one) { return one.second.seen <= *middle; });
    }
    auto& recent = unheld_[name_];
    if (recent.last.size() > held_entries_max) recent.last.clear();
    recent.seen = now;
    recent.last[w] = std::max(recent.last[w], number);
}

void sibling_rings::opened(space_body& s, bool was_closed) {
    auto const found = unheld_.extract(s.name());
    if (!found || !is_followed(s) || (!was_closed && node_.now() > found.mapped().seen + directory_lag)) return;
    for (auto const& [writer, number] : found.mapped().last) s.missing().expect(writer, number);
}

} // namespace dunlin
