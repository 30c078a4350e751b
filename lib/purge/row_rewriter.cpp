#include "row_rewriter.hpp"
#include "../../crdt/erase_wins.hpp"
#include "../space/core/object/deadlines.hpp"

namespace dunlin {

namespace {
class row_rewriter : public std::enable_shared_from_this<row_rewriter> {
    space_body& space_; // it calls us, so it exists then
    std::function<void(bool, erased_rows const&)> done_;
    erased_rows erased_;
    std::optional<std::int64_t> after_ = -1; // none: all rows were read
    std::size_t loads_ = 0;
    bool has_failed_ = false;

    bool may_write() const { return space_.context().state.allows(activity::checkpoint); }

    void note(object const& o) {
        auto const deadline = first_deadline_ms(o);
        auto const* const life = o.made_by()->life_in(o.value());
        if ((deadline && deadline <= o.now_ms()) || (!o.shows() && !o.fields().vacant(o.value())) ||
            (life && life->has_hidden()))
            ++erased_[o.type()->name];
    }

    void take(list_item const& row) {
        auto* const type = space_.types().codec.type_of(row);
        if (!type || row.object.is != row_presence::present) return; // the store empties the quarantine
        auto& objects = space_.objects();
        if (row.object.deltas.empty() && !objects.find(*type, row.key)) {
            if (auto const copy = objects.cold().copy(*type, row.key, row.object)) note(*copy);
            return;
        }
        ++loads_;
        objects.visit(*type, row.key,
                      [self = shared_from_this(), has_deltas = !row.object.deltas.empty()](object* o, bool failed) {
                          if (o) self->loaded(*o, has_deltas);
                          self->has_failed_ |= failed;
                          self->load_has_ended();
                      });
    }

    void loaded(object& o, bool has_deltas) {
        space_.turns().try_seal();
        note(o);
        if (!has_deltas) return;
        if (!may_write()) return void(has_failed_ = true);
        auto& saver = space_.objects().saver();
        saver.changed_without_entry(o);
        if (o.saving().is_dirty()) saver.save(o);
    }

    /// Waiting for the writes of each page keeps the queue of the store free for the program.
    void load_has_ended() {
        if (--loads_) return;
        space_.file().after_queued_writes([self = shared_from_this()](write_result const& r) {
            self->has_failed_ |= r.error.failed();
            self->read_page();
        });
    }

public:
    row_rewriter(space_body& of, decltype(done_) done) : space_(of), done_(std::move(done)) {}

    void read_page() {
        constexpr std::size_t page_rows = 512;
        has_failed_ = has_failed_ || !may_write();
        if (has_failed_ || !after_) return done_(!has_failed_, erased_);
        auto read = [self = shared_from_this()](boost::system::error_code ec, list_page const& rows) {
            self->has_failed_ |= ec.failed() || !self->may_write();
            if (self->has_failed_) return self->read_page();
            self->after_ = rows.end ? std::nullopt : std::optional(std::int64_t(rows.items.back().hash));
            self->loads_ = 1;
            for (auto const& row : rows.items) self->take(row);
            self->load_has_ended();
        };
        space_.objects().rows().read_page({0, 0, *after_, page_rows, 1 << 20, true}, std::move(read));
    }
};
} // namespace

void rewrite_rows(std::shared_ptr<space_body> const& of, std::function<void(bool, erased_rows const&)> done) {
    std::make_shared<row_rewriter>(*of, std::move(done))->read_page();
}

} // namespace dunlin
