// Watches of an order: report a page of an ordered list whenever it has changed.
#include "../service/calls/watched_type.hpp"
#include "ordered.hpp"
#include <boost/asio/use_awaitable.hpp>

namespace dunlin::web {

class ordered_list::whole_feed : public feed {
protected:
    ordered_list const list_;
    query_body watched_ = list_.what_;
    std::shared_ptr<reported_page> reported_ = std::make_shared<reported_page>();
    std::string json_;

    awaitable<std::optional<index_page>> next_page() {
        using answer = void(boost::system::error_code, std::optional<index_page>);
        co_return co_await wait_for<answer>(boost::asio::use_awaitable, watched_.next(reported_));
    }

public:
    explicit whole_feed(ordered_list list) : list_(std::move(list)) {}

    /// Runs the query once and discards the rows. This throws if the index cannot be built, so the client gets an error
    /// before the watch begins.
    awaitable<void> begin() override {
        using answer = void(boost::system::error_code, index_page);
        auto const page = co_await wait_for<answer>(boost::asio::use_awaitable, watched_.reading());
        if (!page.exact) throw boost::system::system_error(node_errc::object_unknown);
    }
    awaitable<bool> changed() override {
        auto found = co_await next_page();
        if (found) json_ = co_await list_.json_of(std::move(*found));
        co_return found.has_value();
    }
    awaitable<void> read(std::string& out) override {
        out += json_;
        co_return;
    }
};

/// Reports the page that there would be without hidden rows. It watches a window of the index that is larger than the
/// page. Once that has too few allowed rows, it watches the type instead, where a hidden change costs one question.
class ordered_list::allowed_feed final : public whole_feed {
    wanted_rows wanted_;                        // the page, the skipped rows before it, and one row behind it
    allowed_page found_;                        // these rows
    std::optional<service::watched_type> type_; // empty while the window is enough

    static awaitable<row_batch> all_of(index_page const& window) {
        row_batch batch;
        batch.rows = window.rows;
        batch.is_exact = window.exact;
        co_return batch;
    }

    /// A new watch has no backlog, so one search serves all changes so far.
    awaitable<void> search_index() {
        type_.emplace(list_.in_, list_.type_->name());
        co_await type_->begin_watch();
        auto const read = list_.source();
        found_ = co_await allowed_rows(read, wanted_, *list_.only_);
    }

    awaitable<bool> follow_window() {
        auto const window = co_await next_page();
        if (!window) co_return false;
        row_source const read = [&](auto const&, std::size_t) { return all_of(*window); };
        found_ = co_await allowed_rows(read, wanted_, *list_.only_);
        if (found_.rows.size() == wanted_.limit || window->rows.size() < watched_.range().limit) co_return true;
        reported_.reset();
        co_await search_index();
        co_return true;
    }

    awaitable<bool> follow_type() {
        for (bool matters = false; !matters;) {
            auto const change = co_await type_->next_change();
            if (!change) co_return false;
            matters = change->key.empty() || std::ranges::count(found_.rows, change->key, &index_row::key) > 0;
            if (!matters) matters = co_await list_.only_->allows_key(change->key);
        }
        co_await search_index();
        co_return true;
    }

    allowed_page shown() const {
        auto page = found_;
        page.has_more = page.rows.size() == wanted_.limit;
        if (page.has_more) page.rows.pop_back();
        auto const skip = std::min(list_.wanted_.skip, page.rows.size());
        page.rows.erase(page.rows.begin(), page.rows.begin() + std::ptrdiff_t(skip));
        return page;
    }

public:
    explicit allowed_feed(ordered_list list) : whole_feed(std::move(list)) {
        constexpr std::size_t spare_rows = 100, window_max = 2000;
        wanted_.after = list_.wanted_.after;
        wanted_.limit = list_.wanted_.skip + list_.wanted_.limit + 1;
        wanted_.may_end_early = false;
        watched_.range().skip = 0;
        watched_.range().limit = std::min(wanted_.limit + spare_rows, window_max);
    }

    awaitable<bool> changed() override {
        for (;;) {
            auto following = type_ ? follow_type() : follow_window();
            bool const goes_on = co_await std::move(following);
            if (!goes_on) co_return false;
            auto const page = shown();
            std::string const json = co_await list_.json_of(page, page.rows.size());
            if (std::exchange(json_, json) != json) co_return true;
        }
    }
};

std::unique_ptr<feed> ordered_list::watch() const {
    if (only_) return std::make_unique<allowed_feed>(*this);
    return std::make_unique<whole_feed>(*this);
}

} // namespace dunlin::web
