// The node of 0.2, with decisions, jobs and shards if it is started as `node services`.
//
// It understands the lines of ../0.2/node.cpp and these. If one fails, the answer is the name of the error.
//
//   claim NAME HOLDER      claims the name                                  its holder
//   number                 takes one from a sequence                        the number
//   deliver ID N           adds to a stock                                  what is left
//   take ID N              takes from it                                    what is left
//   own NAME VALUE         owns the name, and stores a value                the value before, in <>
//   push PAYLOAD           pushes a job; the payload `bad` always fails     pushed
//   remind ID              sets a reminder for the year 2100                set
//   cancel ID              removes it                                       cancelled, or none
//   work                   offers this node for the jobs                    working
//   ran PAYLOAD            looks who has run that job                       the name of a node, in <>
//   add KEY N              adds to a meter, on two disks; throws if N < 0   the name of the node that did it
//   level KEY              reads a meter                                    its level
//   echo KEY N             sends N bytes to a holder and back               N
//   meters                 counts and queries all shards                    COUNT SUM
//   watch                  begins to watch all shards                       watching
//   changed KEY            waits until that watch reports the key           changed
#define main main_of_0_2
#include "../0.2/node.cpp"
#undef main

struct meter {
    dunlin::indexed<dunlin::counter> level;
};
DUNLIN_OBJECT(meter, level)

namespace {
using namespace std::chrono_literals;

std::string own_name() { return dunlin::options::from_env().name(); }

awaitable<std::string> add_to(dunlin::space here, std::string key, std::int64_t n) {
    if (n < 0) throw std::runtime_error("a meter cannot fall");
    if (n == 0) co_return own_name();
    dunlin::ref<meter> x = co_await here.open<meter>(key);
    x->level += n;
    co_await here.seal().copies(2, 1min);
    co_return own_name();
}

awaitable<std::int64_t> level_of(dunlin::space here, std::string key) {
    dunlin::ref<meter> x = co_await here.open<meter>(key);
    co_return x->level.value();
}

awaitable<std::string> echo(dunlin::space, std::string, std::string bytes) { co_return bytes; }

class services {
public:
    explicit services(dunlin::node& node) : node_(node) { meters_.declare<meter>(); }

    awaitable<std::string> answer_to(std::string const& line) {
        std::string what, name, value;
        std::istringstream(line) >> what >> name >> value;
        std::string said = co_await decisions(what, name, value);
        if (said.empty()) said = co_await jobs(what, name);
        if (said.empty()) said = co_await shards(what, name, value);
        if (said.empty()) said = co_await answer(node_, line);
        co_return said;
    }

private:
    dunlin::node& node_;
    dunlin::job_queue mails_ = node_.queue("mails");
    dunlin::sharded meters_ = node_.sharded("meters", dunlin::shard_options().shards(32).copies(2));
    dunlin::shard_function<std::string, std::int64_t> add_ = meters_.function("add", add_to).within(1min);
    dunlin::shard_function<std::int64_t> level_ = meters_.function("level", level_of);
    dunlin::shard_function<std::string, std::string> echo_ = meters_.function("echo", echo).within(1min);
    dunlin::shard_watch changes_;

    awaitable<std::string> decisions(std::string what, std::string name, std::string value) {
        if (what == "claim") {
            bool const won = co_await node_.claim("email", name, value, 1min);
            if (won) co_return value;
            std::optional<std::string> holder = co_await node_.holder_of("email", name, 1min);
            co_return holder.value();
        }
        if (what == "number") {
            std::uint64_t const number = co_await node_.sequence("orders").next(1min);
            co_return std::to_string(number);
        }
        if (what == "own") {
            dunlin::ownership owned = co_await node_.own(name, 1min);
            std::string before = "<" + std::string(owned.value()) + ">";
            co_await owned.store(value, 1min);
            co_await owned.release(1min);
            co_return before;
        }
        if (what != "deliver" && what != "take") co_return "";
        dunlin::decided_stock tea = node_.stock("tea");
        if (what == "deliver") co_await tea.add(std::stoll(value), name, 1min);
        if (what == "take") co_await tea.take(std::stoll(value), name, 1min);
        std::int64_t const left = co_await tea.left(1min);
        co_return std::to_string(left);
    }

    awaitable<void> send(dunlin::queued_job job) {
        if (job.payload == "bad") throw std::runtime_error("no such address");
        dunlin::ref<note> sent = co_await node_.open<note>("mail " + job.payload);
        sent->text = own_name();
    }

    awaitable<std::string> jobs(std::string what, std::string name) {
        if (what == "push") {
            mails_.push(name);
            co_await node_.seal().saved();
            co_return "pushed";
        }
        if (what == "remind") {
            dunlin::job_queue::time_point const due = std::chrono::sys_days(2100y / 1 / 1);
            dunlin::receipt set = co_await mails_.remind(name, due, name);
            co_await set.saved();
            co_return "set";
        }
        if (what == "cancel") {
            dunlin::receipt gone = co_await mails_.cancel(name);
            co_return gone ? "cancelled" : "none";
        }
        if (what == "work") {
            mails_.work([this](dunlin::queued_job job) { return send(job); }, dunlin::job_options().attempts(1));
            co_return "working";
        }
        if (what != "ran") co_return "";
        dunlin::ref<note> sent = co_await node_.open<note>("mail " + name);
        co_return "<" + sent->text.value() + ">";
    }

    awaitable<std::string> shards(std::string what, std::string key, std::string value) {
        if (what == "add") co_return co_await add_(key, std::stoll(value));
        if (what == "level") {
            std::int64_t const level = co_await level_(key);
            co_return std::to_string(level);
        }
        if (what == "echo") {
            std::string const back = co_await echo_(key, std::string(std::stoul(value), 'x'));
            co_return std::to_string(std::count(back.begin(), back.end(), 'x'));
        }
        if (what == "watch") {
            changes_ = co_await meters_.watch<meter>();
            co_return "watching";
        }
        while (what == "changed") {
            auto const next = co_await changes_.next();
            if (next.value().key == key || next->key.empty()) co_return "changed";
        }
        if (what != "meters") co_return "";
        std::size_t const count = co_await meters_.count<meter>();
        auto const highest = meters_.all<meter>().order_by(&meter::level, dunlin::descending).limit(1000);
        auto const rows = co_await highest.read();
        std::int64_t sum = 0;
        for (auto const& row : rows) sum += row.value;
        co_return std::to_string(count) + " " + std::to_string(sum);
    }
};

awaitable<void> serve_all(dunlin::node& node, services& offered) {
    for (auto const* name : {"second", "passing", "papers"}) node.space(name);
    node.declare<note, paper>();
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
            said = co_await offered.answer_to(line);
        } catch (boost::system::system_error const& e) {
            said = e.code().message().substr(0, e.code().message().find(':'));
        }
        std::cout << said << std::endl;
    }
    co_await node.stop();
}
} // namespace

int main(int count, char**) {
    if (count == 1) return main_of_0_2();
    boost::asio::io_context io;
    dunlin::node node{io.get_executor(), dunlin::options::from_env()};
    services offered(node);
    boost::asio::co_spawn(io, serve_all(node, offered), [](std::exception_ptr failed) {
        if (failed) std::rethrow_exception(failed);
    });
    io.run();
}
