#include "result_queue.hpp"
#include <algorithm>

namespace dunlin::sharding {

namespace {
std::size_t size_in_queue(call_message const& result) { return sizeof result + result.payload.size(); }
} // namespace

bool result_queue::add(call_message result) {
    constexpr std::size_t small_max = 32 << 10;
    if (bytes_ + result.payload.size() > call_message::result_max) return false;
    bytes_ += size_in_queue(result);
    if (result.payload.size() <= small_max)
        small_.push_back(std::move(result));
    else
        large_.push_back({std::move(result)});
    return true;
}

void result_queue::remove(std::uint64_t id) {
    auto const found = std::ranges::find(large_, id, [](waiting const& one) { return one.result.id; });
    if (found == large_.end()) return;
    bytes_ -= size_in_queue(found->result);
    large_.erase(found);
}

void result_queue::piece_was_taken() {
    if (pieces_on_the_way_) --pieces_on_the_way_;
}

std::optional<call_message> result_queue::next() {
    constexpr std::size_t piece_bytes = 256 << 10, pieces_max = 8;
    if (unconfirmable_ >= piece_bytes) {
        unconfirmable_ = 0;
        ++pieces_on_the_way_;
        return call_message{call_message::piece};
    }
    if (!small_.empty() && pieces_on_the_way_ < pieces_max) {
        auto first = std::move(small_.front());
        small_.pop_front();
        bytes_ -= size_in_queue(first);
        unconfirmable_ += size_in_queue(first);
        return first;
    }
    if (large_.empty()) return std::nullopt;
    auto& [result, sent] = large_.front();
    if (sent == result.payload.size()) {
        call_message last{result.kind, result.id};
        remove(last.id);
        return last;
    }
    if (pieces_on_the_way_ >= pieces_max / 2) return std::nullopt;
    ++pieces_on_the_way_;
    call_message piece{call_message::piece, result.id, result.payload.substr(sent, piece_bytes)};
    sent += piece.payload.size();
    return piece;
}

} // namespace dunlin::sharding
