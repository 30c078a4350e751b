// The request of request.hpp on a threaded_node, from a pool of threads. Each read takes a snapshot.
#include "item.hpp"
#include "request.hpp"

namespace request_bench {

struct threaded_side {
    dunlin::threaded_node const& db;

    std::int64_t read(std::int64_t key, std::int64_t& links) const {
        auto const one = db.find<item>(std::to_string(key));
        links += one->link.value();
        return std::ssize(one->name.value()) + one->count.value();
    }

    std::int64_t request(std::int64_t from) const {
        // Only a program that does nothing else can be faster than the disk.
        if (from % 256 == 0) db.run([](dunlin::node& n) { return n.ready(); });
        std::int64_t sum = 0;
        std::array<std::int64_t, steps.size()> changed{};
        for (std::size_t step = 0; step < steps.size(); ++step) {
            std::int64_t links = 0;
            changed[step] = item_at(from, 0);
            for (std::int64_t k = 0; k < steps[step]; ++k) sum += read(item_at(from, k), links);
            sum += from = links;
        }
        db.run([&](dunlin::node& n) {
            n.atomic([&] {
                for (auto const key : changed) n.open_now<item>(std::to_string(key))->count += 1;
            });
        });
        return sum;
    }

    void finish() const { db.saved(); }

    std::int64_t total() const {
        std::int64_t sum = 0;
        for (std::int64_t k = 0; k < items; ++k) sum += db.find<item>(std::to_string(k))->count;
        return sum;
    }
};

} // namespace request_bench

int main() {
    using namespace request_bench;
    return status_of([] {
        dunlin::threaded_node const db(dunlin::options::from_env());
        db.run(fill);
        std::cout << db.run([](dunlin::node& n) { return n.address(); }) << std::endl;
        std::vector<threaded_side> sides(threads_max, {db});
        serve_pool(sides);
    });
}
