// Tool objects: changes and watches objects for tools (`dunlin set`, `dunlin watch`). It handles these requests:
//
//   ["set", type, key, operations]     makes the changes, waits until they are saved, and answers with the object
//   ["set", ..., operations, words]    the same; `words` is a JSON list with the text of each value, which is taken as
//                                      a string if the field does not take the value
//   ["watch", type, key, seen]         answers with the object as soon as the hash of its JSON differs from `seen`
//
// crdt/type/operation.hpp describes the operations. If a watched object does not change for 20 s, the answer is an
// empty text, and the tool asks again. So a node forgets a tool at most 20 s after the tool has gone.
// Bounds   At most 24 tools may wait for a change.
// Threads  It runs on the executor of the space.
#pragma once
#include "../../net/mesh/tool.hpp"
#include "../any_objects.hpp"
#include <list>

namespace dunlin {

class tool_objects {
public:
    using reply = std::function<void(tool_reply)>;
    static constexpr std::size_t waiting_max = 24;

    tool_objects(space in, clock& time) : all_(std::move(in)), time_(time) {}

    void set(std::string const& type, std::string const& key, std::string const& operations, std::string const& words,
             reply done);
    void watch(std::string const& type, std::string const& key, std::string const& seen, reply done);
    /// Returns the hash that a tool passes as `seen` after it has received this JSON.
    static std::string mark_of(std::string_view json);
    /// Returns the message for the user. For a bad operation it says what is wrong, otherwise it names the error.
    static std::string text_of(boost::system::system_error const& e);

private:
    /// One `watch` request that waits for a change.
    struct waiting {
        any_watch changes;
        std::string seen;
        reply done;
        std::unique_ptr<timer> limit;
    };
    using place = std::list<waiting>::iterator;

    any_objects all_;
    clock& time_;
    std::list<waiting> waiting_;
    std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);

    template <class F> auto on_space(F f);
    void next(place at);
    void answer(place at, tool_reply r);
};

} // namespace dunlin
