// Wrapper `blog` for code fragments of the manual. The fragment runs in a coroutine, whose node has four articles.
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <cassert>
#include <dunlin/dunlin.hpp>

struct article {
    dunlin::latest<std::string> title;
    dunlin::indexed<dunlin::latest<std::string>> author;
    dunlin::indexed<dunlin::set<std::string>> tags;
    dunlin::indexed<dunlin::counter> likes;
    dunlin::indexed<dunlin::latest<std::optional<int>>> year;
};
DUNLIN_OBJECT(article, title, author, tags, likes, year)

dunlin::awaitable<void> write(dunlin::node& node, std::string key, std::string author, std::string tag, int likes) {
    dunlin::ref<article> const a = co_await node.open<article>(key);
    a->author = author;
    a->tags.insert(tag);
    a->likes += likes;
    if (likes) a->year = 2026;
}

dunlin::awaitable<void> show(dunlin::node& node) {
    co_await write(node, "coroutines", "ada", "cpp", 9);
    co_await write(node, "templates", "bob", "cpp", 2);
    co_await write(node, "birds", "bob", "nature", 0);
    co_await write(node, "bread", "cy", "food", 30);
    //@fragment
    co_await node.stop();
}

int main() {
    boost::asio::io_context io;
    dunlin::node node{io.get_executor(), dunlin::options().data(":memory:")};
    boost::asio::co_spawn(io, show(node), [](std::exception_ptr const& failed) {
        if (failed) std::rethrow_exception(failed);
    });
    io.run();
}
