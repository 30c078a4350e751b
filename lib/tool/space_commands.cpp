// Space commands: the commands about named spaces (commands.hpp). They work at any member.
//
// The tool brings a lost space back in these steps (cli/spaces.cpp). It can repeat each of them.
//   begin      This node opens the space. Programs are still refused, and the archive ignores this copy.
//   replace    The archive may take this copy in place of the lost one. The tool waits for that base before it imports
//              the objects, or else a restore of the archive would have them twice.
//   restored   Programs may use the space again.
#include "../../crdt/json/json_text.hpp"
#include "../../net/explain.hpp"
#include "../call/awaited.hpp"
#include "../decide/commit_feed.hpp"
#include "../node/membership/space_keeper.hpp"
#include "../node/node_body.hpp"
#include "../space/own_objects.hpp"
#include "commands.hpp"

namespace dunlin::tooling {

/// A restore of a lost space or of lost shards has not ended. The archive has their data only up to this time.
struct restore_entry { // object key: the name of the space
    latest<std::int64_t> began_ms;
};
DUNLIN_OBJECT_AS("dunlin.restore", restore_entry, began_ms)

namespace {
awaitable<void> note_loss(request const& r, space_loss loss) {
    auto const note = [&](auto done) {
        r.node().context.tasks.spawn(r.node().keeper.note_loss(r.words[1], loss), done);
    };
    co_await awaited(note);
    co_await awaited([&](auto done) { r.node().file.when_written(done); });
}

space opened(request const& r) {
    auto& node = r.node();
    node.spaces.open_for_node(r.words[1]);
    return {node.spaces.at(r.words[1]), node.weak_from_this()};
}
} // namespace

awaitable<std::string> note_restore(request const& r) {
    co_await catalog_is_read(r);
    auto const began = std::make_shared<std::int64_t>();
    auto const change = [began, step = r.words[2],
                         now = r.node().context.seams.clock.wall_now()](ref<restore_entry> const& e) {
        *began = e->began_ms.value();
        if (step == "begin" && !*began) e->began_ms = now.count();
        if (step == "end" && *began) e.erase();
    };
    auto const write = [&](auto done) {
        change_object<restore_entry>(r.node().spaces.at("dunlin"), r.words[1], change, done);
    };
    co_await awaited(write);
    if (!*began) co_return "null";
    auto text = time_text(std::chrono::milliseconds(*began));
    text.insert(text.size() - 1, "." + std::to_string(1000 + *began % 1000).substr(1));
    co_return json_text(boost::json::value(text));
}

awaitable<std::string> list_spaces(request const& r) {
    co_await catalog_is_read(r);
    auto& node = r.node();
    auto const& directory = node.members.links()->lines.directory();
    boost::json::object all;
    for (auto const& name : directory.spaces()) {
        auto const& terms = directory.terms_of(name);
        if (!node.keeper.is_named(name) || (directory.holders(name).empty() && !terms.is_lost())) continue;
        std::set<node_id> holders;
        for (auto const& [n, stay] : directory.holders(name))
            if (node.members.is_member(n) && directory.is_filled(n, name)) holders.insert(n);
        boost::json::array ids;
        for (auto const& n : holders) ids.emplace_back(hex_of(n));
        all[name] = boost::json::object{{"copies", terms.wanted()},
                                        {"disks", node.members.view().disks_of(holders)},
                                        {"holders", std::move(ids)},
                                        {"lost", terms.is_lost()}};
    }
    co_return json_text(std::move(all));
}

awaitable<std::string> change_space(request const& r) {
    co_await catalog_is_read(r);
    auto const &name = r.words[1], &step = r.words[2];
    auto const& directory = r.node().members.links()->lines.directory();
    bool const is_lost = directory.terms_of(name).is_lost();
    if (!r.node().context.has_file()) throw refusal("this node has no data file; ask a member");
    if (!r.node().keeper.is_named(name) || !space_directory::lists(name) ||
        (directory.holders(name).empty() && !is_lost))
        throw refusal("the cluster has no named space '" + name + "'; `dunlin spaces` shows them");
    if (step == "drop") {
        auto dropping = opened(r).drop(drop_options().everywhere(), boost::asio::use_awaitable);
        co_await std::move(dropping);
    } else if (!is_lost) {
        throw refusal("the space '" + name + "' is not lost; to take objects back to a backup, see `dunlin revert`");
    } else if (step == "begin") {
        std::function<bool()> const is_new = [&] { return !r.node().spaces.holds(name); };
        if (auto const commits = r.node().context.commits()) co_await commits->end_writer(name, is_new);
        opened(r);
    } else if (step == "replace" || step == "restored") {
        auto const loss = step == "replace" ? space_loss::replaced : space_loss::none;
        co_await note_loss(r, loss);
    } else {
        throw refusal(unknown_question);
    }
    co_return "{}";
}

} // namespace dunlin::tooling
