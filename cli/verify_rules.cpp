// Verify rules: asks a node for duplicates, orphans and unique values without an object (lib/service/rules/audit.hpp).
#include "terminal.hpp"
#include "verify.hpp"
#include <boost/json.hpp>
#include <iostream>

namespace cli {

namespace {
namespace json = boost::json;

class rule_report {
    connection& node_;
    std::map<std::string, std::uint64_t> counts_{
        {"duplicates", 0}, {"orphans", 0}, {"unused_values", 0}, {"freed_values", 0}, {"unchecked", 0}};
    json::array examples_;

    void add(char const* kind, std::string const& text) {
        constexpr std::size_t examples_max = 100;
        if (++counts_[kind] > examples_max) return;
        examples_.emplace_back(text);
        std::cerr << shown_text(text) << "\n";
    }

    template <class F> void each_page(std::vector<std::string> words, F take) {
        words.emplace_back();
        for (progress shown;; shown.show("checking the rules at " + node_.address())) {
            auto const page = node_.json(words);
            take(page);
            if (page.at("next").is_null()) return;
            words.back() = plain_text(page.at("next"));
        }
    }

public:
    explicit rule_report(connection& node) : node_(node) {}

    void check_field(std::string const& space, std::string const& type, std::string const& field) {
        auto const name = [&](json::value const& found) {
            return "space " + space + ": " + type + " '" + plain_text(found.at(0)) + "'";
        };
        each_page({"rules", space, type, field}, [&](json::value const& page) {
            for (auto const& one : page.at("duplicates").as_array())
                add("duplicates", name(one) + " has the same " + field + " as '" + plain_text(one.at(1)) + "'");
            for (auto const& one : page.at("orphans").as_array())
                add("orphans",
                    name(one) + " has the " + field + " '" + plain_text(one.at(1)) + "', which does not exist");
        });
    }

    void check_values(bool frees) {
        each_page({"rules", frees ? "free" : "check"}, [&](json::value const& page) {
            for (auto const& one : page.at("unused").as_array())
                add("unused_values", "space " + plain_text(one.at(0)) + ": a unique value is reserved for the key '" +
                                         plain_text(one.at(1)) + "', whose object is gone");
            counts_["freed_values"] += page.at("freed").to_number<std::uint64_t>();
            counts_["unchecked"] += page.at("unchecked").to_number<std::uint64_t>();
        });
    }

    void leave_out(std::string const& what, std::string const& why) {
        add("unchecked", what + " was not checked: " + why);
    }
    bool is_empty() const {
        return std::ranges::all_of(counts_, [](auto const& one) { return !one.second; });
    }

    json::value finish() {
        std::cerr << "Rules at " << shown_text(node_.address()) << ": " << counts_["duplicates"] << " duplicates, "
                  << counts_["orphans"] << " orphans, " << counts_["unused_values"] << " values without an object ("
                  << counts_["freed_values"] << " freed), " << counts_["unchecked"] << " not checked.\n";
        auto all = json::value_from(counts_);
        all.as_object()["examples"] = examples_;
        return all;
    }
};
} // namespace

json::value check_rules(connection& node, bool frees) {
    auto const listed = node.ask({"rules"});
    if (listed.failed) return {}; // the comparison reports the error
    auto const all = json::parse(listed.text);
    rule_report report(node);
    for (auto const& one : all.at("undeclared").as_array())
        report.leave_out("space " + plain_text(one.at(0)) + ": " + plain_text(one.at(1)),
                         "the program of this node has not declared it");
    for (auto const& one : all.at("fields").as_array()) try {
            report.check_field(plain_text(one.at(0)), plain_text(one.at(1)), plain_text(one.at(2)));
        } catch (std::runtime_error const& e) { // a lost shard must not keep the nodes from being compared
            report.leave_out(plain_text(one.at(1)) + "." + plain_text(one.at(2)), e.what());
        }
    report.check_values(frees);
    return all.at("fields").as_array().empty() && report.is_empty() ? json::value() : report.finish();
}

} // namespace cli
