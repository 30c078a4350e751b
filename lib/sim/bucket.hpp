// Simulated bucket: the store of an archive, in virtual time. It answers late, lists few names at a time, and can fail
// before or after a request has taken effect.
#pragma once
#include "random.hpp"
#include "world.hpp"
#include <list>
#include <map>
#include <memory>
#include <set>

namespace dunlin::archiving {
class bucket;
struct bucket_request;
struct bucket_answer;
} // namespace dunlin::archiving

namespace dunlin::sim {

class bucket {
public:
    explicit bucket(world& time) : world_(time), chance_(time.chance("bucket")) {}

    std::map<std::string, std::string> files;
    std::set<std::string> cut_off; // the names of the nodes that cannot reach it
    bool is_down = false;
    double failure_rate = 0;
    nanoseconds delay_max = std::chrono::milliseconds(40); // each way
    std::size_t page_names = 1000;
    std::map<std::string, std::uint64_t> requests; // by the name of the node

    /// For one run of a node. A request that has left it takes effect even if the run ends.
    std::shared_ptr<archiving::bucket> client(std::string const& node);

private:
    class connection;
    world& world_;
    generator chance_;
    std::list<alarm> events_, ended_;

    bool fails(std::string const& node);
    void later(std::function<void()> f);
    archiving::bucket_answer perform(archiving::bucket_request const& request);
};

} // namespace dunlin::sim
