// Ask spaces: calls a function for each open space of a node, on the executor of that space, and collects the results.
#pragma once
#include "../call/while_alive.hpp"
#include "node_body.hpp"

namespace dunlin {

/// `done` gets the results by the name of the space, on the node's executor. It is not called if the node is gone.
template <class F, class Done> void ask_spaces(node_body& node, F f, Done done) {
    using results = std::map<std::string, std::invoke_result_t<F&, space_body&>>;
    auto const all = std::make_shared<results>();
    auto const finish = std::make_shared<Done>(std::move(done));
    for (auto const& [name, s] : node.spaces())
        boost::asio::post(s->executor(), [=, s = s, count = node.spaces().size(), to = node.executor(),
                                          weak = node.weak_from_this()]() mutable {
            boost::asio::post(to, while_alive(weak, [all, finish, count, name = s->name(), result = f(*s)] {
                                  all->emplace(name, result);
                                  if (all->size() == count) (*finish)(*all);
                              }));
        });
}

} // namespace dunlin
