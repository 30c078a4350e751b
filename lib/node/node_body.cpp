#include "../../net/explain.hpp"
#include "../../net/system/address.hpp"
#include "../call/while_alive.hpp"
#include "environment.hpp"
#include "node_links.hpp"
#include <boost/asio/post.hpp>
#include <boost/json/value.hpp>
#include <filesystem>

namespace dunlin {

struct node_body::machine {
    machine_clock clock;
    machine_chance chance;
    tcp_transport transport;
};

node_body::node_body(any_io_executor executor, options const& o, std::optional<surroundings> outside)
    : executor_(std::move(executor)), options_(o), outside_(std::move(outside)) {
    if (outside_)
        seams_.emplace(outside_->seams);
    else {
        machine_ = std::make_shared<machine>();
        seams_.emplace(dunlin::seams{machine_->clock, machine_->chance, machine_->transport});
        write_line_ = write_to_standard_error;
    }
    if (!options_.data().empty()) {
        data_path_ = options_.data();
        std::error_code failed; // after an error, the path stays relative
        auto whole = std::filesystem::absolute(data_path_, failed);
        if (!failed && (!outside_ || outside_->vfs.empty())) data_path_ = whole.string();
        auto queue_bytes = std::clamp<std::size_t>(options_.memory() / 8, 1u << 20, 64u << 20);
        auto runner =
            outside_ && outside_->make_runner ? outside_->make_runner(executor_) : make_store_thread(executor_);
        store_ = std::make_shared<store>(executor_, seams_->clock, std::move(runner), queue_bytes);
    } else {
        identity_.emplace(identity::make(seams_->chance));
        id_ = identity_->node();
        began_empty_ = true;
        writer_ = {id_, 1, std::uint32_t(seams_->chance.next())};
    }
}

node_body::~node_body() { drop(); }

void node_body::drop() {
    if (stopped_ && spaces_.empty()) return;
    thread_check::scope inside(*threads_);
    stopped_ = true;
    reopen_timer_.reset();
    stop_timer_.reset();
    divide_timer_.reset();
    key_timer_.reset();
    backup_.reset();
    purge_.reset();
    repair_.stop();
    drop_shards();
    drop_decisions();
    drop_links();
    for (auto& [name, s] : spaces_)
        if (s->executor() == executor_)
            s->stop();
        else // the handler keeps the store alive, because the space may use it until it has stopped
            boost::asio::post(s->executor(), [s = s, world = machine_, file = store_] { s->stop(); });
    store_.reset();
    spaces_.clear();
    for (auto& one : std::exchange(await_marks_, {})) one.done(node_errc::stopped);
    answer_all(starting_, node_errc::stopped);
    answer_all(stopping_, node_errc::stopped);
}

/// Completes all `waiting` handlers with `ec`. They are posted, so that none runs inside a call that the user made.
void node_body::answer_all(std::vector<std::unique_ptr<done_handler>>& waiting, boost::system::error_code ec) {
    for (auto& h : std::exchange(waiting, {}))
        boost::asio::post(executor_, [h = std::move(h), ec] { std::move (*h)(ec); });
}

std::shared_ptr<space_body> node_body::make_space(std::string const& name, any_io_executor executor) {
    if (auto it = spaces_.find(name); it != spaces_.end()) return it->second;
    space_setup setup;
    setup.name = name;
    setup.executor = executor;
    if (executor == executor_) setup.threads = threads_;
    setup.clock = &seams_->clock;
    setup.chance = &seams_->chance;
    setup.store = store_.get();
    if (store_) setup.file = data_text();
    setup.keep = machine_;
    setup.node = id_;
    setup.memory_bytes = options_.memory();
    setup.memory_setting = setting_text("memory", std::to_string(options_.memory()));
    setup.log_bytes = options_.log_budget();
    setup.alone = is_alone_in(name);
    setup.is_shard = is_shard(name);
    setup.has_own_members = space_directory::lists(name);
    setup.presence_timeout = options_.presence_timeout();
    setup.release_after_crash = options_.release_after_crash();
    if (outside_) setup.thresholds = outside_->thresholds;
    if (outside_ && outside_->closes_runs)
        setup.closing = {outside_->closes_runs, outside_->closes_every, 16 * outside_->closes_runs};
    if (outside_) setup.comparing = outside_->comparing;
    setup.comparing_budget = comparing_budget_;
    route_to_node(setup);
    auto s = std::make_shared<space_body>(std::move(setup));
    if (!store_) s->own(writer_for(name));
    std::lock_guard lock(spaces_mutex_);
    spaces_[name] = s;
    return s;
}

/// Sets the functions by which a space calls its node. The space may call them on another executor, and after the node
/// is gone.
void node_body::route_to_node(space_setup& setup) {
    auto& name = setup.name;
    auto& executor = setup.executor;
    auto on_node = [to = executor_, weak = weak_from_this()](auto f) {
        boost::asio::post(to, while_alive(weak, std::move(f)));
    };
    if (store_)
        setup.run_has_ended = [this, on_node, store = std::weak_ptr(store_)](std::uint32_t run, bool is_file_spoilt) {
            auto file = store.lock();
            if (file && is_file_spoilt) file->write(meta_write{meta_outdated, std::string(1, '\1')});
            on_node([this, run] { note_run(run); });
        };
    if (auto limit = options_.node_memory()) {
        if (!memory_)
            memory_ = std::make_shared<memory_pool>(limit, [this, on_node] { on_node([this] { divide_memory(); }); });
        setup.memory_account = std::make_shared<memory_pool::account>(memory_);
        setup.node_memory_setting = setting_text("node_memory", std::to_string(limit));
    }
    setup.needs_detector = [this, on_node, name](bool is) { on_node([this, name, is] { use_detector(name, is); }); };
    setup.is_restored = [weak = weak_from_this()] {
        auto const node = weak.lock();
        return node && node->cluster_id_.value_or(0) != 0;
    };
    setup.needs_restart = [this, on_node] { on_node([this] { needs_restart_ = true; }); };
    setup.alarm = [this, on_node](node_alarm a) { on_node([this, a = std::move(a)] { report(a); }); };
    setup.on_long_log = [this, on_node] {
        on_node([this] {
            if (stopped_) return;
            for (auto& [other, s] : spaces_)
                boost::asio::post(s->executor(), [s = s] { s->checkpoints().log_is_long(); });
        });
    };
    setup.renew_links = [this, on_node, &clock = seams_->clock] {
        on_node([this, older_than = clock.steady_now()] { renew_links(older_than); });
    };
    if (executor == executor_) {
        setup.when_idle = while_alive(weak_from_this(), [this, name](peer_number p) { when_idle(name, p); });
        setup.send = while_alive(weak_from_this(), [this, name](peer_number to, space_message&& content) {
            send(name, to, std::move(content));
        });
    } else {
        setup.on_executor = [executor](std::function<void()> f) { boost::asio::post(executor, std::move(f)); };
        setup.on_figures = [this, on_node, name](space_figures&& f) {
            on_node([this, name, f = std::move(f)]() mutable {
                if (spaces_.contains(name)) figures_.elsewhere[name] = std::move(f);
            });
        };
        setup.when_idle = [this, on_node, name](peer_number p) { on_node([this, name, p] { when_idle(name, p); }); };
        setup.send = [this, on_node, name](peer_number to, space_message&& content) {
            on_node([this, name, to, content = std::move(content)]() mutable { send(name, to, std::move(content)); });
        };
    }
}

space node_body::space_named(std::string const& name, any_io_executor executor) {
    if (name.empty() || name.size() > 512 || !is_utf8(name) || name.starts_with("dunlin"))
        throw boost::system::system_error(node_errc::bad_name, "space '" + printable(name) + "'");
    std::unique_lock lock(spaces_mutex_);
    auto it = spaces_.find(name);
    if (it != spaces_.end()) {
        if (it->second->executor() != executor)
            throw_bad_call("space '" + name + "' has another executor: always name it with the same one, first " +
                           "before the node starts");
        return {it->second, weak_from_this()};
    }
    lock.unlock();
    // The thread check comes only here, because any thread may look up a space that already exists.
    thread_check::scope inside(*threads_);
    if (stopped_ || repair_.has_ended_changes()) return {ended_space(name, executor), weak_from_this()};
    if (removed_) return {ended_space(name, executor, removed_error()), weak_from_this()};
    return {begun_ ? open_while_running(name, executor) : make_space(name, executor), weak_from_this()};
}

void node_body::start(done_handler handler) {
    thread_check::scope inside(*threads_);
    auto answer = [&](boost::system::error_code ec) {
        boost::asio::post(executor_, [h = std::move(handler), ec]() mutable { std::move(h)(ec); });
    };
    if (machine_ && is_forked()) return answer(node_errc::forked);
    if (stopped_) return answer(node_errc::stopped);
    if (started_) return answer({});
    starting_.push_back(std::make_unique<done_handler>(std::move(handler)));
    if (starting_.size() > 1) return;
    if (begun_) return start_again();
    if (!outside_)
        for (auto& text : environment_warnings()) alarm({alarm_kind::setting, text});
    try {
        check_settings();
        read_keys();
    } catch (boost::system::system_error const& e) { return finish_start(e.code()); }
    if (store_)
        open_file();
    else
        start_spaces(nullptr);
}

/// Called when start() is tried again after a failure. If the port was in use, everything else has started, and only
/// the links are missing. If the file has failed, its contents are unknown, and this node cannot continue.
void node_body::start_again() {
    if (!cannot_start_) return start_links();
    finish_start(reworded(node_errc::stopped, "this node has failed to start and cannot go on, create a new one: " +
                                                  cannot_start_.message()));
}

/// Starts the spaces, each on its own executor. Spaces that are created later are started by space_named().
void node_body::start_spaces(std::shared_ptr<file_content> const& found) {
    make_space("main", executor_);
    make_space("dunlin", executor_);
    begun_ = true;
    if (!store_) return start_links();
    first_syncs_.found(found->never_synced);
    for (auto const& [name, s] : spaces_)
        first_syncs_.watch(s, !alone() && !found->names.contains(store_->find(name_kind::space, name)));
    auto go_on = while_alive(weak_from_this(), [this, left = std::make_shared<std::size_t>(spaces_.size())] {
        if (--*left == 0 && !cannot_start_) start_links();
    });
    for (auto& [name, s] : spaces_)
        start_space(s, found->take(store_->intern(name_kind::space, name)),
                    [to = executor_, go_on]() mutable { boost::asio::post(to, go_on); });
}

void node_body::finish_start(boost::system::error_code ec) {
    started_ = !ec;
    figures_.started = seams_->clock.steady_now();
    take_back_identity(ec);
    // start() returns the error, but a program may ignore that result. So also log it, unless there is an alarm
    // handler.
    if (ec && ec != node_errc::stopped && !alarm_)
        alarm({alarm_kind::setting, "the node did not start: " + ec.message(), severity::error});
    if (!ec) alarm(started_event());
    if (links_ && options_.voters()) join_decisions();
    tell_decisions();
    tell_shards();
    answer_all(starting_, ec);
}

} // namespace dunlin
