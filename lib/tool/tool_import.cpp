#include "tool_import.hpp"
#include "../../crdt/bytes/digits.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../../crdt/json/parse_json.hpp"
#include "../../net/explain.hpp"
#include "../node/row_pieces.hpp"
#include "../schema/declared_value.hpp"
#include "../schema/filling.hpp"
#include "../space/space_body.hpp"
#include "tool_objects.hpp"
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

namespace dunlin {

namespace {
/// The host of an object whose changes go nowhere.
class trial_host final : public object_host {
    space_body& space_;

public:
    explicit trial_host(space_body& space) : space_(space) {}
    void touched(object&) override {}
    void take_in_turn(object&) override {}
    bool may_begin_anew(object&) const override { return false; }
    void rights_changed(object&) override {}
    std::int64_t now_ms() const override { return space_.now_ms(); }
    std::int64_t lease_ms(std::uint32_t, std::uint64_t) const override { return 0; }
    void announced() override {}
    void changes_sequence() const override { space_.changes_sequence(); }
    writers& table() override { return space_.table(); }
    void show_undeclared_ephemerals(object const&, boost::json::object&) const override {}
};

class importer : public std::enable_shared_from_this<importer> {
    any_objects const in_;
    space_body& space_ = *in_.space().body();
    object_type& type_;
    struct_shapes const shapes_ = shapes_of(space_.types().registry, *type_.ops);
    boost::json::array const rows_;
    std::function<void(tool_reply)> const reply_;
    std::vector<any_ref> opened_; // in the order of the rows
    std::size_t next_ = 0, loads_ = 0, created_ = 0, skipped_ = 0, empty_ = 0;
    boost::system::error_code unopened_;
    std::string field_; // that is being filled

    std::string key_of(std::size_t row) const { return std::string(rows_[row].at(0).get_string()); }

    void fill_row(std::function<void(operation const&)> const& change) {
        for (auto const& [name, value] : rows_[next_].at(1).get_object()) {
            field_ = name;
            fill_field(shapes_, type_.name, field_, value, change);
        }
        field_.clear();
    }

    void refuse_row(std::string const& problem) const {
        reply_({false, json_text(boost::json::object{{"row", next_}, {"field", field_}, {"problem", problem}})});
    }

    void report() const {
        reply_(
            {false, json_text(boost::json::object{{"created", created_}, {"skipped", skipped_}, {"empty", empty_}})});
    }

    using trial_object = std::unique_ptr<object, void (*)(object*)>;

    trial_object try_row(trial_host& host) {
        trial_object trial(object::make(host, type_, key_of(next_)), object::destroy);
        fill_row([&](operation const& one) {
            apply_as_declared(trial->fields(), trial->value(), one, &space_.types().registry.kinds());
        });
        return trial;
    }

    /// A crash may keep only the first entries of a large turn. Such a part must not be skipped as if it were whole.
    bool may_be_part_of(object& trial) const {
        constexpr std::size_t atomic_bytes = 2 << 20; // an atomic has room for that, and the schema
        return opened_[next_].exists() && trial.fields().weigh(trial.value()) > atomic_bytes &&
               opened_[next_].json().size() < json_text(trial.fields(), trial.value()).size();
    }

    /// Returns false after it has answered.
    bool check_row() {
        constexpr std::size_t key_max = 512;
        auto const key = key_of(next_);
        if (key.empty() || key.size() > key_max) return refuse_row("a key has 1 to 512 bytes"), false;
        trial_host host(space_);
        trial_object trial(nullptr, object::destroy);
        try {
            trial = try_row(host);
        } catch (boost::system::system_error const& e) { return refuse_row(tool_objects::text_of(e)), false; }
        if (may_be_part_of(*trial)) {
            refuse_row("the large object '" + key +
                       "' exists, but has less than this row. If its node crashed during an import, erase it; "
                       "otherwise delete the row");
            return false;
        }
        ++(opened_[next_].exists() ? skipped_ : trial->live() ? created_ : empty_);
        return true;
    }

    void create(any_ref const& o) {
        auto const fill = [&] { fill_row([&](operation const& one) { o.change(one); }); };
        try {
            in_.space().atomic(fill);
        } catch (boost::system::system_error const& e) {
            if (e.code() != node_errc::turn_too_large) throw;
            fill(); // each change has just succeeded, so this does not stop halfway
            space_.turns().seal();
        }
    }

    /// Returns false after it has answered, or if it must wait.
    bool write_row() {
        auto const& o = opened_[next_];
        if (o.exists()) return ++skipped_, true;
        try {
            create(o);
        } catch (boost::system::system_error const& e) {
            if (e.code() != node_errc::overloaded) return refuse_row(tool_objects::text_of(e)), false;
            space_.waits().for_room([self = shared_from_this()](boost::system::error_code ec) {
                ec ? self->reply_({true, ec.message()}) : self->go_on(true);
            });
            return false;
        }
        ++(o.exists() ? created_ : empty_);
        return true;
    }

    void go_on(bool writes) {
        if (unopened_) return reply_({true, unopened_.message()});
        for (; next_ < rows_.size(); ++next_)
            if (!(writes ? write_row() : check_row())) return;
        opened_.clear();
        if (!writes || !created_) return report();
        space_.waits().for_saving(dot(space_.self(), space_.known().applied()[space_.self()]),
                                  [self = shared_from_this()](boost::system::error_code ec) {
                                      ec ? self->reply_({true, ec.message()}) : self->report();
                                  });
    }

public:
    importer(any_objects in, object_type& type, boost::json::array rows, std::function<void(tool_reply)> reply)
        : in_(std::move(in)), type_(type), rows_(std::move(rows)), reply_(std::move(reply)), opened_(rows_.size()) {}

    /// A bad key is left to check_row(), which names its row.
    void begin(bool writes) {
        if (rows_.empty()) return report();
        loads_ = rows_.size();
        for (std::size_t row = 0; row < rows_.size(); ++row)
            space_.open(type_, key_of(row), [self = shared_from_this(), row, writes](auto ec, object* o) {
                if (o) self->opened_[row] = any_ref(self->in_.space().body(), *o);
                if (ec && (writes || ec != node_errc::bad_name)) self->unopened_ = ec;
                if (--self->loads_ == 0) self->go_on(writes);
            });
    }
};

/// Stores a piece, and leaves a row without values. Or replaces the last part by the whole row. False if it is damaged.
bool join_pieces(boost::json::value& values) {
    auto const* const marked = values.get_object().if_contains("");
    if (!marked) return true;
    auto const* const part = marked->if_array();
    if (!part || part->size() < 2 || !part->at(0).is_string() || !part->at(1).is_int64()) return false;
    std::string const id(part->at(0).get_string());
    auto const at = std::size_t(part->at(1).get_int64());
    if (part->back().is_string()) {
        add_row_piece(id, at, from_base64(part->back().get_string()).value_or(""));
        values.emplace_object();
        return true;
    }
    auto const text = take_row_pieces(id);
    boost::system::error_code no_json;
    values = parse_json(text, no_json);
    return text.size() == at && values.is_object();
}
} // namespace

void import_rows(any_objects const& in, object_type& type, bool writes, std::string const& rows,
                 std::function<void(tool_reply)> reply) {
    constexpr std::size_t rows_max = 1000;
    if (type.name.starts_with("dunlin") || in.space().name().starts_with("dunlin"))
        return reply({true, make_error_code(node_errc::read_only).message()});
    if (!in.space().synced())
        return reply({true, "this node has not caught up with the cluster, so it does not know which objects exist"});
    boost::system::error_code no_json;
    auto all = parse_json(rows, no_json);
    auto const is_row = [](boost::json::value const& v) {
        return v.is_array() && v.get_array().size() == 2 && v.at(0).is_string() && v.at(1).is_object();
    };
    if (!all.is_array() || all.get_array().size() > rows_max || !std::ranges::all_of(all.get_array(), is_row))
        return reply({true, "an import takes up to 1,000 rows, each a key and an object of at most 30 levels"});
    for (auto& row : all.get_array())
        if (!join_pieces(row.at(1))) return reply({true, "a part of a large row was lost on its way; try again"});
    std::make_shared<importer>(in, type, std::move(all.get_array()), std::move(reply))->begin(writes);
}

} // namespace dunlin
