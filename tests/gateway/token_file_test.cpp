// A token that is removed from its file stops working (docs/reference/gateway.md).
#include "../lib/folder.hpp"
#include "fixture.hpp"
#include <dunlin/lib/gateway/token_file.hpp>
#include <fstream>

namespace gateway_token_file {
using namespace gateway_test;

std::string const first(16, 'a'), second(16, 'b');
std::string bearing(std::string const& token) { return "Authorization: Bearer " + token + "\r\n"; }

struct gateway_token_files : testing::Test {
    dunlin::test::temporary_folder folder;
    std::string const path = folder.file("tokens");

    void write(std::string const& text) const { std::ofstream(path) << text; }
    static dunlin::awaitable<void> reload(running& g) { co_return g.web().reload(); }
};

TEST_F(gateway_token_files, a_removed_token_loses_its_open_connections_and_others_keep_theirs) {
    write(first + "\n" + second + "\n");
    running g(dunlin::gateway_options().token_file(path));
    auto const ask = [](client& c, std::string const& target, std::string const& fields, std::string const& end) {
        c.send("GET " + target + " HTTP/1.1\r\nHost: localhost\r\n" + fields + "\r\n");
        return answer{c.read(end)}.status();
    };
    client idle(g.address()), stream(g.address()), socket(g.address()), other(g.address());
    ASSERT_EQ(ask(idle, "/v1", bearing(first), "}\n"), 200);
    ASSERT_EQ(ask(stream, "/v1/main/page/home?watch", bearing(first), "}\n\n"), 200);
    ASSERT_EQ(ask(other, "/v1/main/page/home?watch", bearing(second), "}\n\n"), 200);
    auto const upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
                         "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Protocol: dunlin, token." +
                         first + "\r\n";
    ASSERT_EQ(ask(socket, "/v1", upgrade, "\r\n\r\n"), 101);
    write(second);
    ASSERT_EQ(stream.read("\n\n"), "") << "a heartbeat came before the end";
    EXPECT_EQ(socket.read(), "");
    EXPECT_EQ(ask(idle, "/v1", bearing(first), "}\n"), 401);
    g.patch("/v1/main/page/home", R"({"op":"add","path":"/visits","value":1})", bearing(second));
    EXPECT_TRUE(answer{other.read("}\n\n")}.has(R"("visits":1)"));
}

TEST_F(gateway_token_files, other_users_lose_their_permissions) {
    using std::filesystem::perms;
    write(first);
    std::filesystem::permissions(path, perms(0644));
    dunlin::web::token_file const file(path, true);
    EXPECT_EQ(std::filesystem::status(path).permissions(), perms(0640));
}

TEST_F(gateway_token_files, a_comment_is_no_token) {
    write("####################\n# " + first + "\n#" + first + "\n" + second + " # for the shop\n");
    EXPECT_EQ(dunlin::web::token_file(path, true).tokens(), std::vector{second});
}

TEST_F(gateway_token_files, no_content_opens_the_gateway_or_keeps_a_removed_token) {
    write(first);
    running g(dunlin::gateway_options().read_token_file(path));
    auto const statuses = [&] {
        g.run(reload(g));
        std::vector<int> all;
        for (auto const& field : {bearing(first), bearing(second), bearing("short"), std::string()})
            all.push_back(g.get("/v1", field).status());
        return all;
    };
    std::filesystem::remove(path);
    std::filesystem::create_directory(path); // it cannot be read
    EXPECT_EQ(statuses(), (std::vector{200, 401, 401, 401}));
    std::filesystem::remove(path);
    EXPECT_EQ(statuses(), (std::vector{401, 401, 401, 401}));
    write("short\r\n" + second + "\r\n");
    EXPECT_EQ(statuses(), (std::vector{401, 200, 401, 401}));
    EXPECT_TRUE(g.get("/inspector/node", bearing(second)).has("has a wrong token"));
    EXPECT_EQ(g.ask("DELETE", "/v1/main/page/home", "", bearing(second)).status(), 403);
    write("");
    EXPECT_EQ(statuses(), (std::vector{401, 401, 401, 401}));
}

TEST_F(gateway_token_files, one_look_at_a_half_written_file_removes_nothing) {
    write(first);
    dunlin::web::token_file file(path, true);
    for (auto const& text : {std::string(), first}) {
        write(text);
        file.read_again();
        EXPECT_EQ(file.tokens(), std::vector{first});
        EXPECT_EQ(file.problem(), "");
    }
}
} // namespace gateway_token_file
