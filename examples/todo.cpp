// To-do: a list that two people reorder, also while they are disconnected. Each call is a process that opens its file:
// todo, todo add TEXT, todo move FROM TO, or todo watch, which lets others join.
// docs/guides/recipes/todo.md explains it.
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <dunlin/dunlin.hpp>
#include <iostream>

struct plan {
    dunlin::list<std::string> tasks;
};
DUNLIN_OBJECT(plan, tasks)

void print(plan const& p) {
    std::cout << "To do:";
    for (auto task : p.tasks) std::cout << " " << task;
    std::cout << std::endl;
}

boost::asio::awaitable<void> run(dunlin::node& node, std::vector<std::string> words) {
    dunlin::ref<plan> today = co_await node.open<plan>("today");
    if (words[0] == "add") today->tasks.push_back(words.at(1));
    if (words[0] == "move") today->tasks.move(std::stoul(words.at(1)), std::stoul(words.at(2)));
    if (words[0] == "watch") std::cout << node.address() << std::endl;
    print(*today);
    for (auto changes = today.watch(dunlin::saved); words[0] == "watch"; print(*today)) co_await changes.next();
    co_await node.stop();
}

int main(int count, char** arguments) {
    boost::asio::io_context io;
    dunlin::node node{io.get_executor(), dunlin::options::from_env()};
    std::vector<std::string> words(arguments + 1, arguments + count);
    if (words.empty()) words.push_back("show");
    boost::asio::co_spawn(io, run(node, words), [](std::exception_ptr e) {
        if (e) std::rethrow_exception(e);
    });
    io.run();
}
