#include "error.hpp"
#include <cstdio>
#include <cstdlib>
#include <string>

namespace dunlin {

namespace {
class category final : public boost::system::error_category {
public:
    category() : error_category(0x5C1D7A40E3B6298F) {} // without an id, no message can name a value (net/explain.hpp)
    char const* name() const noexcept override { return "dunlin.crdt"; }
    std::string message(int code) const override {
        switch (crdt_errc(code)) {
        case crdt_errc::out_of_bound:
            return "dunlin.crdt.out_of_bound: the value is out of range, so nothing was changed; keep counters within "
                   "64 bits, strings within 1 MiB and positions within their text";
        case crdt_errc::malformed:
            return "dunlin.crdt.malformed: bytes were ignored, because they do not follow the format "
                   "(docs/internals/wire.md); "
                   "check the version of the node that sent them";
        case crdt_errc::bad_operation:
            return "dunlin.crdt.bad_operation: the operation is not possible there, so nothing was changed; correct "
                   "its name, its path or its value (docs/reference/changes_by_name.md lists what each type can do)";
        case crdt_errc::too_few_rights:
            return "dunlin.crdt.too_few_rights: this node cannot spend so much now, so nothing was changed. If the "
                   "counter is high enough, try again: other nodes are sending their rights";
        case crdt_errc::not_utf8:
            return "dunlin.crdt.not_utf8: a text must be UTF-8, so nothing was changed; convert the bytes, or keep "
                   "them in a latest<std::string>";
        case crdt_errc::bad_amount:
            return "dunlin.crdt.bad_amount: deposit() and try_spend() take 0 or more, and spend() takes 1 or more, so "
                   "nothing was changed; check amounts that come from users";
        case crdt_errc::invalid_value:
            return "dunlin.crdt.invalid_value: the field does not allow this, so nothing was "
                   "changed";
        case crdt_errc::bad_struct:
            return "dunlin.crdt.bad_struct: this struct cannot be used as it is declared";
        }
        return "dunlin.crdt: unknown code " + std::to_string(code);
    }
};
} // namespace

boost::system::error_category const& crdt_category() {
    static category const one;
    return one;
}

void throw_out_of_bound(char const* what) { throw boost::system::system_error(crdt_errc::out_of_bound, what); }

void throw_bad_amount(char const* call, std::int64_t amount) {
    throw boost::system::system_error(crdt_errc::bad_amount, std::string(call) + "(" + std::to_string(amount) + ")");
}

void throw_bad_struct(std::string const& what) { throw boost::system::system_error(crdt_errc::bad_struct, what); }

void programmers_error(char const* what) {
    std::fprintf(stderr, "dunlin: programmer's error: %s\n", what);
    std::abort();
}

} // namespace dunlin
