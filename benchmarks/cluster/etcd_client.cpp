// etcd_client PORT: the callers of etcd in `./run bench decisions`. It has the commands `claim`, `claims`, `begin`
// and `tally` of decisions_node.cpp, and sends them to the member that listens on this port of loopback.
//
// It uses etcd's own API, gRPC, and needs as little CPU time as it can, because it shares the machine with etcd. All
// callers are streams of one HTTP/2 connection. The field numbers are those of etcd's rpc.proto.
#include "timed_claims.hpp"
#include <array>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/write.hpp>
#include <iostream>
#include <memory>
#include <nghttp2/nghttp2.h>
#include <sstream>
#include <unordered_map>
#include <utility>

namespace etcd_client {

namespace asio = boost::asio;
using bench::timed_claims;

constexpr std::size_t grpc_prefix = 5; // a flag, and the length in four bytes

/// A field of protobuf. All are so short that their length is one byte.
std::string field(int number, std::string const& content) {
    if (content.size() > 127) throw std::invalid_argument("the name or the holder is too long");
    return std::string{char(number << 3 | 2), char(content.size())} + content;
}
std::string field(int number, char value) { return {char(number << 3), value}; }

/// The TxnRequest "put if create_revision == 0".
std::string claim_request(std::string const& name, std::string const& holder) {
    constexpr char target_create = 1, never = 0;
    auto const compare = field(2, target_create) + field(3, name) + field(5, never);
    auto const put = field(2, field(1, name) + field(2, holder));
    auto const message = field(1, compare) + field(2, put);
    return std::string(grpc_prefix - 2, '\0') + char(message.size() >> 8) + char(message.size()) + message;
}

/// A TxnResponse begins with a short header. The field `succeeded` follows if it is true.
bool has_succeeded(std::string const& response) {
    std::size_t const header_size = static_cast<unsigned char>(response.at(grpc_prefix + 1));
    return response.compare(grpc_prefix + 2 + header_size, 2, field(2, char(1))) == 0;
}

struct call {
    std::string unsent, response, status, message;
    timed_claims::clock::time_point asked = timed_claims::clock::now();
};

class connection {
    asio::io_context io_{1};
    asio::ip::tcp::socket socket_{io_};
    std::unique_ptr<nghttp2_session, void (*)(nghttp2_session*)> session_{nullptr, nghttp2_session_del};
    std::unordered_map<std::int32_t, call> running_; // by stream
    std::vector<call> ended_;
    std::array<std::uint8_t, 1 << 16> received_{};

    template <class T> static T checked(T result) {
        if (result < 0) throw std::runtime_error(nghttp2_strerror(int(result)));
        return result;
    }
    static std::string_view text(std::uint8_t const* bytes, std::size_t size) {
        return {reinterpret_cast<char const*>(bytes), size};
    }
    static nghttp2_nv header(std::string_view name, std::string_view value) {
        auto const bytes = [](std::string_view s) {
            return reinterpret_cast<std::uint8_t*>(const_cast<char*>(s.data()));
        };
        return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
    }
    static call& call_of(void* self, std::int32_t stream) { return static_cast<connection*>(self)->running_[stream]; }

    static ssize_t on_send(nghttp2_session*, std::int32_t stream, std::uint8_t* to, std::size_t room,
                           std::uint32_t* flags, nghttp2_data_source*, void* self) {
        auto& unsent = call_of(self, stream).unsent;
        auto const size = unsent.copy(reinterpret_cast<char*>(to), room);
        if (unsent.erase(0, size).empty()) *flags |= NGHTTP2_DATA_FLAG_EOF;
        return ssize_t(size);
    }
    static int on_header(nghttp2_session*, nghttp2_frame const* frame, std::uint8_t const* name, std::size_t name_size,
                         std::uint8_t const* value, std::size_t size, std::uint8_t, void* self) {
        if (text(name, name_size) == "grpc-status") call_of(self, frame->hd.stream_id).status = text(value, size);
        if (text(name, name_size) == "grpc-message") call_of(self, frame->hd.stream_id).message = text(value, size);
        return 0;
    }
    static int on_data(nghttp2_session*, std::uint8_t, std::int32_t stream, std::uint8_t const* data, std::size_t size,
                       void* self) {
        call_of(self, stream).response += text(data, size);
        return 0;
    }
    static int on_close(nghttp2_session*, std::int32_t stream, std::uint32_t, void* self) {
        auto& c = *static_cast<connection*>(self);
        c.ended_.push_back(std::move(c.running_[stream]));
        c.running_.erase(stream);
        return 0;
    }

    /// Sends all waiting requests with one system call.
    void flush() {
        std::string all;
        std::uint8_t const* part = nullptr;
        while (auto const size = checked(nghttp2_session_mem_send(session_.get(), &part)))
            all += text(part, std::size_t(size));
        if (!all.empty()) asio::write(socket_, asio::buffer(all));
    }

    void receive() {
        flush();
        auto const size = socket_.read_some(asio::buffer(received_));
        checked(nghttp2_session_mem_recv(session_.get(), received_.data(), size));
    }

public:
    explicit connection(std::uint16_t port) {
        socket_.connect({asio::ip::address_v4::loopback(), port});
        socket_.set_option(asio::ip::tcp::no_delay(true));
        nghttp2_session_callbacks* callbacks = nullptr;
        checked(nghttp2_session_callbacks_new(&callbacks));
        nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
        nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
        nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
        nghttp2_session* session = nullptr;
        int const made = nghttp2_session_client_new(&session, callbacks, this);
        nghttp2_session_callbacks_del(callbacks);
        checked(made);
        session_.reset(session);
        checked(nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, nullptr, 0));
        checked(nghttp2_session_set_local_window_size(session, NGHTTP2_FLAG_NONE, 0, 1 << 30)); // etcd never waits
        flush();
    }

    bool is_idle() const { return running_.empty(); }

    void claim(std::string const& name, std::string const& holder) {
        static std::array const headers{header(":method", "POST"),
                                        header(":scheme", "http"),
                                        header(":path", "/etcdserverpb.KV/Txn"),
                                        header(":authority", "localhost"),
                                        header("content-type", "application/grpc"),
                                        header("te", "trailers")};
        nghttp2_data_provider const body{{}, on_send};
        auto const stream =
            checked(nghttp2_submit_request(session_.get(), nullptr, headers.data(), headers.size(), &body, nullptr));
        running_[stream].unsent = claim_request(name, holder);
    }

    /// The calls that have ended so far, also those that have failed.
    std::vector<call> poll() {
        while (socket_.available()) receive();
        flush();
        return std::exchange(ended_, {});
    }

    /// Waits for at least one answer. Throws if a call has failed.
    std::vector<call> answers() {
        while (ended_.empty()) receive();
        for (auto const& one : ended_)
            if (one.status != "0")
                throw std::runtime_error("etcd gave the status '" + one.status + "': " + one.message);
        return std::exchange(ended_, {});
    }
};

std::string answer(connection& etcd, bench::claim_tally& tally, std::istream& words) {
    std::string command;
    words >> command;
    if (command == "claim") {
        std::string name, holder;
        words >> name >> holder;
        etcd.claim(name, holder);
        return has_succeeded(etcd.answers().front().response) ? "won" : "lost";
    }
    if (command == "begin") {
        std::string name;
        words >> name;
        ++tally.begun;
        etcd.claim(name, timed_claims::holder);
    }
    if (command == "begin" || command == "tally") {
        for (auto const& one : etcd.poll()) tally.ended(one.status == "0" && has_succeeded(one.response));
        return tally.text();
    }
    if (command != "claims") throw std::invalid_argument("there is no command " + command);
    timed_claims round(words);
    for (int i = 0; i < round.callers(); ++i) etcd.claim(round.new_name(), timed_claims::holder);
    while (!etcd.is_idle())
        for (auto const& one : etcd.answers()) {
            round.answered(one.asked, has_succeeded(one.response));
            if (round.goes_on()) etcd.claim(round.new_name(), timed_claims::holder);
        }
    return round.result();
}

} // namespace etcd_client

int main(int argc, char** argv) {
    if (argc != 2) {
        std::cerr << "Usage: etcd_client PORT\n";
        return 2;
    }
    etcd_client::connection etcd(std::uint16_t(std::stoi(argv[1])));
    bench::claim_tally tally;
    for (std::string line; std::getline(std::cin, line);) {
        std::istringstream words(line);
        std::cout << etcd_client::answer(etcd, tally, words) << std::endl;
    }
    return 0;
}
