#include "index_builder.hpp"
#include "../../../net/explain.hpp"
#include "../../../net/system/rare_path.hpp"

namespace dunlin {

index_builder::index_builder(space_parts const& parts, object_type& type, index_shape const& shape,
                             std::function<void()> progressed)
    : space_(parts), type_(type), shape_(shape), progressed_(std::move(progressed)),
      definition_(definition_of(shape, *type.ops)), definition_hash_(lasting_hash().bytes(definition_).value()) {}

bool index_builder::may_read() const {
    auto const& state = space_.context.state;
    return !definition_.empty() && !space_.context.ended() && state.is(file_stage::open) &&
           state.is(start_stage::done) && state.is(rows_stage::matching);
}

bool index_builder::may_write() const {
    return may_read() && space_.context.state.is(run_stage::serving) && space_.checkpoints.is_possible() &&
           space_.file->state() == store_state::open && !space_.file->is_short_of_room() &&
           space_.context.now() >= rested_at_;
}

void index_builder::keep() {
    is_kept_ = true;
    look();
}

void index_builder::abandon() {
    is_kept_ = replaces_ = has_many_stale_ = false;
    verdict_ = verdict::unchecked;
    info_.reset();
    pass_ = pass::none;
    ++round_;
    run_ = {};
}

void index_builder::look() {
    if (!is_kept_ || space_.context.ended()) return;
    info_ = space_.file->index(id());
    if (pass_ != pass::none) return;
    if (!may_write()) {
        if (verdict_ == verdict::running) verdict_ = verdict::unchecked;
    } else if (!info_ || replaces_) {
        create();
    } else if (!info_->is_built()) {
        begin(pass::build, info_->built_to);
    } else if (verdict_ == verdict::running) {
        begin(pass::check, -1);
    } else if (std::exchange(refreshed_at_, info_->stale_marks) != info_->stale_marks) {
        begin(pass::refresh, -1);
    }
}

void index_builder::replace() {
    if (replaces_) return;
    found_damage();
    replaces_ = true;
    look();
}

void index_builder::found_damage() {
    rare_path<"index: it is damaged">();
    if (verdict_ == verdict::running) verdict_ = verdict::damaged;
    space_.context.setup.alarm({"The index '" + printable(index_title(definition_)) + "' of the type '" +
                                    printable(type_.name) + "' in the space '" + printable(space_.context.setup.name) +
                                    "' is damaged. The node builds it again. Check its disk.",
                                severity::warning});
}

void index_builder::check() {
    verdict_ = is_built() ? verdict::running : verdict::unchecked;
    look();
}

// ---- a pass

template <class F> auto index_builder::in_this_pass(F f) {
    return [this, round = round_, f = std::move(f)](auto&&... answer) {
        thread_check::scope const inside(space_.context.threads());
        if (round == round_) f(std::forward<decltype(answer)>(answer)...);
    };
}

/// The checkpoint leaves few objects that need a patch when the build ends.
void index_builder::create() {
    pass_ = pass::build;
    auto const layout = shape_.fields.empty() ? index_layout::total
                        : shape_.is_counted   ? index_layout::counts
                                              : index_layout::terms;
    index_write write{{id(), definition_, layout},
                      replaces_ ? index_write::action::replace : index_write::action::create};
    space_.file.write(std::move(write), in_this_pass([this](write_result const& r) {
                          if (r.error) return fail(r.error);
                          replaces_ = false;
                          refreshed_at_.reset();
                          if (space_.objects.cache().size() > space_.context.setup.thresholds.index_memory_rows)
                              space_.checkpoints.begin();
                          end();
                      }));
}

void index_builder::begin(pass which, std::int64_t after) {
    pass_ = which;
    read_to_ = after;
    run_ = {id(), {}, after, -1, which == pass::check};
    run_bytes_ = 0;
    read_page();
}

void index_builder::read_page() {
    constexpr std::size_t bytes_max = 1 << 20;
    auto const count = space_.context.setup.thresholds.index_page_objects;
    if (!may_write()) return fail({});
    if (pass_ != pass::refresh) {
        auto const listed = [this](boost::system::error_code ec, list_page const& rows) {
            ec ? fail(ec) : take(rows, std::int64_t(rows.end ? hash_max : rows.items.back().hash));
        };
        return space_.objects.rows().list({run_.index.space, run_.index.type, read_to_, count, bytes_max, true},
                                          in_this_pass(listed));
    }
    auto const found = [this, count](boost::system::error_code ec, index_answer const& answer) {
        if (answer.is == index_answer::status::damaged) replace();
        if (ec || answer.is != index_answer::status::done) return ec ? fail(ec) : end();
        has_many_stale_ =
            has_many_stale_ || rare_path<"index: many rows are stale">(answer.stale.items.size() >= count);
        take(answer.stale, answer.last);
    };
    space_.file->read_index({run_.index, index_read::stale_page{read_to_, count}},
                            space_.file.answer(in_this_pass(found)));
}

/// A larger type needs longer runs, because the rows of a range of hashes lie all over the file.
void index_builder::take(list_page const& rows, std::int64_t last) {
    constexpr std::size_t run_bytes_max = 8 << 20;
    if (!may_write()) return fail({});
    auto const& codec = space_.types.codec;
    if (run_.rows.empty()) run_.version = rows.version;
    for (auto const& row : rows.items) {
        object_terms terms;
        if (auto const o = codec.read(type_, row.key, row.object)) {
            read_terms(shape_, *o, terms);
        } else if (row.object.is != row_presence::absent) {
            codec.type_of(row) ? space_.objects.set_unknown(type_, row.key) : space_.gossip.want_state();
            if (row.object.is == row_presence::damaged) continue;
            terms.is_certain = false;
        }
        run_bytes_ += row.key.size() + terms.bytes();
        run_.rows.push_back({row.hash, row.key, row.object.sum, std::move(terms), row.object.id});
    }
    read_to_ = last;
    auto const& setup = space_.context.setup;
    bool const is_long = run_.rows.size() >= std::max<std::uint64_t>(setup.thresholds.index_run_objects, terms() / 4) ||
                         run_bytes_ >= std::min(run_bytes_max, setup.memory_bytes / 16);
    if (!is_long && last != std::int64_t(hash_max)) return read_page();
    std::ranges::stable_sort(run_.rows, std::greater(), &terms_write::row::id);
    write_run();
}

/// In the order of the file, and a slice at a time, so that a commit waits for one slice at most.
void index_builder::write_run() {
    auto const written = [this](write_result const& r) {
        if (r.error == store_errc::object_damaged) found_damage();
        if (r.error) return r.error == store_errc::object_damaged ? end() : fail(r.error);
        if (rare_path<"index: a run has several slices">(!run_.rows.empty()))
            return may_write() ? write_run() : fail({});
        info_ = space_.file->index(id());
        // After a failure of the file, or damage, the index is not where this pass has left it.
        if (!info_ || (pass_ == pass::build && info_->built_to != read_to_)) return end();
        if (rare_path<"index: a pass has several runs">(read_to_ < std::int64_t(hash_max)))
            return begin(pass_, read_to_);
        pass_ == pass::check ? audit(true) : end();
    };
    if (pass_ != pass::build && run_.rows.empty()) return written({});
    terms_write slice{run_.index, {}, run_.built_from, -1, run_.checks, run_.version};
    auto const terms_max = 16 * space_.context.setup.thresholds.index_page_objects;
    for (std::size_t terms = 0; !run_.rows.empty() && terms < terms_max; run_.rows.pop_back())
        terms += 1 + slice.rows.emplace_back(std::move(run_.rows.back())).terms.values.size();
    if (pass_ == pass::build && run_.rows.empty()) slice.built_to = read_to_;
    space_.file.write(std::move(slice), in_this_pass(written));
}

void index_builder::audit(bool begins) {
    auto const found = [this](boost::system::error_code ec, index_answer const& answer) {
        if (ec || !may_write()) return fail(ec);
        if (answer.is == index_answer::status::unfinished) return audit(false);
        if (answer.is == index_answer::status::damaged) replace();
        if (answer.is == index_answer::status::done) verdict_ = verdict::sound;
        end();
    };
    index_read::audit const step{begins, 2 * space_.context.setup.thresholds.index_page_objects};
    space_.file->read_index({id(), step}, space_.file.answer(in_this_pass(found)));
}

void index_builder::fail(boost::system::error_code why) {
    if (why) rested_at_ = space_.context.now() + std::chrono::seconds(1);
    refreshed_at_.reset();
    space_.file.is_failure(why);
    end();
}

void index_builder::end() {
    pass_ = pass::none;
    has_many_stale_ = false;
    ++round_;
    run_ = {};
    look();
    progressed_();
}

} // namespace dunlin
