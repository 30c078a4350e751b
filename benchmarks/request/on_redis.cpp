// The request of request.hpp on Redis: request_redis [SHA1]. It reads REDIS_PORT and REDIS_PASSWORD.
//
// Each item is a hash. Each step is one pipeline, and so is the transaction: four round trips. With the SHA1 of
// request.lua, which the server must know, it is one.
#include "request.hpp"
#include <cstdlib>
#include <hiredis/hiredis.h>
#include <memory>
#include <stdexcept>

namespace request_bench {

class redis_side {
    using reply = std::unique_ptr<redisReply, void (*)(void*)>;

    std::unique_ptr<redisContext, void (*)(redisContext*)> server_;
    std::string script_;

    static std::string variable(char const* name) {
        auto const* const value = std::getenv(name); // NOLINT(concurrency-mt-unsafe): there is one thread
        if (!value) throw std::runtime_error(std::string(name) + " is not set");
        return value;
    }
    template <class... Word> void send(Word const&... words) const {
        std::array<char const*, sizeof...(Word)> texts{std::string_view(words).data()...};
        std::array<std::size_t, sizeof...(Word)> const sizes{std::string_view(words).size()...};
        redisAppendCommandArgv(server_.get(), int(texts.size()), texts.data(), sizes.data());
    }
    reply receive() const {
        void* got = nullptr;
        if (redisGetReply(server_.get(), &got) != REDIS_OK) throw std::runtime_error(std::data(server_->errstr));
        reply answer(static_cast<redisReply*>(got), freeReplyObject);
        if (answer->type == REDIS_REPLY_ERROR) throw std::runtime_error(answer->str);
        return answer;
    }
    void skip(std::int64_t replies) const {
        while (replies--) receive();
    }
    static std::int64_t number(redisReply const* text) { return std::strtoll(text->str, nullptr, 10); }

public:
    explicit redis_side(std::string script)
        : server_(redisConnect("127.0.0.1", std::stoi(variable("REDIS_PORT"))), redisFree), script_(std::move(script)) {
        send("AUTH", variable("REDIS_PASSWORD"));
        for (std::int64_t k = 0; k < items; ++k)
            send("HSET", std::to_string(k), "name", name_of(k), "link", std::to_string(link_of(k)), "count", "0");
        skip(1 + items);
    }

    void wait_for_disk(bool waits) const {
        send("CONFIG", "SET", "appendfsync", waits ? "always" : "everysec");
        receive();
    }
    std::int64_t request(std::int64_t from) const {
        if (!script_.empty()) {
            send("EVALSHA", script_, "0", std::to_string(from));
            return receive()->integer;
        }
        std::int64_t sum = 0;
        std::array<std::int64_t, steps.size()> changed{};
        for (std::size_t step = 0; step < steps.size(); ++step) {
            std::int64_t links = 0;
            changed[step] = item_at(from, 0);
            for (std::int64_t k = 0; k < steps[step]; ++k)
                send("HMGET", std::to_string(item_at(from, k)), "name", "link", "count");
            for (std::int64_t k = 0; k < steps[step]; ++k) {
                auto const item = receive();
                sum += std::int64_t(item->element[0]->len) + number(item->element[2]);
                links += number(item->element[1]);
            }
            sum += from = links;
        }
        send("MULTI");
        for (auto const item : changed) send("HINCRBY", std::to_string(item), "count", "1");
        send("EXEC");
        skip(std::ssize(changed) + 2);
        return sum;
    }
    static void finish() {}
    std::int64_t total() const {
        for (std::int64_t k = 0; k < items; ++k) send("HGET", std::to_string(k), "count");
        std::int64_t sum = 0;
        for (std::int64_t k = 0; k < items; ++k) sum += number(receive().get());
        return sum;
    }
};

} // namespace request_bench

int main(int count, char** arguments) {
    return request_bench::status_of([&] {
        request_bench::redis_side side(count > 1 ? arguments[1] : "");
        request_bench::serve(side);
    });
}
