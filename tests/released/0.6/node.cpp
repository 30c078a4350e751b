// A node with trees, and with more objects than fit in hashed rows. It does what it reads on its standard input.
//
//   DUNLIN_DATA=FILE node
//
//   edit NAME       adds, moves and erases pages, also in a transaction; edits a text and a list    done
//   fill FROM TO    creates the items with these numbers, and erases each tenth of them             done
//   purge           frees what was erased                                                           done
//   report          the workspace, the plan, the items, and what the file has from 0.5              {...}
//   calls           runs the checks of calls.hpp                                                    done
//   quit            stops the node and ends
#include "../0.2/papers.hpp"
#include "calls.hpp"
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

struct sheet {
    dunlin::latest<std::string> title;
    dunlin::text body;
};
DUNLIN_OBJECT(sheet, title, body)

struct workspace {
    dunlin::tree<sheet> pages;
    dunlin::text notes;
    dunlin::list<std::string> stops;
};
DUNLIN_OBJECT(workspace, pages, notes, stops)

struct plan {
    dunlin::tree<dunlin::latest<std::string>> steps;
    dunlin::transactional rule;
};
DUNLIN_OBJECT(plan, steps, rule)

struct item {
    dunlin::indexed<dunlin::latest<std::int64_t>> number;
    dunlin::searchable<dunlin::latest<std::string>> label;
};
DUNLIN_OBJECT(item, number, label)

namespace {
using dunlin::awaitable;
constexpr std::chrono::minutes patience(1);
constexpr std::int64_t items_max = 5000;

template <class Tree, class Fill> void grow(Tree& tree, std::string const& name, Fill fill) {
    auto const add = [&](std::string const& key, std::string const& parent, std::string const& before) {
        fill(tree.add(key, parent, before), key);
    };
    add(name, "", "");
    add(name + ".last", name, "");
    add(name + ".first", name, name + ".last");
    add(name + ".gone", name, "");
    add(name + ".saved", name + ".gone", "");
    add(name + ".lost", name + ".gone", "");
    tree.move(name + ".saved", tree.children().front());
    tree.erase(name + ".gone");
}

awaitable<void> change_plan(dunlin::transaction t, dunlin::space office, std::string name) {
    auto const fill = [&](plan& p) {
        grow(p.steps, name, [](auto step, std::string const& key) { step = "do " + key; });
    };
    dunlin::ref<plan> found = co_await t.in(office).find<plan>("ours");
    if (found) fill(*found);
    if (!found) co_await t.in(office).create<plan>("ours", fill);
}

awaitable<void> edit(dunlin::node& node, std::string name) {
    dunlin::space office = node.space("office");
    auto const step = [&](dunlin::transaction t) { return change_plan(t, office, name); };
    co_await node.transact(step, patience);
    dunlin::ref<workspace> x = co_await office.open<workspace>("ours");
    grow(x->pages, name, [](auto page, std::string const& key) { page->title = key, page->body.append("für " + key); });
    x->notes.insert(0, "draft " + name + " ");
    for (auto const* stop : {"draft", "first", "second"}) x->stops.insert(0, stop + (" of " + name));
    co_await office.seal().saved();
    x->notes.erase(0, 6), x->stops.erase(2), x->stops.move(0, x->stops.size() - 1);
    co_await office.seal().saved();
}

awaitable<void> fill(dunlin::space items, std::int64_t from, std::int64_t to) {
    for (auto n = from; n < to; ++n) {
        dunlin::ref<item> x = co_await items.open<item>(std::to_string(n));
        x->number = n, x->label = n % 500 == 1 ? "rare bird" : "";
    }
    co_await items.seal().saved();
    for (auto n = from; n < to; n += 10) {
        dunlin::ref<item> x = co_await items.open<item>(std::to_string(n));
        x.erase();
    }
    co_await items.seal().saved();
}

/// One string, so that a comparison also sees the order.
template <class Tree, class Show> std::string outline(Tree const& tree, Show show) {
    std::string all;
    for (auto const& [key, parent] : tree.items()) all += parent + "/" + key + "=" + show(tree[key]) + "; ";
    return all;
}

/// It finds the items in each way that the file offers: by their keys, by a listing, and by both indexes.
awaitable<void> report_items(dunlin::space items, boost::json::object& all) {
    std::int64_t sum = 0;
    for (std::int64_t n = 0; n < items_max; ++n) {
        dunlin::ref<item> x = co_await items.open<item>(std::to_string(n));
        sum += x->number.value();
    }
    std::string const digest = co_await items.digest();
    auto const late = items.all<item>().where(dunlin::the(&item::number) >= 4000);
    auto const rare = items.all<item>().where(dunlin::the(&item::label).search("bird"));
    std::size_t const late_count = co_await late.count();
    std::size_t const rare_count = co_await rare.count();
    all["items"] = {{"sum", sum}, {"digest", digest}, {"late", late_count}, {"rare", rare_count}};
}

awaitable<std::string> report(dunlin::node& node) {
    boost::json::object all;
    dunlin::ref<workspace> x = co_await node.space("office").open<workspace>("ours");
    all["pages"] = outline(x->pages, [](sheet const& s) { return s.title.value() + " " + s.body.str(); });
    all["notes"] = x->notes.str();
    std::string stops;
    for (std::string_view stop : x->stops) stops.append(stop).append("; ");
    all["stops"] = stops;
    dunlin::ref<plan> p = co_await node.space("office").open<plan>("ours");
    all["steps"] = outline(p->steps, [](auto const& step) { return step.value(); });
    co_await report_items(node.space("items"), all);

    for (std::string const name : {"main", "second"}) {
        std::string const digest = co_await node.space(name).digest();
        all[name + " digest"] = digest;
    }
    for (std::string const key : {"shared", "large"}) {
        dunlin::ref<paper> old = co_await node.space("papers").open<paper>(key);
        for (auto& [field, content] : shown(*old)) all["papers " + key + " " + field] = content;
    }
    co_return boost::json::serialize(all);
}

awaitable<std::string> answer(dunlin::node& node, std::string line) {
    std::string what, first, second;
    std::istringstream(line) >> what >> first >> second;
    if (what == "report") co_return co_await report(node);
    if (what == "edit") {
        co_await edit(node, first);
    } else if (what == "fill") {
        co_await fill(node.space("items"), std::stoll(first), std::stoll(second));
    } else if (what == "purge") {
        co_await node.purge(patience);
    } else if (what == "calls") {
        co_await calls::check_all(node);
    } else {
        co_return "not understood: " + line;
    }
    co_return "done";
}

awaitable<void> serve(dunlin::node& node) {
    co_await node.start();
    std::cout << "listening " << node.address() << std::endl;
    boost::asio::posix::stream_descriptor input(node.executor(), ::dup(0));
    boost::asio::streambuf buffer;
    std::istream lines(&buffer);
    for (std::string line;;) {
        co_await boost::asio::async_read_until(input, buffer, '\n', boost::asio::use_awaitable);
        std::getline(lines, line);
        if (line == "quit") break;
        std::string const said = co_await answer(node, line);
        std::cout << said << std::endl;
    }
    co_await node.stop();
}
} // namespace

int main() {
    boost::asio::io_context io;
    dunlin::node node{io.get_executor(), dunlin::options::from_env()};
    node.on_alarm([](std::string const& text) { std::cerr << "alarm: " << text << std::endl; });
    boost::asio::co_spawn(io, serve(node), [](std::exception_ptr failed) {
        if (failed) std::rethrow_exception(failed);
    });
    io.run();
}
