#include "usage.hpp"
#include "../../crdt/json/json_text.hpp"
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

namespace dunlin {

namespace {
struct usage_step {
    static constexpr std::size_t pages_max = 32, page_objects = 512, largest_max = 100;
    struct sum {
        std::uint64_t objects = 0, bytes = 0;
    };
    std::map<std::string, sum> types;
    std::multimap<std::uint64_t, type_and_key> largest;
    std::size_t pages = 0;

    void add(object const& o, std::uint64_t bytes) {
        auto& of_type = types[o.type->name];
        ++of_type.objects;
        of_type.bytes += bytes;
        if (largest.size() == largest_max && bytes <= largest.begin()->first) return;
        largest.emplace(bytes, type_and_key{o.type, o.key});
        if (largest.size() > largest_max) largest.erase(largest.begin());
    }

    std::string json(std::int64_t last, bool end) const {
        boost::json::object sums;
        boost::json::array objects;
        for (auto const& [name, s] : types) sums[json_name(name)] = {{"objects", s.objects}, {"bytes", s.bytes}};
        for (auto it = largest.rbegin(); it != largest.rend(); ++it)
            objects.push_back(boost::json::object{
                {"type", json_name(it->second.type->name)}, {"key", json_name(it->second.key)}, {"bytes", it->first}});
        return json_text(boost::json::object{{"types", std::move(sums)},
                                             {"largest", std::move(objects)},
                                             {"done", end ? 1 : double(last) / double(hash_max)},
                                             {"next", end ? boost::json::value() : boost::json::value(last)}});
    }
};

void read_usage_page(std::shared_ptr<space_body> const& of, object_type* type, std::int64_t after,
                     std::shared_ptr<usage_step> const& step, usage_handler const& done) {
    auto add = [=](boost::system::error_code ec, auto const& objects, std::int64_t last, bool end) {
        for (auto const& o : objects)
            if (o->shows()) step->add(*o, o->key.size() + of->types().codec.encode(*o).size());
        boost::asio::post(of->executor(), [=] {
            if (ec || end || ++step->pages == usage_step::pages_max) return done(ec, step->json(last, end));
            read_usage_page(of, type, last, step, done);
        });
    };
    of->lister().list(type, after, usage_step::page_objects, std::move(add));
}
} // namespace

void read_usage(std::shared_ptr<space_body> const& of, object_type* type, std::int64_t after, usage_handler done) {
    read_usage_page(of, type, after, std::make_shared<usage_step>(), done);
}

} // namespace dunlin
