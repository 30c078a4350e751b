// Exported rows: reads an SQLite export (sql_export.hpp) as objects again. Its view has a JSON list of the types:
//
//   {"name":"Trip","space":"main","type":"Trip","secrets":["code"],
//    "keys":[{"name":"key","form":"text","kind":"s","like":""}],
//    "values":[{"name":"fare","form":"decimal","field":"fare","optional":false}],
//    "collections":[{"name":"Trip_stops","field":"stops","holds":"list","keys":...,"values":...,"collections":...}]}
//
// `name` is that in SQL. A field of null means the element itself. `form` says how the cells are written: text,
// integer, real, decimal, bool, bytes, reference, time, date, time_of_day, duration, expiry, json, variant, or
// full_text for a string that is empty only if it was never written.
// Errors  bad_row, or runtime_error for the file as a whole.
#pragma once
#include "database_rows.hpp"

namespace cli {

inline constexpr char const* layout_view = "dunlin_layout";

/// It says on standard error where each table goes, and which secret fields the file lacks.
class exported_rows final : public row_source {
public:
    exported_rows(database file, database_hints const& hints, fields_of_type const& fields, bool replaces);

    std::uint64_t size() const override { return size_; }
    void read(std::function<void(row&&)> const& take) override;

private:
    struct column {
        std::string name, form;
        std::optional<std::string> field{};
        bool is_optional = false;
        std::string kind{}, like{}; // of a key
    };
    struct table {
        std::string name, holds{}, space{}, type{};
        std::optional<std::string> field{};
        std::vector<column> keys{}, values{};
        std::vector<table> collections{};
        std::vector<std::string> secrets{}; // also those of its elements
        std::string select{};
        boost::json::object blank{}; // "" for its secret strings, so that the check sees what they will read as
    };

    database file_;
    std::vector<table> tables_;
    std::uint64_t size_ = 0;

    static table table_in(boost::json::value const& layout, database_hints const& hints);
    static void fill(boost::json::value& to, table const& t, database_row const& cells, place at);
    void add_elements(row& to, std::vector<table const*>& path);
};

} // namespace cli
