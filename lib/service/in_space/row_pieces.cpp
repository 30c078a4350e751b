#include "row_pieces.hpp"
#include <algorithm>
#include <list>
#include <mutex>

namespace dunlin {

namespace {
struct unfinished_row {
    std::string id, text;
};
std::mutex unfinished_rows_mutex;
std::list<unfinished_row> unfinished_rows; // the newest first
} // namespace

void add_row_piece(std::string const& id, std::size_t at, std::string_view piece) {
    constexpr std::size_t rows_max = 64, bytes_max = 512 << 20;
    std::lock_guard const lock(unfinished_rows_mutex);
    auto row = std::ranges::find(unfinished_rows, id, &unfinished_row::id);
    if (row == unfinished_rows.end()) row = unfinished_rows.insert(unfinished_rows.begin(), {id, {}});
    if (row->text.size() == at) row->text += piece;
    std::size_t rows = 0, bytes = 0;
    std::erase_if(unfinished_rows, [&](unfinished_row const& one) {
        bytes += one.id.size() + one.text.size();
        return ++rows > rows_max || bytes > bytes_max;
    });
}

std::string take_row_pieces(std::string const& id) {
    std::lock_guard const lock(unfinished_rows_mutex);
    auto const row = std::ranges::find(unfinished_rows, id, &unfinished_row::id);
    if (row == unfinished_rows.end()) return {};
    auto text = std::move(row->text);
    unfinished_rows.erase(row);
    return text;
}

} // namespace dunlin
