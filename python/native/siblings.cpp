// Siblings: asks the other workers of a folder, and tells when they come and go.
#include "bindings.hpp"
#include <dunlin/lib/node/node_body.hpp>
#include <dunlin/net/link/protocol.hpp>
#include <dunlin/net/mesh/tool.hpp>
#include <nanobind/stl/string.h>
#include <nanobind/stl/vector.h>

namespace dunlin::python {

namespace {
using tool_link = std::shared_ptr<questioner>;

awaitable<tool_link> connect_sibling(node_context const& own, std::string address) {
    std::optional<cluster_key> key;
    if (bool is_exposed = false; !own.settings.key_file().empty())
        key = cluster_key::read_file(own.settings.key_file(), &is_exposed, false);
    auto const name = identity::make(own.seams.chance);
    co_return co_await connect_tool(own.seams, std::move(address), name, key);
}

awaitable<std::string> ask_sibling(tool_link sibling, std::vector<std::string> words) {
    auto reply = co_await whole_answer(*sibling, std::move(words));
    if (reply.failed) throw boost::system::system_error(node_errc::call_failed, reply.text);
    co_return std::move(reply.text);
}

awaitable<void> close_sibling(tool_link sibling) { co_await close_tool(*sibling); }

class link_watch final : public space_observer {
public:
    explicit link_watch(mailbox box) : box_(std::move(box)) {}
    void peer_up(peer_number, node_id const&) override { tell(); }
    void peer_down(peer_number) override { tell(); }

private:
    mailbox box_;
    void tell() const {
        box_.put([] { return nb::make_tuple(-1); }, true);
    }
};
} // namespace

void bind_siblings(nb::module_& m) {
    using boost::asio::co_spawn;
    m.attr("protocol_number") = protocol_number;
    m.attr("release") = std::string(release_name);
    m.def("connect", [](held<node> const& n, std::string const& address) {
        auto const start = [&](node const& it, auto done) {
            co_spawn(n.its_engine().executor(), connect_sibling(it.body()->context, address), std::move(done));
        };
        return operation(n, start, holding(n));
    });
    bind_class<held<tool_link>>(m, "Sibling")
        .def("ask",
             [](held<tool_link> const& s, std::vector<std::string> const& words) {
                 return operation(s, [&](tool_link const& it, auto done) {
                     co_spawn(s.its_engine().executor(), ask_sibling(it, words), std::move(done));
                 });
             })
        .def("close", [](held<tool_link> const& s) {
            return operation(s, [&](tool_link const& it, auto done) {
                co_spawn(s.its_engine().executor(), close_sibling(it), std::move(done));
            });
        });

    using watch_handle = held<std::shared_ptr<link_watch>>;
    bind_class<watch_handle>(m, "LinkWatch");
    m.def("watch_links", [](held<node> const& n, mailbox const& box) {
        auto const made = std::make_shared<link_watch>(box);
        n.read([&](node const& it) { it.body()->spaces.at("main")->features().attach(made); });
        return n.with(made);
    });
    m.def("follow_siblings", [](held<node> const& n) {
        n.read([&](node const& it) { n.its_engine().follow(it.body()->spaces.siblings()); });
    });
    m.def("linked", [](held<node> const& n) {
        return n.read([](node const& it) {
            std::vector<std::string> all;
            if (auto const* const links = it.body()->members.links())
                for (auto const& one : links->roster.linked()) all.push_back(hex_of(one.first));
            return all;
        });
    });
}

} // namespace dunlin::python
