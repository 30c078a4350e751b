#include "rounds.hpp"
#include <algorithm>

namespace dunlin {

id_vector named_entries(heads const& known, version_vector const& some) {
    id_vector named;
    for (std::uint32_t s = 0; s < known.size(); ++s)
        if (known[s].number && some[s]) named.push_back({known.table().id(s), some[s]});
    std::ranges::sort(named);
    return named;
}

bool includes_entries(heads const& known, version_vector const& some, std::uint64_t closing, id_vector const& named) {
    auto const has = [&](writer_number const& x) {
        auto const slot = known.table().find(x.writer);
        return known.closed().contains(x.writer) || (slot != writers::none && some[slot] >= x.number);
    };
    return known.closed().closing() >= closing && std::ranges::all_of(named, has);
}

void rounds::begin(std::uint64_t ticket) {
    question_ = {ticket, 0, known_.closed().closing(), named_entries(known_, known_.applied())};
    awaits_own_ = true;
    answers_.clear();
}

void rounds::receive(peer_number from, word::answer answer) {
    if (answer.ticket == question_.ticket) answers_.insert_or_assign(from, std::move(answer));
}

std::vector<word::answer> rounds::take_answers() {
    std::vector<word::answer> counted;
    std::erase_if(answers_, [&](auto& one) {
        auto& answer = one.second;
        bool const counts = includes_entries(known_, known_.applied(), answer.closing, answer.vector);
        if (counts) counted.push_back(answer);
        return counts;
    });
    return counted;
}

bool rounds::take_own_answer() { return awaits_own_ && has_on_disk(question_) && std::exchange(awaits_own_, false); }

/// Old questions stay, so that a node whose disk is always behind still answers now and then.
bool rounds::receive(peer_number from, word::ask question) {
    constexpr std::size_t questions_max = 4;
    bool const is_repeated = std::exchange(last_tickets_[from], question.ticket) == question.ticket;
    auto& waiting = questions_[from];
    if (!waiting.empty() && (is_repeated || waiting.size() == questions_max)) waiting.pop_back();
    waiting.push_back(std::move(question));
    return is_repeated;
}

std::vector<std::pair<peer_number, word::answer>> rounds::take_due(std::uint64_t flags) {
    std::vector<std::pair<peer_number, word::answer>> due;
    for (auto& [peer, waiting] : questions_) {
        auto const lacking = std::ranges::find_if_not(waiting, [this](auto& q) { return has_on_disk(q); });
        if (lacking == waiting.begin()) continue;
        due.emplace_back(peer, word::answer{std::prev(lacking)->ticket, flags, own_, known_.closed().closing(),
                                            named_entries(known_, on_disk_)});
        waiting.erase(waiting.begin(), lacking);
    }
    std::erase_if(questions_, [](auto& one) { return one.second.empty(); });
    return due;
}

void rounds::peer_down(peer_number p) {
    answers_.erase(p);
    questions_.erase(p);
    last_tickets_.erase(p);
}

} // namespace dunlin
