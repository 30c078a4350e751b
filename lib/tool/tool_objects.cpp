#include "tool_objects.hpp"
#include "../../crdt/json/parse_json.hpp"
#include "../../net/explain.hpp"
#include "../../net/system/crypto.hpp"
#include "../call/while_alive.hpp"
#include "tool_changes.hpp"
#include <boost/asio/bind_executor.hpp>
#include <boost/json/array.hpp>

namespace dunlin {

namespace {
std::string json_of(any_ref const& o) { return o.exists() ? o.json() : "null"; }

/// If the operation does not take its value, tries `word` as a string. The first error is the more useful one.
void change_or_take_word(any_ref const& o, operation one, boost::json::value const* word) {
    try {
        o.change(one);
    } catch (boost::system::system_error const& first) {
        if (first.code() != crdt_errc::bad_operation || !word || !word->is_string()) throw;
        one.argument = *word;
        try {
            o.change(one);
        } catch (boost::system::system_error const&) { throw first; }
    }
}
} // namespace

std::string tool_objects::text_of(boost::system::system_error const& e) {
    auto subject = subject_of(e);
    bool is_about_operation = e.code() == crdt_errc::bad_operation || e.code() == crdt_errc::too_few_rights;
    if (is_about_operation && !subject.empty()) return subject;
    return e.code().message() + (subject.empty() ? "" : ": " + subject);
}

std::string tool_objects::mark_of(std::string_view json) { return std::to_string(hash64(json)); }

/// Wraps `f` in a handler that runs on the executor of the space, and does nothing if this object is gone.
template <class F> auto tool_objects::on_space(F f) {
    return boost::asio::bind_executor(all_.space().executor(), while_alive(std::weak_ptr(alive_), std::move(f)));
}

void tool_objects::set(std::string const& type, std::string const& key, std::string const& operations,
                       std::string const& words, reply done) {
    all_.open(type, key,
              on_space([this, operations, words, done, asked = time_.steady_now()](boost::system::error_code ec,
                                                                                   any_ref const& o) {
                  if (ec) return done({true, ec.message()});
                  if (auto const late = refusal_after(time_.steady_now() - asked)) return done(*late);
                  receipt made;
                  try {
                      auto const all = read_operations(operations);
                      auto const typed = parse_json(words, ec);
                      made = all_.space().atomic([&] {
                          for (std::size_t k = 0; k < all.size(); ++k)
                              change_or_take_word(o, all[k],
                                                  typed.is_array() ? typed.get_array().if_contains(k) : nullptr);
                      });
                  } catch (boost::system::system_error const& e) { return done({true, text_of(e)}); }
                  made.saved(on_space([o, done](boost::system::error_code failed) {
                      done(failed ? unconfirmed_change(failed) : tool_reply{false, json_of(o)});
                  }));
              }));
}

void tool_objects::watch(std::string const& type, std::string const& key, std::string const& seen, reply done) {
    all_.open(type, key, on_space([this, seen, done](boost::system::error_code ec, any_ref const& o) {
                  if (ec) return done({true, ec.message()});
                  if (waiting_.size() >= waiting_max)
                      return done({true, "this node is watched by " + std::to_string(waiting_max) +
                                             " tools already; end one of them"});
                  waiting_.push_front({o.watch(), seen, done, time_.make_timer(all_.space().executor())});
                  auto at = waiting_.begin();
                  at->limit->expires_after(std::chrono::seconds(20), [this, at] { answer(at, {false, {}}); });
                  next(at);
              }));
}

/// Answers the request `at` as soon as the object's JSON differs from what the tool has seen. If the handler below gets
/// operation_aborted, the wait was cancelled and `at` is already erased. So the handler must not use `at` then.
void tool_objects::next(place at) {
    at->changes.next(on_space([this, at](boost::system::error_code ec, std::optional<std::string> const& json) {
        if (ec == boost::asio::error::operation_aborted) return;
        if (ec) return answer(at, {true, ec.message()});
        if (!json) return answer(at, {true, "the node stops"});
        mark_of(*json) == at->seen ? next(at) : answer(at, {false, *json});
    }));
}

void tool_objects::answer(place at, tool_reply r) {
    auto done = std::move(at->done);
    waiting_.erase(at);
    done(std::move(r));
}

} // namespace dunlin
