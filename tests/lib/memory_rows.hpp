// Memory rows: the rows and the names of a file, in memory. A write is applied at once. Its answer, and the answers to
// reads, come when the test calls run().
#pragma once
#include <algorithm>
#include <deque>
#include <dunlin/lib/object/row_access.hpp>
#include <dunlin/lib/store/name_numbers.hpp>
#include <dunlin/lib/store/store_error.hpp>
#include <map>

namespace dunlin {

class memory_rows final : public row_access, public name_numbers {
public:
    boost::system::error_code error; // if set, writes and listings fail with it
    bool wants_fold = false;         // returned in the answer to each write

    /// The row of an object. It is absent if it was never written.
    object_state& row(object_name const& name) { return rows_[{name.space, name.hash, name.type, name.key}]; }
    /// The keys in a space of the file, in the order of their hashes.
    std::vector<std::string> keys(std::uint32_t space) const {
        std::vector<std::string> all;
        for (auto& item : page({space, 0, -1, rows_.size()}).items) all.push_back(item.key);
        return all;
    }
    list_page page(list_query const& query) const {
        list_page found{{}, 0, true};
        for (auto& [name, state] : rows_) {
            auto& [space, hash, type, key] = name;
            if (space != query.space || (query.type && type != query.type)) continue;
            if (state.is == row_presence::absent || std::int64_t(hash) <= query.after) continue;
            found.end = found.items.size() < query.count_max;
            if (!found.end) break;
            found.items.push_back({type, hash, key, state});
        }
        return found;
    }

    // ---- answers
    void post(std::function<void()> f) { due_.push_back(std::move(f)); }
    bool run_one() {
        if (due_.empty()) return false;
        auto f = std::move(due_.front());
        due_.pop_front();
        f();
        return true;
    }
    void run() {
        while (run_one()) {}
    }
    /// Drops all pending answers, as if the program had ended.
    void drop_answers() { due_.clear(); }

    // ---- row_access
    void write(store_write write, write_handler then) override {
        if (!error) apply(write);
        post([then = std::move(then), r = write_result{error, 0, 0, wants_fold}] { then(r); });
    }
    void write_cold(type_and_key const&, store_write w, write_handler then) override { write(std::move(w), then); }
    void write_other(store_write w, write_handler then) override { write(std::move(w), then); }
    void erase_all(std::uint32_t space, std::function<void(bool)> then) override {
        std::erase_if(rows_, [&](auto& row) { return std::get<0>(row.first) == space; });
        post([then = std::move(then)] { then(true); });
    }
    std::size_t queued_bytes() const override { return 0; }
    void when_written(std::function<void()> then) override { post(std::move(then)); }
    /// Reads a page of the space's own rows. This class keeps them under the space number 1.
    void read_page(list_query query, page_reader then) override {
        query.space = 1;
        list(query, std::move(then));
    }
    void list(list_query query, page_reader then) override {
        post([this, query, then = std::move(then)] { then(error, error ? list_page() : page(query)); });
    }
    void load(std::vector<object_name> const& names, std::function<void(std::vector<object_state>&&)> then) override {
        post([this, names, then = std::move(then)] {
            std::vector<object_state> found;
            for (auto& name : names) found.push_back(row(name));
            then(std::move(found));
        });
    }

    // ---- name_numbers
    std::uint32_t intern(name_kind kind, bytes_view bytes) override {
        auto& all = names_.at(std::size_t(kind));
        auto at = std::size_t(std::find(all.begin(), all.end(), bytes) - all.begin());
        if (at == all.size()) all.emplace_back(bytes);
        return std::uint32_t(at + 1);
    }
    std::string name(name_kind kind, std::uint32_t number) const override {
        auto& all = names_.at(std::size_t(kind));
        return number && number <= all.size() ? all[number - 1] : std::string();
    }

private:
    std::map<std::tuple<std::uint32_t, std::uint64_t, std::uint32_t, std::string>, object_state> rows_;
    std::array<std::vector<std::string>, 4> names_; // by name_kind
    std::deque<std::function<void()>> due_;

    void apply(store_write const& write) {
        if (auto w = std::get_if<state_write>(&write)) row(w->object) = {row_presence::present, 0, w->state, {}};
        if (auto w = std::get_if<erase_write>(&write)) row(w->object) = {};
        if (auto w = std::get_if<delta_write>(&write)) {
            row(w->object).is = row_presence::present;
            row(w->object).deltas += w->deltas;
        }
    }
};

} // namespace dunlin
