// Words: `dunlin set` and `dunlin erase` as write requests.
//
//   set SPACE TYPE KEY OPERATIONS WORDS    ->  the object, or null
//   erase SPACE TYPE KEY                   ->  {"erased":1}, or 0 if there was none
#include "../../space/space_body.hpp"
#include "../in_space/space_place.hpp"
#include "../write_request.hpp"

namespace dunlin::service {

awaitable<std::string> write_words(query_scope in, std::vector<std::string> words) {
    bool const erases = words.at(0) == "erase";
    write_request r{words.at(2), words.at(3), erases ? write_action::erase : write_action::change};
    r.confirm = confirmation::saved;
    r.shows_json = !erases;
    if (!erases) r.change = json_operations{words.at(4) + ' ', words.at(5)}; // an empty text is no JSON
    r.may_begin = [here = in.storage().beside(in), arrived = in.storage().beside(in).body()->context().now()] {
        return in_space::refuse_if_late(here, arrived), true; // it stays here; a call to a holder has its own deadline
    };
    try {
        auto const done = co_await write(in, r);
        if (erases) co_return done.existed ? R"({"erased":1})" : R"({"erased":0})";
        co_return done.exists ? done.json.value_or("null") : "null";
    } catch (unconfirmed const& e) { in_space::throw_unsaved(e.code()); }
}

} // namespace dunlin::service
