#include "evidence.hpp"
#include "dates.hpp"
#include "numbers.hpp"
#include <dunlin/crdt/type/description.hpp>

namespace cli {

namespace {
/// What a column without a proof takes from the others. `usual` is what its own form suggests.
char borrowed(std::set<char> const& proved, char usual) {
    if (proved.empty()) return usual;
    return proved.size() == 1 && (!usual || proved.contains(usual)) ? *proved.begin() : '\0';
}
} // namespace

void evidence::note(dunlin::field_shape const& field, std::string const& text, place at) {
    auto const prove = [&](proof& known, std::set<char>& all, char found, char const* what) {
        if (!found || found == known.of) return;
        std::string const shown(is_secret(field) ? std::string_view(dunlin::secret_text) : text);
        if (known.of)
            throw bad_cell(shown, "and " + known.cell + " differ in " + what + "; write the column in one way");
        known = {found, "'" + shown.substr(0, 100) + "' in " + at.text()};
        all.insert(found);
    };
    if (holds_time(field)) {
        auto& c = columns_[&field];
        c.has_nanoseconds = c.has_nanoseconds || can_only_be_nanoseconds(text);
        if (said_.day_order) return;
        prove(c.day_order, day_orders_, day_order_of(text), "the order of day and month (--dates)");
        c.has_dotted_date = c.has_dotted_date || trimmed(text).find('.') < 3;
    } else if (holds_number(field) && !said_.decimal && text.find_first_of(".,") != text.npos) {
        auto& c = columns_[&field];
        prove(c.decimal, decimals_, decimal_sign_of(text), "their decimal sign (--decimal)");
        c.has_groups = c.has_groups || text.find(',') != text.npos ||
                       (said_.writer == written_by::exporter && text.ends_with('0'));
    }
}

spelling evidence::spelling_of(dunlin::field_shape const& field) const {
    static column const unseen;
    auto const found = columns_.find(&field);
    auto const& c = found == columns_.end() ? unseen : found->second;
    bool const is_export = said_.writer == written_by::exporter;
    bool const has_point = (is_export || said_.writer == written_by::postgresql) && !c.has_groups;
    auto s = said_;
    if (!s.decimal) s.decimal = c.decimal.of ? c.decimal.of : borrowed(decimals_, has_point ? '.' : '\0');
    if (!s.day_order)
        s.day_order = c.day_order.of ? c.day_order.of : borrowed(day_orders_, c.has_dotted_date ? 'd' : '\0');
    if (!s.epoch_unit && is_export && field.kind != "Ei" && (c.has_nanoseconds || field.kind == "Ra")) s.epoch_unit = 1;
    return s;
}

} // namespace cli
