// Fuzzes the declarations of types, decimals, and the list of shards in a backup. Other nodes must understand each
// kind.
#include "driver.hpp"
#include <dunlin/crdt/decimal.hpp>
#include <dunlin/lib/backup/backup_file.hpp>
#include <dunlin/lib/dynamic_type.hpp>

int fuzz_one(std::uint8_t const* data, std::size_t size) {
    auto const bytes = fuzz::input(data, size).rest();
    if (auto const shards = dunlin::read_contents(bytes))
        fuzz::must(dunlin::read_contents(dunlin::contents_bytes(*shards)).has_value(), "the shards have changed");
    for (auto const& number : {dunlin::decimal::from_text(bytes), dunlin::decimal::from_bytes(bytes)})
        fuzz::must(!number || (dunlin::decimal::from_text(number->text()) == number &&
                               dunlin::decimal::from_bytes(number->bytes()) == number),
                   "a decimal has changed");
    try {
        for (auto const& type : dunlin::read_types(bytes))
            for (dunlin::kind_registry kinds; auto const& m : type.form().members)
                fuzz::must(kinds.add(type.name(), m.name, m.form->ops->kind()), "a kind is not valid");
    } catch (boost::system::system_error const& e) { fuzz::must(e.code() == dunlin::crdt_errc::bad_struct, e.what()); }
    return 0;
}

std::vector<std::string> fuzz_samples() {
    return {R"({"a":{"n":"indexed<counter>","s":"set<int, grow_only>"},"b":{"m":"map<string, list<a>>","x":"a"}})",
            R"({"c":{"e":"expiry","t":"text","l":"list<time>","m":"maximum<double>","f":"flag"}})",
            R"({"d":{"s":"indexed<string> = \"x\"","p":"variant<decimal> = \"1.5\"","v":"struct<x int> = {\"x\":1}"}})",
            "-012.50e+3",
            dunlin::decimal("-0.125").bytes(),
            dunlin::contents_bytes({{"devices", {4, {0, 3}}}})};
}
