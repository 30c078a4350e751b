#include "node_program.hpp"
#include "../key_query.hpp"
#include "../space/core/schema/schema_check.hpp"
#include "../space/features/space_waits.hpp"
#include "../space/own_objects.hpp"

namespace dunlin {

namespace {
class record_changes final : public space_observer {
    object_type const& type_;
    std::function<void()> changed_;

public:
    record_changes(object_type const& type, std::function<void()> changed)
        : type_(type), changed_(std::move(changed)) {}

    void delta_arrived(object_type& type, std::string_view, bytes_view, entry const&) override {
        if (&type == &type_) changed_();
    }
    void state_joined(std::map<std::string, changes_by_key> const&) override { changed_(); }
};

/// A struct that is declared wrongly fails at its first use.
std::vector<std::pair<struct_ops const*, std::string>> types_with_homes(node_program::language of) {
    std::vector<std::pair<struct_ops const*, std::string>> all;
    for (auto const& one : program_structs()) try {
            if ((of == node_program::language::python) == (one.dynamic != nullptr))
                all.emplace_back(&one.ops(), one.home ? one.home : "");
        } catch (boost::system::system_error const&) { continue; }
    return all;
}

bool may_be_left_in_main(space_body& main, struct_ops const& type, std::string const& home) {
    return !home.empty() && main.types().registry.kinds().knows(type.name()) &&
           !std::ranges::count(type.dropped(), "main");
}
} // namespace

// ---- the check

std::string node_program::refusal(language of) const {
    auto const* const lines = main().types().schema.lines();
    std::vector<hidden_field> all;
    for (auto const& [type, home] : lines ? types_with_homes(of) : decltype(types_with_homes(of))()) {
        schema_check const check{*lines, *node_.spaces.program, sharded_prefix(home), has_replaced, true};
        std::ranges::move(check.of(*type), std::back_inserter(all));
        if (main().types().registry.kinds().knows(check.prefix + type->name())) continue;
        for (auto const& old : stored_homes(*lines, type->name()))
            if (old != home && !std::ranges::count(type->dropped(), old))
                all.push_back({type->name(), {}, moved_text(*type, old, home.empty() ? "main" : home)});
    }
    return text_of(all);
}

bool node_program::may_refuse(language of) const {
    auto const is_moved = [&](auto const& one) { return may_be_left_in_main(main(), *one.first, one.second); };
    return !refusal(of).empty() || std::ranges::any_of(types_with_homes(of), is_moved);
}

awaitable<std::string> node_program::refusal_with_moves(language of) {
    auto const all = types_with_homes(of);
    for (auto const& one : all) {
        if (!may_be_left_in_main(main(), *one.first, one.second)) continue;
        auto const list = [&](auto done) {
            key_query(node_.spaces.named("main", node_.context.executor), one.first->name()).limit(1).read(done);
        };
        auto const found = co_await node_.context.tasks.call<error_and<key_page>>(list);
        if (!found.second.keys.empty()) co_return moved_text(*one.first, "main", one.second);
    }
    co_return refusal(of);
}

awaitable<void> node_program::check(language of) {
    auto& context = node_.context;
    auto const sync = [&](auto done) { main().waits().for_sync(context.sync_deadline(), done); };
    if (may_refuse(of) && !main().synced()) co_await context.tasks.call<boost::system::error_code>(sync);
    auto const why = co_await refusal_with_moves(of);
    if (why.empty() && !main().synced() && !types_with_homes(of).empty()) context.tasks.spawn(check_when_synced(of));
    if (why.empty()) co_return;
    context.needs_restart({alarm_kind::setting, "this program does not fit the stored data: " + why, severity::error});
    throw boost::system::system_error(reworded(crdt_errc::bad_struct, why));
}

awaitable<void> node_program::check_when_synced(language of) {
    auto const sync = [&](auto done) { main().waits().for_sync(std::chrono::hours(1), done); };
    boost::system::error_code ec = node_errc::timed_out;
    while (ec == node_errc::timed_out) ec = co_await node_.context.tasks.call<boost::system::error_code>(sync);
    try {
        if (!ec) co_await check(of);
    } catch (boost::system::system_error const&) { co_return; } // an alarm has said it
}

// ---- the records

void node_program::start() {
    is_started_ = true;
    std::function<void()> const woken = node_.context.guarded([this] { wake(); });
    node_.spaces.program->on_change([to = node_.context.executor, woken] { boost::asio::post(to, woken); });
    if (node_.members.links()) {
        auto& roster = *node_.spaces.at("dunlin");
        observer_ = std::make_shared<record_changes>(roster.type_of(struct_of<program_entry>(), true), [this] {
            are_records_old_ = true;
            wake();
        });
        roster.features().attach(observer_);
    } else {
        node_.spaces.program->set_peers({});
    }
    wake();
}

void node_program::wake() {
    is_due_ = true;
    if (is_started_ && !node_.context.state.has_ended() && !std::exchange(is_busy_, true))
        node_.context.tasks.spawn(work());
}

awaitable<void> node_program::work() {
    using namespace std::chrono_literals;
    auto const lines_of = [](program_entry const& e) {
        programs::lines all;
        for (auto const line : e.fields) all.emplace(line);
        return all;
    };
    auto const end = [](bool* is) { *is = false; };
    std::unique_ptr<bool, decltype(end)> const busy(&is_busy_, end);
    bool is_done = true;
    while (is_started_ && std::exchange(is_due_, false)) {
        bool const reads = node_.members.links() && std::exchange(are_records_old_, false);
        if (reads) {
            auto found = co_await read_by_node<program_entry>(node_.context.tasks, node_.spaces.at("dunlin"), lines_of);
            if (!is_started_) co_return;
            if (found.error) found.all.merge(records_);
            records_ = std::move(found.all);
        }
        if (node_.members.links()) count_peers(reads);
        is_done = write_record();
        is_done = write_schema() && is_done;
    }
    auto const* const links = node_.members.links();
    auto const is_away = [&](auto const& one) { return one.second && !links->roster.linked().contains(one.first); };
    if (is_started_ && (!is_done || (links && std::ranges::any_of(counted_, is_away))))
        timer_->expires_after(is_done ? 10s : 1s, [this] { wake(); });
}

void node_program::count_peers(bool have_changed) {
    auto& links = *node_.members.links();
    auto const self = node_.file.id();
    auto const silent = links.departures.silent_for(std::chrono::minutes(5));
    std::vector<std::pair<node_id, bool>> counted;
    for (auto const& [n, lines] : records_) {
        bool const is_linked = links.roster.linked().contains(n);
        if (n == self || (!is_linked && !std::ranges::count(links.roster.nodes(), n, &known_peer::node))) continue;
        bool const may_be_cut_off = !silent.contains(n) && links.roster.view().disks_of(std::set{self, n}) != 1;
        counted.emplace_back(n, is_linked || may_be_cut_off);
    }
    if (!have_changed && counted == counted_) return;
    counted_ = std::move(counted);
    std::vector<programs::peer> all;
    for (auto const& [n, is_running] : counted_) all.push_back({node_.members.name_of(n), records_.at(n), is_running});
    node_.spaces.program->set_peers(all);
}

/// These two return false if they must be called again. Before the cluster is founded, a change of the members will.
bool node_program::write_record() {
    auto const* const links = node_.members.links();
    auto const self = node_.file.id();
    if (!links || !node_.members.is_founded() || !std::ranges::count(links->roster.nodes(), self, &known_peer::node) ||
        !node_.context.state.is(node_health::sound))
        return true;
    auto own = node_.spaces.program->own();
    auto& written = records_[self];
    if (own == written) return true;
    auto const roster = node_.spaces.at("dunlin");
    if (!roster->turns().may_housekeep()) return false;
    auto const replace = [own](ref<program_entry> const& e) {
        std::vector<std::string> gone;
        for (std::string_view const line : e->fields)
            if (!own.contains(std::string(line))) gone.emplace_back(line);
        for (auto const& line : gone) e->fields.erase(line);
        for (auto const& line : own)
            if (!e->fields.contains(line)) e->fields.insert(line);
    };
    written = std::move(own);
    change_object<program_entry>(roster, hex_of(self), replace, node_.context.guarded([this](auto ec) {
        are_records_old_ |= ec.failed();
        if (ec && is_started_) timer_->expires_after(std::chrono::seconds(1), [this] { wake(); });
    }));
    return true;
}

/// Objects of a sharded type can exist only once its space is written.
bool node_program::write_schema() {
    auto& schema = main().types().schema;
    auto const is_written = [&](std::string const& name) { return node_.members.catalog().of(name).common.is_written; };
    auto const lines = schema.lines_for_cluster(is_written);
    if (lines.empty()) return true;
    if (!main().synced() || !main().turns().may_housekeep()) return false;
    schema.add_lines(lines);
    main().seal();
    return true;
}

void node_program::stop() {
    if (!std::exchange(is_started_, false)) return;
    timer_->cancel();
    observer_.reset();
    node_.spaces.program->on_change({});
    node_.spaces.program->end_secrets();
    write_schema();
}

} // namespace dunlin
