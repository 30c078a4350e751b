#include "result_queue.hpp"
#include <algorithm>

namespace dunlin::sharding {

bool result_queue::add(call_message result) {
    if (bytes_ + result.payload.size() > call_message::result_max) return false;
    bytes_ += result.payload.size();
    results_.push_back({std::move(result)});
    return true;
}

void result_queue::remove(std::uint64_t id) {
    auto const found = std::ranges::find(results_, id, [](waiting const& one) { return one.result.id; });
    if (found == results_.end()) return;
    bytes_ -= found->result.payload.size();
    results_.erase(found);
}

void result_queue::piece_was_taken() {
    if (pieces_on_the_way_) --pieces_on_the_way_;
}

std::optional<call_message> result_queue::next() {
    constexpr std::size_t piece_bytes = 256 << 10, pieces_max = 4;
    if (results_.empty()) return std::nullopt;
    auto& [result, sent] = results_.front();
    if (sent == result.payload.size()) {
        call_message last{result.kind, result.id};
        remove(last.id);
        return last;
    }
    if (pieces_on_the_way_ == pieces_max) return std::nullopt;
    ++pieces_on_the_way_;
    call_message piece{call_message::piece, result.id, result.payload.substr(sent, piece_bytes)};
    sent += piece.payload.size();
    return piece;
}

} // namespace dunlin::sharding
