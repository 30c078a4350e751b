// The rows of the wide table for a threaded_node: `wide N`. It works in the current folder, and prints a line of JSON
// for each row. With callgrind, it dumps the counts of each row.
#include <atomic>
#include <ctime>
#include <dunlin/dunlin.hpp>
#include <dunlin/lib/store/sqlite.hpp>
#include <iostream>
#include <numeric>
#include <thread>
#if __has_include(<valgrind/callgrind.h>)
#include <valgrind/callgrind.h>
#else
#define CALLGRIND_ZERO_STATS
#define CALLGRIND_DUMP_STATS_AT(name)
#endif

struct user {
    dunlin::unique<std::string> email;
    dunlin::latest<std::string> name;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT(user, email, name, life)
struct article {
    dunlin::reference<user> author;
    dunlin::latest<std::string> title, body;
    dunlin::indexed<dunlin::latest<std::int64_t>> created;
    dunlin::latest<std::int64_t> state;
};
DUNLIN_OBJECT(article, author, title, body, created, state)
struct comment {
    dunlin::reference<user, dunlin::cascade> by;
    dunlin::latest<std::string> text;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT(comment, by, text, life)
struct stock {
    dunlin::latest<std::int64_t> quantity, sold, orders;
    dunlin::latest<std::string> infos;
    dunlin::transactional rule;
};
DUNLIN_OBJECT(stock, quantity, sold, orders, infos, rule)
struct line {
    dunlin::indexed<dunlin::latest<std::int64_t>> order;
    dunlin::latest<std::int64_t> item, amount;
    dunlin::transactional rule;
};
DUNLIN_OBJECT(line, order, item, amount, rule)
struct box {
    dunlin::map<std::string, dunlin::counter> counts;
    dunlin::list<std::string> lines;
    dunlin::counter hits;
};
DUNLIN_OBJECT(box, counts, lines, hits)

namespace {
sqlite3* rival = nullptr;

void sql(std::string const& text) {
    sqlite3_stmt* s = nullptr;
    if (sqlite3_prepare_v2(rival, text.c_str(), -1, &s, nullptr)) throw std::runtime_error(sqlite3_errmsg(rival));
    while (sqlite3_step(s) == SQLITE_ROW)
        for (int k = 0; k < sqlite3_column_count(s); ++k) sqlite3_column_blob(s, k);
    sqlite3_finalize(s);
}

double cpu_us() { return double(std::clock()) * 1e6 / CLOCKS_PER_SEC; }

void row(char const* name, int count, std::function<void()> const& own, std::string const& other = "") {
    CALLGRIND_ZERO_STATS;
    auto const began = cpu_us();
    own();
    auto const ended = cpu_us();
    CALLGRIND_DUMP_STATS_AT(name);
    if (!other.empty()) sql(other);
    auto const of_rival = other.empty() ? "null" : std::to_string((cpu_us() - ended) / count);
    std::cout << "[\"C++: " << name << "\", " << (ended - began) / count << ", " << of_rival << "]\n" << std::flush;
}

void run_rows(int n) {
    int const pages = std::max(n / 20, 1);
    auto const count =
        "WITH RECURSIVE c(k) AS (SELECT 0 UNION ALL SELECT k+1 FROM c WHERE k+1<" + std::to_string(n) + ") ";
    sqlite3_open("rival.db", &rival);
    for (auto const* const text :
         {"PRAGMA journal_mode=WAL", "CREATE TABLE u(key TEXT PRIMARY KEY, email UNIQUE, name)",
          "CREATE TABLE a(key TEXT PRIMARY KEY, author, title, body, created, state)", "CREATE INDEX ac ON a(created)",
          "CREATE TABLE m(key TEXT PRIMARY KEY, by, text)", "CREATE INDEX mb ON m(by)"})
        sql(text);
    std::vector<int> all(static_cast<std::size_t>(n));
    std::iota(all.begin(), all.end(), 0);
    auto const key = [](int k) { return "k" + std::to_string(k); };
    std::optional<dunlin::threaded_node> db;
    auto const restart = [&] {
        db.reset();
        db.emplace(dunlin::options().data("state.db"));
        db->declare<user, article, comment, stock, line>();
    };
    row("start and stop", 1, [&] { restart(), restart(); });
    db->all<article>().order_by(&article::created).limit(1).page();
    row(
        "create_many, unique, and the stop /obj", n,
        [&] {
            db->all<user>().create_many(
                all, [&](user& u, int k) { u.email = key(k), u.name = "Ada"; }, key),
                restart();
        },
        count + "INSERT INTO u SELECT 'k'||k, 'k'||k, 'Ada' FROM c");
    std::string const body(2000, 'x');
    row(
        "create_many, 2 KB, and the stop /obj", n,
        [&] {
            db->all<article>().create_many(
                all,
                [&](article& a, int k) {
                    a.author = key(k % 100), a.title = "Title", a.body = body, a.created = k, a.state = k % 5;
                },
                key),
                restart();
        },
        count + "INSERT INTO a SELECT 'k'||k, 'k'||(k%100), 'Title', zeroblob(2000), k, k%5 FROM c");
    row("cold page of 20", pages, [&] {
        for (int k = 0; k < pages; ++k)
            db->all<article>()
                .where_at_least(&article::created, k * 20)
                .order_by(&article::created)
                .without_total()
                .limit(20)
                .page();
    });
    restart();
    row("cold get", n, [&] {
        for (int const k : all) db->get<article>(key(int(k * 7919LL % n)));
    });
    restart();
    std::int64_t sum = 0;
    auto const loop = [&] {
        for (auto const& a : db->all<article>()) sum += a->state.value();
    };
    row("cold: loop over a class /obj", n, loop, "SELECT * FROM a");
    row("the same loop again /obj", n, loop, "SELECT * FROM a");
    row(
        "query.update(), and the stop /obj", n,
        [&] {
            db->all<article>().where_at_least(&article::created, 0).update([](article& a) { a.state = 9; }), restart();
        },
        "UPDATE a SET state=9 WHERE created>=0");
    row(
        "create_many, children, and the stop /obj", n,
        [&] {
            db->all<comment>().create_many(
                all, [&](comment& c, int) { c.by = key(0), c.text = std::string(100, 'x'); }, key);
            db->all<comment>().where(&comment::by, key(0)).count(), restart();
        },
        count + "INSERT INTO m SELECT 'k'||k, 'k0', zeroblob(100) FROM c");
    row(
        "cold cascade, and the stop /obj", n,
        [&] {
            db->erase<user>(key(0));
            while (db->all<comment>().count()) std::this_thread::sleep_for(std::chrono::milliseconds(50));
            restart();
        },
        "DELETE FROM m WHERE by='k0'");
    db->all<stock>().create_many(
        std::vector<int>(all.begin(), all.begin() + 200),
        [](stock& s, int) { s.quantity = 5, s.infos = std::string(280, 'x'); }, key);
    db->all<line>().where(&line::order, 1).count();
    row("transaction: 10 reads", 100, [&] {
        for (int k = 0; k < 100; ++k)
            db->transact([&] {
                for (int j = 0; j < 10; ++j) sum += db->get<stock>(key((k * 10 + j) % 200))->quantity.value();
            });
    });
    row("transaction: 1 change", 100, [&] {
        for (int k = 0; k < 100; ++k) db->transact([&] { db->get<stock>(key(k))->quantity += 1; });
    });
    row("transaction: 10 changes, 10 creates", 100, [&] {
        for (int k = 0; k < 100; ++k)
            db->transact([&] {
                for (int j = 0; j < 10; ++j) {
                    auto s = db->get<stock>(key((k * 10 + j) % 200));
                    s->quantity += 1, s->sold += 1, s->orders += 1;
                    db->create<line>(key(k * 10 + j), [&](line& l) { l.order = k, l.item = j, l.amount = 5; });
                }
            });
    });
    db->change<box>("b", [&](box& b) {
        for (int const k : all) b.counts[key(k)] += 1;
    });
    db->change<box>("l", [&](box& b) {
        for (int const k : all) b.lines.push_back(key(k));
    });
    db->saved();
    row("change a map of n, then get()", 50, [&] {
        for (int k = 0; k < 50; ++k)
            db->change<box>("b", [&](box& b) { b.counts[key(k)] += 1; }), sum += db->get<box>("b")->hits.value();
    });
    row("append to a list of n, then get()", 50, [&] {
        for (int k = 0; k < 50; ++k)
            db->change<box>("l", [&](box& b) { b.lines.push_back("x"); }), sum += db->get<box>("l")->hits.value();
    });
    row("update() beside a map of n", 50, [&] {
        for (int k = 0; k < 50; ++k) db->update<box>("b", [&](box& b) { b.hits += 1; });
    });
    std::atomic<int> ran = 0;
    auto queue = db->queue("q");
    row("push and run a job /obj", n, [&] {
        for (int k = 0; k < n; ++k) queue.push("x");
        queue.work([&](dunlin::queued_job const&) { ++ran; });
        while (ran < n) std::this_thread::sleep_for(std::chrono::milliseconds(20));
    });
    db->stop();
}
} // namespace

int main(int count, char** words) try {
    if (count != 2) throw std::runtime_error("usage: wide N");
    run_rows(std::stoi(words[1]));
} catch (std::exception const& e) {
    std::cerr << e.what() << "\n";
    return 1;
}
