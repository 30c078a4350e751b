// The node of 0.3, with rules and stored indexes if it is started as `node services`.
//
// It understands the lines of ../0.3/node.cpp and these. If one fails, the answer is the name of the error.
//
//   sign KEY EMAIL           creates an author                           saved
//   rename KEY EMAIL         changes the unique address                  saved
//   leave KEY                erases the author, and so the stories       saved
//   publish KEY BY PRICE     creates a story with the tags `all` and BY  saved
//   author EMAIL             finds an author                             KEY LANGUAGE
//   stories TAG              queries by an index of two fields           KEY=PRICE of each, the cheapest first, in <>
//   tagged                   counts by value                             TAG=COUNT of the most frequent tag
//   once ID                  pushes a job with this id and payload       saved
#include "../0.2/papers.hpp"
#include "../2026-12/changes.hpp"
#include "blog.hpp"
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/read_until.hpp>
#include <boost/asio/streambuf.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/json.hpp>
#include <iostream>
#include <sstream>
#include <unistd.h>

// In a namespace, the main() of 0.3 is an ordinary function. Nobody calls it.
#pragma GCC diagnostic ignored "-Wreturn-type"
#pragma GCC diagnostic ignored "-Wpragmas"
#pragma GCC diagnostic ignored "-Wunknown-warning-option"
#pragma GCC diagnostic ignored "-Wsubobject-linkage"
namespace release_0_4 {
#include "../0.3/node.cpp"

awaitable<bool> write_blog(dunlin::node& node, std::string line) {
    std::string what, key, value, price;
    std::istringstream(line) >> what >> key >> value >> price;
    auto const set_email = [&](author& a) { a.email = value; };
    auto const fill_story = [&](story& s) {
        s.by = value, s.price = dunlin::decimal(price);
        s.tags.insert("all"), s.tags.insert(value), s.body.append("by " + value);
    };
    if (what == "sign") {
        co_await node.create<author>(key, set_email);
    } else if (what == "publish") {
        co_await node.create<story>(key, fill_story);
    } else if (what == "rename" || what == "leave") {
        dunlin::ref<author> one = co_await node.get<author>(key);
        if (what == "rename") co_await node.update(one, set_email);
        if (what == "leave") one.erase();
    } else if (what == "once") {
        node.queue("mails").push(key, dunlin::unique_job_id(key));
    } else {
        co_return false;
    }
    // In 0.4, only the receipt of a later change covers a create or an update.
    dunlin::ref<note> last = co_await node.open<note>("last line");
    last->text = line;
    co_await node.seal().saved();
    co_return true;
}

awaitable<std::string> answer_to(dunlin::node& node, services& offered, std::string line) {
    std::string what, value, said;
    std::istringstream(line) >> what >> value;
    if (what == "author") {
        dunlin::ref<author> one = co_await node.get(&author::email, value);
        co_return std::string(one.key()) + " " + one->language.value();
    }
    if (what == "stories") {
        auto const cheapest = node.all<story>().where(&story::tags, value).order_by(&story::price);
        auto const rows = co_await cheapest.read();
        for (auto const& row : rows) said += (said.empty() ? "" : " ") + row.key + "=" + row.value.text();
        co_return "<" + said + ">";
    }
    if (what == "tagged") {
        auto const counts = co_await node.all<story>().count_by(&story::tags).limit(1).read();
        co_return counts.empty() ? "none" : counts[0].value + "=" + std::to_string(counts[0].count);
    }
    bool const has_written = co_await write_blog(node, line);
    if (has_written) co_return "saved";
    co_return co_await offered.answer_to(line);
}

awaitable<void> serve_blog(dunlin::node& node, services& offered) {
    for (auto const* name : {"second", "passing", "papers"}) node.space(name);
    node.declare<note, paper, author, story>();
    co_await node.start();
    std::cout << "listening " << node.address() << std::endl;
    boost::asio::posix::stream_descriptor input(node.executor(), ::dup(0));
    boost::asio::streambuf buffer;
    std::istream lines(&buffer);
    for (std::string line, said;;) {
        co_await boost::asio::async_read_until(input, buffer, '\n', boost::asio::use_awaitable);
        std::getline(lines, line);
        if (line == "quit") break;
        try {
            said = co_await answer_to(node, offered, line);
        } catch (boost::system::system_error const& e) {
            said = e.code().message().substr(0, e.code().message().find(':'));
        }
        std::cout << said << std::endl;
    }
    co_await node.stop();
}
} // namespace release_0_4

int main(int count, char**) {
    if (count == 1) return release_0_4::main_of_0_2();
    boost::asio::io_context io;
    dunlin::node node{io.get_executor(), dunlin::options::from_env()};
    release_0_4::services offered(node);
    boost::asio::co_spawn(io, release_0_4::serve_blog(node, offered), [](std::exception_ptr failed) {
        if (failed) std::rethrow_exception(failed);
    });
    io.run();
}
