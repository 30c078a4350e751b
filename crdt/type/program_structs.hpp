// Program structs: the structs that this process has, from before main(), and the classes of Python.
// So a node can declare a stored type whose
// objects need work, such as a cascade, although the program has not used it since the start.
// Threads  Any thread may use these.
#pragma once
#include <string_view>
#include <vector>

namespace dunlin {

class struct_ops;

struct program_struct {
    std::string_view name;
    char const* home;                    // the sharded space that it names, or null
    struct_ops const& (*of_struct)();    // null for a class of Python
    struct_ops const* dynamic = nullptr; // null for a struct

    /// Throws bad_struct.
    struct_ops const& ops() const { return dynamic ? *dynamic : of_struct(); }
};

/// Lists a struct while this object lives. A library that is unloaded thereby takes its structs away.
class struct_listing {
public:
    explicit struct_listing(program_struct one);
    ~struct_listing();
    struct_listing(struct_listing const&) = delete;
    struct_listing& operator=(struct_listing const&) = delete;

private:
    program_struct const one_;
};

/// In the order of their names. It leaves out a name that several structs have, because a node may use any of them.
std::vector<program_struct> program_structs();
/// True if the process lists this very struct, but none of that other name.
bool has_replaced(struct_ops const& type, std::string_view other);
/// True if it lists a struct of that name which names this sharded space.
bool names_home(std::string_view type, std::string_view home);
/// For a process whose nodes stand for different programs, as in a test. Each then knows only the structs that it uses.
void hide_program_structs(bool hides = true);

} // namespace dunlin
