#include "lost_spaces.hpp"
#include "../decide/space_values.hpp"
#include "restore_plan.hpp"

namespace dunlin::archiving {

namespace {
constexpr std::uint64_t no_uploader = 0;

/// Nothing if it is damaged. A new base must be possible then, because it is the remedy.
awaitable<std::vector<portion>> next_portions(archive_files::reader& log) {
    std::optional<segment> content;
    try {
        auto const bytes = co_await log.next();
        content = segment::read(bytes);
    } catch (failure const& e) {
        if (e.is == failure::cause::other) throw;
    }
    if (!content) co_return std::vector<portion>();
    co_return std::move(content->portions);
}

class loss_keeper {
public:
    loss_keeper(archive_files& files, chance& source, std::size_t file_bytes, manifest const& previous, manifest& made)
        : files_(files), chance_(source), file_bytes_(file_bytes), previous_(previous), made_(made) {}

    awaitable<void> run() {
        auto const range = segment_name::range(previous_.name.generation, previous_.first_mark());
        auto names = co_await files_.list(range.first, range.second);
        auto uploaders = previous_.members;
        std::erase_if(names, [&](std::string const& name) {
            auto const one = segment_name::read(name);
            bool const is_replaced = one && previous_.needs(*one) && one->mark < made_.name.mark;
            if (is_replaced) uploaders.insert(one->uploader);
            return !is_replaced;
        });
        if (std::ranges::includes(made_.members, uploaders)) co_return;
        co_await survey(names);
        keep_bases();
        co_await copy_entries();
        if (portions_.size()) co_await upload();
    }

private:
    archive_files& files_;
    chance& chance_;
    std::size_t const file_bytes_;
    manifest const& previous_;
    manifest& made_;
    std::map<std::string, std::vector<extent>> drops_;
    std::map<std::pair<std::string, writer_id>, std::set<std::string>> segments_; // of each space and writer
    std::set<std::string> lost_, of_decisions_;                                   // spaces, and segments
    encoder portions_;                                                            // of the next segment
    milliseconds earliest_ = milliseconds::max();

    /// A lost shard holds up the base instead (base_maker::require_all_shards).
    bool is_missing(std::string const& space, std::uint32_t shards) const {
        return !shards && !space.starts_with("dunlin") && !made_.spaces.contains(space) &&
               !made_.lacking.contains(space);
    }

    bool is_dropped(std::string const& space, writer_id const& w) {
        return std::ranges::any_of(drops_[space], [&](extent const& gone) { return gone.has(w, 1); });
    }

    awaitable<void> survey(std::vector<std::string> const& names) {
        for (archive_files::reader log(files_, names); log.has_more();) {
            auto const name = log.next_name();
            auto const all = co_await next_portions(log);
            for (auto const& part : all) {
                if (part.space == deciding::space_name) of_decisions_.insert(name);
                if (!is_missing(part.space, part.shards)) continue;
                if (part.dropped) drops_[part.space].push_back(*part.dropped);
                for (auto const& one : part.entries) segments_[{part.space, one.writer}].insert(name);
            }
        }
    }

    /// Each gets an empty portion, so that there is a segment even without entries.
    void keep_bases() {
        for (auto const& [space, base] : previous_.spaces) {
            auto const drops_it = [&has = base.has](extent const& gone) {
                return has.numbers.empty() || gone.shares_history_with(has);
            };
            if (!is_missing(space, base.shards) || std::ranges::any_of(drops_[space], drops_it)) continue;
            made_.spaces[space] = base;
            lost_.insert(space);
            portion{space}.write(portions_);
        }
    }

    /// The new base of the decisions no longer has them.
    void add_commits(std::vector<portion>& all) const {
        std::vector<portion> commits;
        auto const take = [&](std::uint64_t, deciding::common_entry const& e) {
            if (lost_.contains(e.space) && !e.is_end()) commits.push_back({e.space, 0, {series_of(e)}});
        };
        for (auto const& part : all)
            if (part.space == deciding::space_name)
                for (auto const& one : part.entries) each_commit(one, take);
        std::ranges::move(commits, std::back_inserter(all));
    }

    /// A base that has failed may have copied the same portions already.
    awaitable<void> copy_entries() {
        std::set<std::string> names;
        for (auto const& [of, segments] : segments_) {
            if (is_dropped(of.first, of.second)) continue;
            lost_.insert(of.first);
            names.insert(segments.begin(), segments.end());
        }
        if (!lost_.empty()) names.insert(of_decisions_.begin(), of_decisions_.end());
        std::vector<std::string> const in_order(names.begin(), names.end());
        std::set<std::uint64_t> copied;
        for (archive_files::reader log(files_, in_order); log.has_more();) {
            auto all = co_await next_portions(log);
            add_commits(all);
            for (auto& part : all) {
                if (!lost_.contains(part.space)) continue;
                std::erase_if(part.entries, [&](series const& one) { return is_dropped(part.space, one.writer); });
                encoder bytes;
                part.write(bytes);
                if (part.entries.empty() || !copied.insert(hash64(bytes.view())).second) continue;
                portions_.raw(bytes.view());
                earliest_ = std::min(earliest_, part.earliest());
            }
            if (portions_.size() >= file_bytes_) co_await upload();
        }
    }

    awaitable<void> upload() {
        segment_name const name{made_.name.generation, made_.name.mark, std::min(earliest_, previous_.name.time),
                                no_uploader, chance_.next()};
        auto const text = name.text();
        auto const content = segment::bytes("", portions_.view());
        co_await files_.create(text, content);
        portions_ = encoder();
        earliest_ = milliseconds::max();
    }
};
} // namespace

awaitable<void> keep_lost_spaces(archive_files& files, chance& source, std::size_t file_bytes, manifest const& previous,
                                 manifest& made) {
    loss_keeper work(files, source, file_bytes, previous, made);
    co_await work.run();
}

} // namespace dunlin::archiving
