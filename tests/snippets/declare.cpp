// Wrapper `declare` for a code fragment of the manual. The fragment is compiled outside of functions, and is not run.
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <dunlin/dunlin.hpp>
#include <iostream>

using namespace std::chrono_literals;

//@fragment

int main() {}
