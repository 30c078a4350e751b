// Random histories with little memory and a short log. At each pause, every view that is built from a watch, every
// query and every watch of a query must show what a plain scan shows.
#include "view_fixture.hpp"
#include <random>

namespace views {

template <class T> struct observers {
    view<T> applied, saved;
    contents rows;
    bool watches = false, watches_saved = false, queries = false;
    std::optional<contents> earlier;
};

class history {
    static constexpr int keys = 40;
    static constexpr std::size_t nodes = 3;
    std::mt19937_64 chance_;
    std::array<std::tuple<observers<room>, observers<ticket>, observers<note>>, nodes> at_;
    cluster c_;

    int below(int n) { return int(chance_() % std::uint64_t(n)); }
    std::chrono::seconds some_time() { return std::chrono::seconds(below(4) ? below(200) : below(6'000)); }
    template <class F> void each_type(std::size_t i, F f) {
        std::apply([&](auto&... one) { (f(one), ...); }, at_[i]);
    }

    template <class T> void write(dunlin::ref<T>& x) {
        auto what = below(8);
        if (what == 0) return x.erase();
        if constexpr (std::is_same_v<T, room>) {
            if (what == 1) return x->who.announce(key_of(below(2)), key_of(below(9)));
            if (what < 4) return x->guests[key_of(below(3))](some_time());
        }
        if (what % 2) x->likes += 1 + below(3);
        if (what % 3 == 0) x->topic = std::string(std::size_t(below(1'500)), 'x');
        if constexpr (!std::is_same_v<T, note>)
            if (what > 4) x->expires(some_time());
    }
    /// Changes a few objects, sometimes in an atomic that looks at a query and may be undone.
    template <class T> void change_some(std::size_t i) {
        c_.run(i, [&](dunlin::node& n) -> awaitable<void> {
            try {
                for (int left = 1 + below(12); left; --left) {
                    dunlin::ref<T> x = co_await n.open<T>(key_of(below(keys)), 0s);
                    auto in_atomic = [&] { return write(x), (void)by_likes<T>(n).local(), below(2) == 0; };
                    below(4) ? write(x) : void(n.atomic(in_atomic));
                }
            } catch (boost::system::system_error const&) {} // the file has failed, or the node is overloaded
        });
    }
    /// Each kind of observer begins at a moment of its own, so that it cannot rely on the loads of the others.
    template <class T> void observe(std::size_t i, observers<T>& o) {
        auto what = below(4);
        if (what < 2 && !std::exchange(o.watches, true)) o.applied.follow(c_, i);
        if (what == 2 && !std::exchange(o.watches_saved, true)) o.saved.follow(c_, i, dunlin::saved);
        if (what == 3 && !std::exchange(o.queries, true)) follow_query<T>(c_, i, o.rows);
    }
    void restart(std::size_t i) {
        c_.disk(i).clear_faults();
        below(2) ? c_.stop(i) : c_.kill(i);
        c_.advance(std::chrono::seconds(below(3) ? 1 : 100));
        at_[i] = {};
        c_.restart(i);
        each_type(i, [&](auto& o) { observe(i, o); });
    }
    void step() {
        auto i = std::size_t(below(nodes));
        auto what = below(24);
        if (what < 6) return change_some<room>(i);
        if (what < 10) return change_some<ticket>(i);
        if (what < 13) return change_some<note>(i);
        if (what < 15) return each_type(i, [&](auto& o) { observe(i, o); });
        if (what < 16) return c_.partition({i}, {(i + 1) % nodes, (i + 2) % nodes});
        if (what < 18) return c_.heal();
        if (what < 19) return restart(i);
        if (what < 20) return c_.disk(i).add(dunlin::sim::disk_fault(dunlin::sim::on_sync, 1 + chance_() % 5));
        c_.advance(what < 23 ? std::chrono::milliseconds(below(3'000)) : std::chrono::seconds(below(150)));
    }

    /// Compares each object that two scans show alike. The others have just changed, so a report may be on its way.
    void expect_like_scans(contents got, contents const& earlier, contents const& now, bool only_likes,
                           std::string const& what) {
        for (int k = 0; k < keys; ++k) {
            auto in = [&](contents all) { return all[key_of(k)]; };
            if (in(earlier) != in(now)) continue;
            compared += !in(now).empty();
            EXPECT_EQ(in(got), only_likes ? in(now).substr(0, in(now).find(' ')) : in(now)) << what << " " << key_of(k);
        }
    }
    template <class T> void compare(std::size_t i, observers<T>& o) {
        auto seen = o;
        auto now = scan<T>(c_, i);
        if (!o.earlier || !now) return;
        auto of = " of " + dunlin::struct_of<T>().name() + " at node " + std::to_string(i);
        if (o.watches) expect_like_scans(seen.applied.objects, *o.earlier, *now, false, "view" + of);
        if (o.watches_saved) expect_like_scans(seen.saved.objects, *o.earlier, *now, false, "saved view" + of);
        if (!o.queries) return;
        expect_like_scans(seen.rows, *o.earlier, *now, true, "watched query" + of);
        auto rows = queried<T>(c_, i);
        expect_like_scans(rows, *now, scan<T>(c_, i).value(), true, "query" + of);
    }
    void pause() {
        for (std::size_t i = 0; i < nodes; ++i) c_.disk(i).clear_faults();
        c_.advance(20s);
        for (std::size_t i = 0; i < nodes; ++i)
            each_type(i, [&]<class T>(observers<T>& o) { o.earlier = scan<T>(c_, i); });
        c_.advance(5s);
        for (std::size_t i = 0; i < nodes; ++i) each_type(i, [&](auto& o) { compare(i, o); });
    }

public:
    int compared = 0;

    explicit history(std::uint64_t of)
        : chance_(of), c_(nodes, of, [&](std::size_t, dunlin::options& o) {
              o.memory(std::size_t(64) << 10 << below(2)).log_budget(std::size_t(16) << 10 << below(3));
          }) {}
    void play(int pauses) {
        for (; pauses && !testing::Test::HasFailure(); --pauses) {
            for (int k = 0; k < 25; ++k) step();
            pause();
        }
    }
};

void play_histories(std::uint64_t first, std::uint64_t count, int pauses) {
    int compared = 0;
    for (auto one = first; one < first + count && !testing::Test::HasFailure(); ++one) {
        SCOPED_TRACE("DUNLIN_SEED=" + std::to_string(one));
        history h(one);
        h.play(pauses);
        compared += h.compared;
    }
    EXPECT_GT(compared, 100);
}

TEST(view_histories, equal_a_plain_scan) { play_histories(seed(1), 2, 8); }
TEST(heavy_view_histories, equal_a_plain_scan) { play_histories(seed(100), 30, 12); }

} // namespace views
