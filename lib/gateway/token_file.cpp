#include "token_file.hpp"
#include "../../net/explain.hpp"
#include "../error.hpp"
#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <sstream>

namespace dunlin::web {

namespace {
/// Takes all permissions from the users outside the file's group. False if they keep some.
bool close_to_others(std::string const& path) {
    namespace fs = std::filesystem;
    std::error_code ignored;
    auto const is_open = [&] {
        auto const found = fs::status(path, ignored);
        return fs::is_regular_file(found) && (found.permissions() & fs::perms::others_all) != fs::perms::none;
    };
    if (is_open()) fs::permissions(path, fs::perms::others_all, fs::perm_options::remove, ignored);
    return !is_open();
}
} // namespace

bool is_valid_token(std::string_view secret) {
    return secret.size() >= 16 && std::ranges::all_of(secret, [](char c) { return c > 0x20 && c < 0x7f; });
}

token_file::token_file(std::string const& path, bool may_write) : may_write_(may_write) {
    std::error_code ignored; // read() reports it
    path_ = std::filesystem::absolute(path, ignored).string();
    is_regular_ = std::filesystem::is_regular_file(path_, ignored);
    last_ = read();
    if (!last_.problem.empty()) throw boost::system::system_error(reworded(node_errc::bad_option, last_.problem));
    tokens_ = last_.tokens;
}

token_file::content token_file::unusable(std::string const& why) const {
    auto const* const effect =
        last_.tokens.empty() ? "" : "; its tokens stay valid until an empty or new file is there";
    return {last_.tokens, "the token file '" + path_ + "' " + why + effect};
}

token_file::content token_file::read() const {
    constexpr std::size_t bytes_max = 16 << 20;
    std::ifstream in(path_, std::ios::binary);
    std::string text;
    for (std::array<char, 4096> part{}; in && text.size() <= bytes_max;) {
        in.read(part.data(), std::ssize(part));
        text.append(part.data(), std::size_t(in.gcount()));
    }
    if (std::error_code why; !in.is_open() && !std::filesystem::exists(path_, why) && !why)
        return {{}, "the token file '" + path_ + "' cannot be read" + path_problem(path_, file_use::read)};
    if (!in.is_open() || in.bad()) return unusable("cannot be read" + path_problem(path_, file_use::read));
    if (text.size() > bytes_max) return unusable("has more than 16 MiB");
    std::istringstream words(text);
    content found;
    for (std::string word; words >> word;) {
        if (word.starts_with('#'))
            std::getline(words, word);
        else
            found.tokens.push_back(word);
    }
    bool const has_wrong = std::erase_if(found.tokens, [](auto const& one) { return !is_valid_token(one); }) > 0;
    if (has_wrong || found.tokens.empty())
        found.problem =
            "the token file '" + path_ + (has_wrong ? "' has a wrong token: " : "' has no token: ") + token_advice;
    else if (!close_to_others(path_))
        found.problem = "every user of this machine may use the token file '" + path_ +
                        "'; run `chmod o-rwx` on it, or in Kubernetes give its secret `defaultMode: 0440`";
    std::ranges::sort(found.tokens);
    return found;
}

void token_file::read_again() {
    if (!is_regular_) return;
    std::error_code ignored;
    auto now = std::filesystem::is_fifo(path_, ignored) ? unusable("has become a pipe") : read();
    tokens_.clear();
    std::ranges::set_union(last_.tokens, now.tokens, std::back_inserter(tokens_));
    if (now.problem == last_.problem) problem_ = now.problem;
    last_ = std::move(now);
}

} // namespace dunlin::web
