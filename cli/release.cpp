#include "release.hpp"

namespace cli {

int release(std::string const& address, key_source const& key) {
    auto answer = ask(address, key, {"release"});
    if (answer.failed && answer.text == dunlin::unknown_question)
        answer.text = "this node runs an older version, which withholds no rights";
    return print(answer, address);
}

} // namespace cli
