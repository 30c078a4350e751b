// Mistakes that are easy to make. Each gives one error, which says what to write instead (check.sh).
//
//   // error: text       one error of the compiler has this text; there are no other errors
//   // names: text       the output has this text: the type that was refused
#include <dunlin/crdt/bounded_counter.hpp>
#include <dunlin/crdt/latest.hpp>
#include <dunlin/crdt/map.hpp>
#include <dunlin/crdt/maximum.hpp>
#include <dunlin/crdt/object.hpp>
#include <dunlin/crdt/set.hpp>
#include <dunlin/crdt/unique.hpp>
#include <map>
#include <set>

struct shop {
    dunlin::latest<std::map<int, int>> prices; // error: For a std::map use dunlin::map
};                                             // names: std::map<int, int>
DUNLIN_OBJECT(shop, prices)

struct plain {
    std::string name; // error: a member of this struct is no field of dunlin: use latest<T>
};
DUNLIN_OBJECT(plain, name)

struct player {
    dunlin::latest<std::string> name;
};
DUNLIN_OBJECT(player, name)

void sums(dunlin::latest<int>& n, dunlin::map<int, dunlin::latest<double>>& by_key) {
    n += 1;         // error: for sums use dunlin::counter
    ++n;            // error: for sums use dunlin::counter
    by_key[1] += 1; // error: for sums use dunlin::counter
}

void assignments(dunlin::counter& n, dunlin::bounded_counter& money, dunlin::maximum<int>& most,
                 dunlin::minimum<int>& least) {
    n = 5;      // error: use += or reset()
    money = 5;  // error: use deposit(n) and try_spend(n)
    money += 5; // error: use deposit(n)
    money -= 5; // error: use try_spend(n), or
    most = 5;   // error: use raise(x)
    least = 5;  // error: use lower(x)
}

void types(dunlin::set<int>& numbers) {
    numbers[3];                                        // error: use insert(x) and contains(x)
    dunlin::set<std::set<int>> sets;                   // error: for a std::set use dunlin::set
    dunlin::map<long double, dunlin::counter> by_size; // error: These can: integers, bool, float, double
                                                       // names: long double
    dunlin::maximum<std::vector<int>> list;            // error: a maximum holds what has an order
    dunlin::map<int, int>::of();                       // error: a map's children are fields or described structs
}

void structs(dunlin::map<int, player>& players) {
    players[1].name = "Ada"; // error: no member named
} // names: element<player>

int main() { dunlin::struct_of<shop>(), dunlin::struct_of<plain>(); }

auto& names() { return dunlin::ops_of<dunlin::unique<int>>(); } // error: have no effect on an element of a map
