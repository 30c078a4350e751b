// Checks the OpenAPI description of the gateway with a validator from the Debian package libjson-validator-perl. The
// test is skipped if this package is missing. `./run tests long` installs it.
#include "../lib/folder.hpp"
#include "fixture.hpp"
#include <boost/json/serialize.hpp>
#include <fstream>

namespace gateway_openapi {
using namespace gateway_test;

/// Returns the problems that the validator finds in `description`, one on each line.
std::string problems(std::string const& description) {
    dunlin::test::temporary_folder folder;
    auto file = folder.file("openapi.json"), said = folder.file("said");
    std::ofstream(file) << description;
    auto command = "perl -MJSON::Validator -e 'my $s = JSON::Validator->new->schema($ARGV[0])->schema;"
                   "ref $s eq \"JSON::Validator::Schema::OpenAPIv3\" or die \"not OpenAPI 3\";"
                   "print \"$_\\n\" for @{$s->errors}' '" +
                   file + "' >'" + said + "' 2>&1";
    bool has_run = std::system(command.c_str()) == 0;
    std::ifstream in(said);
    return (has_run ? "" : "failed: ") + std::string{std::istreambuf_iterator<char>(in), {}};
}

TEST(gateway_openapi, is_accepted_by_a_validator) {
    if (std::system("perl -MJSON::Validator -e 1 2>/dev/null") != 0)
        GTEST_SKIP() << "skipped the OpenAPI description: libjson-validator-perl is not installed";
    running g;
    auto description = g.get("/openapi.json").json();
    EXPECT_EQ(problems(boost::json::serialize(description)), "");
    description.at("info").as_object().erase("title");
    EXPECT_NE(problems(boost::json::serialize(description)), "") << "the validator accepts everything";
}
} // namespace gateway_openapi
