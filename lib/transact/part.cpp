// Part: a transaction that a program begins inside of another one.
#include "../../net/explain.hpp"
#include "../call/refusal.hpp"
#include "attempt.hpp"

namespace dunlin::transacting {

attempt::part::part(std::shared_ptr<attempt> of, bool has_id, bool is_read_only)
    : of_(std::move(of)), first_changes_(of_->first_changes_), content_(content()), is_read_only_(is_read_only) {
    if (has_id) throw_bad_call("transact_once() is called inside of another transaction; give the id to that one");
}

attempt::part::~part() {
    if (!of_ || !may_have_changed()) return;
    of_->spoil(std::make_exception_ptr(boost::system::system_error(
        bad_call("the transaction was undone, because one inside of it has failed or returned false, and may have made "
                 "changes; let that one return dunlin::keep_changes(false), or let its failure end the outer one"))));
}

void attempt::part::end(bool keeps_changes) {
    if (is_read_only_ && (first_changes_ != of_->first_changes_ || content_ != content()))
        throw_bad_call("a read-only transaction has changed something; use transact()");
    if (keeps_changes || is_read_only_) of_.reset();
}

/// A field reports only its first change, so the objects that were changed before must be compared. With many of them
/// this gives nothing, because a loop over parts would take quadratic time.
std::optional<std::string> attempt::part::content() const {
    constexpr std::size_t objects_max = 64;
    std::string all;
    for (std::size_t objects = 0; auto const& [name, changes] : of_->changes_) {
        if ((objects += changes.all().size()) > objects_max) return std::nullopt;
        for (auto const* const one : changes.all()) all += fingerprint(one->get());
    }
    return all;
}

bool attempt::part::may_have_changed() const {
    return first_changes_ != of_->first_changes_ || !content_ || content_ != content();
}

} // namespace dunlin::transacting
