// Parsing of settings as people write them in environment files, with extra spaces and line ends.
#include <cstdlib>
#include <dunlin/lib/options.hpp>
#include <gtest/gtest.h>

using addresses = std::vector<std::string>;

TEST(options, take_addresses_with_commas_and_spaces_between) {
    for (auto text : {"a:1,b:2", "a:1, b:2", " a:1 ,b:2 ", "a:1,,b:2,", "a:1 b:2", "a:1\nb:2\n", "a:1,\r\n  b:2\r\n"})
        EXPECT_EQ(dunlin::options().join(text).join(), (addresses{"a:1", "b:2"})) << text;
    for (auto text : {"", " ", ",", " , \n"}) EXPECT_TRUE(dunlin::options().join(text).join().empty()) << text;
    EXPECT_EQ(dunlin::options().join("a:1").join("b:2").join(), (addresses{"a:1", "b:2"}));
}

TEST(options, of_variables_ignore_space_around_addresses_and_numbers) {
    ::setenv("DUNLIN_JOIN", "a:1, b:2", 1);
    ::setenv("DUNLIN_LISTEN", "127.0.0.1:0\r", 1);
    ::setenv("DUNLIN_DATA", "/srv/my game.db\r\n", 1);
    ::setenv("DUNLIN_KEY_FILE", "/run/key\r", 1);
    ::setenv("DUNLIN_ANNOUNCE", " me:1 ", 1);
    ::setenv("DUNLIN_MEMORY", " 1048576\r\n", 1);
    auto o = dunlin::options::from_env();
    for (auto name :
         {"DUNLIN_DATA", "DUNLIN_KEY_FILE", "DUNLIN_JOIN", "DUNLIN_LISTEN", "DUNLIN_ANNOUNCE", "DUNLIN_MEMORY"})
        ::unsetenv(name);
    EXPECT_EQ(o.join(), (addresses{"a:1", "b:2"}));
    EXPECT_EQ(o.data(), "/srv/my game.db");
    EXPECT_EQ(o.key_file(), "/run/key");
    EXPECT_EQ(o.listen(), "127.0.0.1:0");
    EXPECT_EQ(o.announce(), "me:1");
    EXPECT_EQ(o.memory(), 1048576u);
}
