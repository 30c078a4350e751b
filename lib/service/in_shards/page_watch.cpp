#include "page_watch.hpp"
#include "../../../net/explain.hpp"
#include "../../call/while_alive.hpp"
#include "../../node/node_body.hpp"
#include "../../shards/sharded_spaces.hpp"
#include "../spawned_call.hpp"

namespace dunlin::sharding {

/// Keeps the latest page of each shard. It takes no pages while no watch waits, so the shards send none.
class shared_page : public std::enable_shared_from_this<shared_page> {
public:
    struct waiter {
        index_page last;
        std::uint64_t seen;
        page_watch::answer done;
    };

    shared_page(address const& in, index_query of_shard) : range_(of_shard.range), pages_(in.shards) {
        of_shard.range.skip = std::min(range_.skip, skip_max);
        of_shard.range.limit = rows_needed(of_shard.range);
        from_ = subscription::begin(in, std::nullopt, "dunlin.pages", of_shard.bytes(), query_time);
    }

    boost::system::error_code error() const { return failure_ ? failure_.code() : from_->error(); }

    /// Takes what the shards have sent, answers the watches for which that is news, and returns the version.
    std::uint64_t update() {
        auto const before = version_;
        try {
            for (; auto const part = from_->take(); ++version_) pages_.at(part->shard) = batch::read(part->bytes).page;
        } catch (boost::system::system_error const& e) { failure_ = e.code(); }
        if (version_ != before) merge();
        if (auto const all = waiting_.lock(); all && (version_ != before || error())) {
            for (auto& [who, one] : std::exchange(*all, {}))
                if (!answers(one)) all->emplace(who, std::move(one));
        }
        return version_;
    }

    void wait(page_watch const* who, waiter one) {
        forget(who);
        update();
        if (answers(one)) return;
        auto all = waiting_.lock();
        if (!all) waiting_ = all = std::make_shared<waiters>();
        all->emplace(who, std::move(one));
        listen(all);
    }

    void forget(page_watch const* who) {
        if (auto const all = waiting_.lock()) all->extract(who);
    }

private:
    using waiters = std::map<page_watch const*, waiter>;

    index_range const range_;
    std::vector<std::optional<index_page>> pages_;
    std::shared_ptr<subscription> from_;
    std::optional<index_page> merged_; // empty until each shard has sent a page
    std::uint64_t version_ = 0;
    owned_error failure_;
    /// A waiter owns this object. So the subscription owns the waiters, and frees them if its executor ends.
    std::weak_ptr<waiters> waiting_;

    void listen(std::shared_ptr<waiters> const& all) {
        from_->when_ready(while_alive(weak_from_this(), [this, all] {
            update();
            if (!all->empty()) listen(all);
        }));
    }

    bool answers(waiter const& one) const {
        auto const& last = one.last;
        bool const is_news = merged_ && version_ != one.seen &&
                             (!last.version || merged_->rows != last.rows || merged_->first != last.first ||
                              merged_->exact != last.exact);
        if (error())
            one.done(error(), {});
        else if (is_news)
            one.done({}, *merged_);
        else
            return false;
        return true;
    }

    void merge() {
        if (!std::ranges::all_of(pages_, [](auto const& page) { return page.has_value(); })) return;
        index_page all;
        std::vector<index_row const*> rows;
        for (auto const& one : pages_) {
            all.first += one->first;
            all.total += one->total;
            all.exact = all.exact && one->exact;
            for (auto const& row : one->rows) rows.push_back(&row);
        }
        auto const skip = std::min(range_.skip, rows.size()), end = std::min(rows_needed(range_), rows.size());
        std::ranges::partial_sort(rows, rows.begin() + std::ptrdiff_t(end), index_order{range_.descending},
                                  [](index_row const* row) -> index_row const& { return *row; });
        for (auto k = skip; k < end; ++k) all.rows.push_back(*rows[k]);
        all.first += skip;
        all.version = 1;
        merged_ = std::move(all);
    }
};

page_watch::page_watch(address in, index_name const& index, index_range range)
    : in_(std::move(in)), query_{index, std::move(range)} {
    auto const node = in_.node.lock();
    std::map<std::string, std::weak_ptr<void>> none;
    auto& all = node ? node->sharded_spaces().keepers().at(in_.name)->shared_streams : none;
    auto const name = encoded(std::uint64_t(query_.range.skip)) + query_.bytes();
    if (auto const it = all.find(name); it != all.end())
        page_ = std::static_pointer_cast<shared_page>(it->second.lock());
    is_late_ = page_ && !page_->error();
    if (is_late_) return;
    std::erase_if(all, [](auto const& one) { return one.second.expired(); });
    all[name] = page_ = std::make_shared<shared_page>(in_, query_);
}

page_watch::~page_watch() { page_->forget(this); }

void page_watch::await_other(index_page last, answer done) {
    page_->forget(this);
    boost::asio::post(in_.executor,
                      while_alive(weak_from_this(), [this, last = std::move(last), done = std::move(done)]() mutable {
                          look(std::move(last), std::move(done));
                      }));
}

void page_watch::look(index_page last, answer done) {
    try {
        check_skip(query_.range);
    } catch (boost::system::system_error const& e) { return done(e.code(), {}); }
    if (!is_late_ || last.version) return page_->wait(this, {std::move(last), seen_, std::move(done)});
    seen_ = page_->update();
    auto const read = service::as_call(query_scope(std::make_shared<address const>(in_)), query_);
    auto answered = [done = std::move(done)](boost::system::error_code ec, index_page page) {
        page.version = 1;
        done(ec, std::move(page));
    };
    wait_for<void(boost::system::error_code, index_page)>(std::move(answered), read);
}

} // namespace dunlin::sharding
