#include "scan.hpp"
#include "../../net/explain.hpp"
#include "../call/awaited.hpp"
#include "../space/core/index/index.hpp"
#include "../space/core/index/index_shape.hpp"
#include "../space/space_body.hpp"

namespace dunlin::service {

namespace {
class scan_result {
public:
    std::int64_t read_to = -1;

    explicit scan_result(query_plan plan) : plan_(std::move(plan)), of_part_(plan_.range) {
        of_part_.skip = 0;
        of_part_.limit = counts() ? SIZE_MAX : rows_needed(plan_.range);
        of_part_.wants_total = true;
        if (counts()) of_part_.result = index_result::counts;
    }

    void add(std::vector<std::shared_ptr<object>> const& objects, bool is_exact) {
        object_index part;
        object_terms terms;
        for (auto const& o : objects) {
            if (!o->shows()) continue;
            read_terms(plan_.shape, *o, terms);
            part.put(o->key, terms, false);
        }
        auto found = part.page(of_part_);
        page_.exact = page_.exact && is_exact;
        if (counts()) {
            for (auto const& row : found.rows) sums_[row.value] += count_in(row);
            return;
        }
        page_.first += found.first;
        page_.total += found.total;
        auto& rows = page_.rows;
        auto const added = rows.insert(rows.end(), std::make_move_iterator(found.rows.begin()),
                                       std::make_move_iterator(found.rows.end()));
        std::inplace_merge(rows.begin(), added, rows.end(), index_order{of_part_.descending});
        rows.resize(std::min(rows.size(), of_part_.limit));
    }

    std::size_t values() const { return sums_.size(); }

    index_page finish() {
        auto& rows = page_.rows;
        for (auto const& [value, count] : sums_) rows.push_back(counted_row(value, count));
        if (plan_.range.result == index_result::most_frequent) {
            frequent_values best(plan_.range);
            best.add(std::move(rows));
            auto found = best.finish();
            found.exact = page_.exact;
            return found;
        }
        if (counts()) page_.total = rows.size();
        auto const skipped = std::min(plan_.range.skip, rows.size());
        rows.erase(rows.begin(), rows.begin() + std::ptrdiff_t(skipped));
        rows.resize(std::min(rows.size(), plan_.range.limit));
        page_.first += skipped;
        return std::move(page_);
    }

private:
    query_plan plan_;
    index_range of_part_;
    index_page page_;
    std::map<std::string, std::size_t> sums_;

    bool counts() const { return plan_.range.result != index_result::rows; }
};
} // namespace

awaitable<index_page> scan(space in, object_type& type, query_plan plan) {
    constexpr std::size_t page_objects = 512, values_max = 100'000;
    auto const result = std::make_shared<scan_result>(std::move(plan));
    auto const step = [&](auto done) {
        auto const add = [result, done = posted_to(in.executor(), done)](
                             boost::system::error_code ec, auto const& objects, std::int64_t last, bool end) {
            // A page with an unknown object still has the others. A failed read has none, and does not advance.
            bool const lacks_some = ec == node_errc::object_unknown && last > result->read_to;
            result->add(objects, !lacks_some);
            result->read_to = end ? std::int64_t(hash_max) : last;
            done(lacks_some ? boost::system::error_code() : ec);
        };
        in.body()->lister().list(&type, result->read_to, page_objects, add);
    };
    while (result->read_to < std::int64_t(hash_max)) {
        co_await awaited(step);
        if (result->values() > values_max)
            throw boost::system::system_error(
                reworded(node_errc::memory_full, "a scan counts at most 100,000 different values; use an index"));
    }
    co_return result->finish();
}

} // namespace dunlin::service
