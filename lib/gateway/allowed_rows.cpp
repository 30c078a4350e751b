#include "allowed_rows.hpp"
#include "target.hpp"
#include <unordered_set>

namespace dunlin::web {

namespace {
constexpr std::size_t hidden_least = 10'000, hidden_run = 1000, batch_rows = 1000, page_object_bytes = 4 << 20;

class row_filter {
    wanted_rows const& wanted_;
    permit const& only_;
    allowed_page page_;
    std::unordered_set<std::string> keys_; // of the page: a row that moves may be in two batches
    std::optional<index_row> after_ = wanted_.after;
    std::optional<listing_secrets> secrets_; // fetched only if needed
    bool may_end_early_ = wanted_.may_end_early;
    std::size_t hidden_ = 0, object_bytes_ = 0;
    std::size_t run_ = 0; // hidden rows in a row, beyond the bound
    index_row run_start_;

    /// A bookmark only saves work, so the page is also right without it.
    void resume() {
        for (auto const& key : secrets_->keys) {
            auto const found = bookmark::read(wanted_.resume, key, wanted_.listing);
            if (!found || found->passed > wanted_.skip) continue;
            after_ = found->place;
            page_.skipped = found->passed;
            return;
        }
        // Otherwise a client that asks the nodes in turn would never get on.
        if (secrets_->peers_have_others) may_end_early_ = false;
    }

    bool is_full_before(index_row const& row) const {
        if (page_.rows.size() < wanted_.limit && object_bytes_ <= page_object_bytes) return false;
        return !wanted_.keeps_ties || row.value != page_.rows.back().value;
    }

    bool ends_at_hidden(index_row const& row) {
        if (!may_end_early_ || !secrets_ || double(hidden_) <= double(hidden_least) * (1 + secrets_->fraction))
            return false;
        if (!page_.rows.empty()) return true;
        if (run_++ == 0) run_start_ = row;
        if (run_ < hidden_run) return false;
        run_ = 0;
        auto const mark = bookmark::between(run_start_, row, page_.skipped, wanted_.numbers);
        if (mark) page_.resume = mark->text(secrets_->keys.front(), secrets_->nonce, wanted_.listing);
        return mark.has_value();
    }

    /// Returns true if the page ends within this batch.
    awaitable<bool> take(row_batch& batch) {
        for (std::size_t k = 0; k < batch.rows.size(); ++k) {
            auto const& row = batch.rows[k];
            bool const is_allowed = co_await only_.allows_key(row.key);
            if (!is_allowed) {
                if (++hidden_ == hidden_least) secrets_ = co_await only_.secrets();
                if (ends_at_hidden(row)) co_return true;
                continue;
            }
            run_ = 0;
            if (page_.skipped < wanted_.skip) {
                ++page_.skipped;
                continue;
            }
            if (!keys_.insert(row.key).second) continue;
            if (is_full_before(row)) co_return true;
            page_.rows.push_back(row);
            if (batch.objects.empty()) continue;
            bool const may_read = co_await only_.allows_reading(row.key);
            object_bytes_ += page_.objects.emplace_back(may_read ? std::move(batch.objects[k]) : "null").size();
        }
        co_return false;
    }

public:
    row_filter(wanted_rows const& wanted, permit const& only) : wanted_(wanted), only_(only) {}

    /// Reads on until the page is full and one more row is allowed, so that `has_more` tells nothing of hidden rows.
    awaitable<allowed_page> fill_from(row_source const& read) {
        if (!wanted_.resume.empty()) {
            secrets_ = co_await only_.secrets();
            resume();
        }
        for (auto count = std::min(wanted_.skip, batch_rows) + std::min(wanted_.limit, batch_rows) + 1;;
             count = batch_rows) {
            row_batch batch = co_await read(after_, count);
            page_.is_exact = page_.is_exact && batch.is_exact;
            page_.has_more = co_await take(batch);
            if (page_.has_more || !batch.has_more) co_return std::move(page_);
            after_ = std::move(batch.rows.back());
        }
    }
};
} // namespace

awaitable<allowed_page> allowed_rows(row_source const& read, wanted_rows const& wanted, permit const& only) {
    row_filter filter(wanted, only);
    co_return co_await filter.fill_from(read);
}

std::string link_position(std::size_t skip, std::string const& resume) {
    return (skip ? "&cursor=" + std::to_string(skip) : "") + (resume.empty() ? "" : "&resume=") +
           percent_encoded(resume);
}

} // namespace dunlin::web
