// Completion: writes the scripts with which bash and zsh complete commands, options and files.
#include "commands.hpp"
#include <iostream>
#include <set>

namespace cli {

namespace {
/// A function for both shells. It gets the two words after `dunlin`, the number of the present word, and that word.
std::string choices_function() {
    std::map<std::string, std::string> seconds; // for each first word
    std::string options;
    for (auto it = commands().rbegin(); it != commands().rend(); ++it) { // "jobs retry" must come before "jobs"
        auto const first = it->name.substr(0, it->name.find(' '));
        seconds[first] += it->name.substr(first.size());
        options += "        '" + it->name + " '*) echo --help --json --key-file";
        for (auto const& o : it->options) options += std::string(" ") + o.name;
        options += " ;;\n";
    }
    seconds["completion"] = " bash zsh";
    std::string firsts, cases;
    for (auto const& [first, more] : seconds) {
        firsts += " " + first;
        if (!more.empty()) cases += "        " + first + ") echo" + more + " ;;\n";
    }
    return "_dunlin_choices() {\n"
           "    if [ \"$3\" = 1 ]; then\n        echo help --version" +
           firsts +
           "\n"
           "    elif [ \"${4#-}\" != \"$4\" ]; then\n        case \"$1 $2 \" in\n" +
           options +
           "        esac\n"
           "    elif [ \"$3\" = 2 ]; then\n        case $1 in\n        help) echo" +
           firsts + " ;;\n" + cases + "        esac\n    fi\n}\n";
}

constexpr char for_bash[] = R"sh(_dunlin() {
    local word=${COMP_WORDS[COMP_CWORD]}
    COMPREPLY=($(compgen -W "$(_dunlin_choices "${COMP_WORDS[1]}" "${COMP_WORDS[2]}" $COMP_CWORD "$word")" -- "$word"))
}
complete -o default -F _dunlin dunlin
)sh";

constexpr char for_zsh[] = R"sh(_dunlin() {
    compadd -- $(_dunlin_choices "$words[2]" "$words[3]" $((CURRENT - 1)) "$words[CURRENT]") || _files
}
compdef _dunlin dunlin
)sh";
} // namespace

int completion(call const& c) {
    auto const& shell = c.words[0];
    if (shell != "bash" && shell != "zsh")
        throw wrong_arguments{"'completion' takes bash or zsh, and got '" + shell + "'"};
    std::cout << choices_function() << (shell == "bash" ? for_bash : for_zsh) << std::flush;
    return std::cout ? 0 : 1;
}

} // namespace cli
