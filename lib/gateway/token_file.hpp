// Token file: the tokens in a file that an operator may change at any time.
// Errors  If the file cannot be read any more, its tokens stay. An empty or deleted file has none.
#pragma once
#include <string>
#include <vector>

namespace dunlin::web {

bool is_valid_token(std::string_view secret);
inline constexpr char const* token_advice =
    "a token has at least 16 visible ASCII characters and no spaces; `openssl rand -hex 16` makes one";

class token_file {
public:
    /// Throws bad_option if the file cannot be read, has no token or one that is not valid, or stays open to all users.
    token_file(std::string const& path, bool may_write);

    /// The file may be half written. So a token stays until two calls in a row have missed it.
    void read_again();

    std::string const& path() const { return path_; }
    bool may_write() const { return may_write_; }
    /// Sorted.
    std::vector<std::string> const& tokens() const { return tokens_; }
    /// What the last two reads have found wrong, or empty. It never quotes the file.
    std::string const& problem() const { return problem_; }

private:
    struct content {
        std::vector<std::string> tokens;
        std::string problem;
    };
    std::string path_;
    bool may_write_;
    bool is_regular_ = false; // a pipe can be read only once
    content last_;
    std::vector<std::string> tokens_;
    std::string problem_;

    content read() const;
    content unusable(std::string const& why) const;
};

} // namespace dunlin::web
