// Wrapper for the code blocks of the manual that are marked `run`. All programs of a page become one executable, each
// in a namespace with its name. The argument names the program to run. Without an argument, all run in order.
#include <iostream>
#include <map>
#include <string>

std::map<std::string, int (*)()> programs;
#define PROGRAM(NAME) bool const NAME##_is_known = programs.emplace(#NAME, NAME::main).second;

int main(int argc, char** argv) {
    if (argc > 1 && !programs.contains(argv[1])) return std::cerr << "no program " << argv[1] << " on this page\n", 2;
    for (auto [name, run] : programs)
        if (argc == 1 || name == argv[1])
            if (int status = run()) return status;
}
//@programs
