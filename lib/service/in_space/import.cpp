// Import: creates objects from their JSON, for `dunlin import`. The rows are a list of [key, object].
//
// `how` says what happens to them. Each object is written in an atomic of its own, and the answer comes when all are
// saved. So an import that was interrupted can be repeated.
//
//   check     tries each row on an object that belongs to no space
//   try       checks, but not whether unique values are free
//   write     creates each object that does not exist
//   release   empties the unique fields that will get another value, so that objects can swap theirs
//   replace   writes, and gives an object that exists the values of its row. It keeps its life, and so its children
//   reserve   only raises the type's sequence above the keys of the rows
//
// `source` is "new", or "stored" for copies of stored objects. Then the descriptions of their fields are not checked.
//
// The answers:
//   {"created":8,"skipped":1,"empty":1}                `empty`: the row has expired, so it makes no object
//   {"row":3,"field":"score","problem":"..."}          the first row that is wrong, counted from 0
//
// The answer to a check also has "names": [row, field, hash, text] for each unique value. So the tool finds duplicates
// in all its rows, by the rules of the node.
//
// An object that is too large for an atomic is written in one turn. If its JSON is too large for a message, it comes as
// rows [key, {"":[id, at, base64]}] (row_pieces.hpp), and then [key, {"":[id, size]}] stands for the whole row.
#include "../../../crdt/bytes/digits.hpp"
#include "../../../crdt/json/json_text.hpp"
#include "../../../crdt/json/parse_json.hpp"
#include "../../../crdt/type/description.hpp"
#include "../../../net/explain.hpp"
#include "../../../net/system/crypto.hpp"
#include "../../call/awaited.hpp"
#include "../../space/core/schema/filling.hpp"
#include "../../space/features/space_waits.hpp"
#include "../../space/space_body.hpp"
#include "../rules/key_sequence.hpp"
#include "../rules/write.hpp"
#include "row_pieces.hpp"
#include "space_place.hpp"
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

namespace dunlin::service::in_space {

namespace {
/// The host of an object whose changes go nowhere.
class trial_host final : public object_host {
    space_body& space_;

public:
    object_home home;

    trial_host(space_body& space, object_type& type) : space_(space), home(*this, type) {}
    void touched(object&) override {}
    void take_in_turn(object&) override {}
    bool may_begin_anew(object&) const override { return false; }
    void rights_changed(object&) override {}
    std::int64_t now_ms() const override { return space_.now_ms(); }
    std::int64_t lease_ms(std::uint32_t, std::uint64_t) const override { return 0; }
    void announced() override {}
    writers& table() override { return space_.table(); }
    void show_undeclared_ephemerals(object const&, boost::json::object&) const override {}
};

/// Loads the objects of all rows at once. A check leaves a bad key to importer::check(), which names its row.
awaitable<std::vector<any_ref>> open_rows(space const& in, object_type& type, boost::json::array const& rows,
                                          bool writes) {
    struct loads {
        std::vector<any_ref> opened;
        std::size_t ended = 0;
        owned_error failure;
    };
    auto const all = std::make_shared<loads>();
    all->opened.resize(rows.size());
    auto const load = [&](auto done) {
        for (std::size_t k = 0; k < rows.size(); ++k)
            in.body()->open(type, std::string(rows[k].at(0).get_string()), [=, body = in.body()](auto ec, object* o) {
                if (o) all->opened[k] = any_ref(body, *o);
                if (ec && (writes || ec != node_errc::bad_name)) all->failure = ec;
                if (++all->ended == all->opened.size())
                    boost::asio::post(body->executor(), std::bind_front(done, all->failure));
            });
    };
    if (!rows.empty()) co_await awaited(load);
    co_return std::move(all->opened);
}

/// Checks or writes rows. It throws if a row is wrong.
struct importer {
    space const in;
    object_type& type;
    std::string const how;
    bool const is_verbatim;
    space_body& body = *in.body();
    struct_shapes const shapes = shapes_of(body.types().registry, *type.ops);
    std::size_t created = 0, skipped = 0, empty = 0;
    std::string field{}; // that is being filled

    std::vector<rules::guard_of_row> wanted{}; // by the rows that were checked, and make an object
    std::set<std::pair<void const*, std::string>> seen{};
    boost::json::array names{};
    std::optional<std::size_t> stranger{}; // the first row whose key the sequence may have given to another object

    /// The schema of a new cluster lacks the earlier fields that an export may have.
    void add_earlier_field() {
        for (auto const& m : type.ops->members())
            for (auto const& was : m.rules ? std::span(m.rules->earlier) : std::span<earlier_type const>())
                if (std::string const kind{'R', was.kind}; field == m.name + ":" + kind)
                    body.types().schema.add_own_field(type, m.name, kind);
    }

    void fill(boost::json::value const& row, std::function<void(operation const&)> const& make) {
        for (auto const& [name, value] : row.at(1).get_object()) {
            field = name;
            if (field.find(':') != std::string::npos) add_earlier_field();
            fill_field(shapes, type.name, field, value, make, is_verbatim);
        }
        field.clear();
    }

    using trial_object = std::unique_ptr<object, void (*)(object*)>;
    trial_object try_row(trial_host& host, boost::json::value const& row, std::vector<operation>* made = nullptr) {
        std::string_view const key = row.at(0).get_string();
        trial_object trial(object::make(host.home, key, object_hash(type.name, key)), object::destroy);
        fill(row, [&](operation const& one) {
            dunlin::apply(trial->fields(), trial->value(), one, &body.types().registry.kinds());
            if (made) made->push_back(one);
        });
        return trial;
    }

    static void release_names(object& wanted, object& o) {
        for (auto const& m : o.made_by()->members()) {
            // Several empty fields with a default would all have that value.
            if (m.rules && m.rules->is_unique && !m.type->has_default() &&
                unique_name_in(*o.made_by(), o.value(), m) != unique_name_in(*o.made_by(), wanted.value(), m))
                m.type->erase(static_cast<char*>(o.value()) + m.offset);
        }
    }

    /// Empties an object without ending it for those who have fetched it. Only an erase empties a bounded counter.
    void clear(object& o) { type.holds_rights && !o.has_lives() ? body.turns().erase(o) : clear_fields(o); }
    static void clear_fields(object& o) {
        for (auto const& m : o.made_by()->members())
            if (auto* const field = static_cast<char*>(o.value()) + m.offset; m.id && !m.type->vacant(field))
                m.type->erase(field); // erasing an empty one would also erase the earlier value that the row brings
        if (o.undeclared())
            for (auto const& other : *o.undeclared())
                if (!is_own_field(*other.name)) other.type->erase(other.value);
    }

    bool has_sequence() const {
        return rules::has_key_sequence(*type.ops) || type.schema->names(type.name, sequence_line);
    }
    bool takes(bool exists) const { return how == "replace" || exists == (how == "release"); }

    void change(boost::json::value const& row, any_ref const& to, bool is_new) {
        auto& o = *body.find(type, to.key());
        if (trial_host host(body, type); how == "release") return release_names(*try_row(host, row), o);
        is_new ? o.begin_anew() : clear(o);
        fill(row, [&](operation const& one) { to.change(one); });
        rules::keep_if_empty(body, o);
        if (is_new && !is_verbatim) check_new_object(*o.made_by(), o.key, o.value(), type.schema);
    }

    /// No factory runs here, so such a field would get the value that it shows while it is empty.
    void check_new(object const& o) {
        check_new_object(*o.made_by(), o.key, o.value(), type.schema);
        for (auto const& m : o.made_by()->members()) {
            auto const& said = m.description;
            if (!said || !said->is_unique || !said->has_factory || !m.type->has_default() ||
                o.made_by()->has_value(o.value(), m.id))
                continue;
            field = m.name;
            throw std::runtime_error(
                "this unique field needs a value in each row, because an import cannot call its factory");
        }
    }

    void check(std::size_t k, boost::json::value const& row, any_ref const& o) {
        constexpr std::size_t key_max = 512;
        constexpr std::size_t atomic_bytes = 2 << 20; // an atomic has room for that, and the schema
        std::string const key(row.at(0).get_string());
        if (key.empty() || key.size() > key_max) throw std::runtime_error("a key has 1 to 512 bytes");
        trial_host host(body, type);
        auto const trial = try_row(host, row);
        // A crash may keep only the first entries of a large turn. Such a part must not be skipped as if it were whole.
        if (how != "try" && o.exists() && trial->fields().weigh(trial->value()) > atomic_bytes &&
            json_text(*type.ops, body.find(type, key)->value()).size() <
                json_text(trial->fields(), trial->value()).size())
            throw std::runtime_error("the large object '" + key +
                                     "' exists, but has less than this row. If its node crashed during an import, "
                                     "erase it; otherwise delete the row");
        if (!is_verbatim && !o.exists()) check_new(*trial);
        if (!stranger && o.exists() && has_sequence() &&
            json_text(*type.ops, body.find(type, key)->value()) != json_text(trial->fields(), trial->value()))
            stranger = k;
        for (auto const& one : rules::guards_of(*trial)) {
            if (!one.takes_name()) continue;
            auto const text = rules::name_text(*type.ops, *one.member, one.name).substr(0, 100);
            names.push_back({k, one.member->name, to_hex(view_of(hash128(one.name))), printable(text)});
            // The tool reports a repeated value with the line of the first.
            bool const is_first = seen.emplace(one.member, one.name).second;
            if (how != "try" && !o.exists() && is_first) wanted.push_back({k, one});
        }
        ++(o.exists() ? skipped : trial->is_over() ? empty : created);
    }

    void write(boost::json::value const& row, any_ref const& o) {
        bool const is_new = !o.exists(), is_taken = takes(!is_new);
        auto const create = [&] { change(row, o, is_new); };
        try {
            if (is_taken) in.atomic(create);
        } catch (boost::system::system_error const& e) {
            if (e.code() != node_errc::turn_too_large) throw;
            create(); // each change has just succeeded, so this does not stop halfway
            body.turns().seal();
        }
        ++(!is_taken ? skipped : o.exists() ? created : empty);
    }
};

/// Writes the rows of a type with lives.
struct ruled_import {
    static constexpr std::size_t at_once = 256;
    importer to;
    boost::json::array rows;
    std::vector<any_ref> opened;
    std::size_t next = 0;
    std::map<std::size_t, std::string> problems{}; // by row

    /// The operations are made first, because the transaction may run on another executor. A large row takes several.
    awaitable<bool> transact(boost::json::value const& row) {
        std::vector<operation> changes;
        trial_host host(to.body, to.type);
        auto const wanted = to.try_row(host, row, &changes);
        bool is_taken = false;
        std::size_t first = 0, end = 0, bytes_max = SIZE_MAX;
        auto const change = [&](rules::transacted::target const& one) {
            auto& o = const_cast<object&>(object_in(one.object));
            bool const is_new = !o.shows();
            is_taken = first || to.takes(!is_new);
            if (!is_taken) return;
            if (to.how == "release") return importer::release_names(*wanted, o);
            if (is_new && !to.is_verbatim) check_new_object(*wanted->made_by(), o.key, wanted->value(), &one.schema);
            if (!first) is_new ? one.create() : importer::clear_fields(o);
            end = first;
            for (std::size_t bytes = 0; end < changes.size() && bytes < bytes_max; ++end) {
                dunlin::apply(o.fields(), o.value(), changes[end], &one.schema);
                bytes += 16 + json_text(changes[end].argument).size();
                for (auto const& step : changes[end].path) bytes += step.size();
            }
        };
        rules::transacted const one{to.type.name, {wanted->key}, change};
        for (bool goes_on = true; goes_on;) try {
                co_await rules::transact(to.in, one);
                goes_on = is_taken && std::exchange(first, end) < end && end < changes.size();
            } catch (boost::system::system_error const& e) {
                if (e.code() != node_errc::turn_too_large || bytes_max == 1) throw;
                bytes_max = std::min<std::size_t>(bytes_max, 1 << 18) / 4;
            }
        co_return is_taken;
    }

    awaitable<void> wait_for_room() {
        auto const wait = [&](auto done) { to.body.waits().for_room(done); };
        co_await boost::asio::post(to.in.executor(), boost::asio::use_awaitable);
        if (to.body.overloaded()) co_await awaited(wait);
    }

    /// Many of these run at a time, so that their commits share decisions.
    static awaitable<void> transact_in_turn(std::shared_ptr<ruled_import> all) {
        while (all->next < all->rows.size() && all->problems.empty()) {
            auto const k = all->next++;
            try {
                co_await all->wait_for_room();
                bool const is_written = co_await all->transact(all->rows[k]);
                ++(is_written ? all->to.created : all->to.skipped);
            } catch (std::runtime_error const& e) { all->problems[k] = text_of(e); }
        }
    }

    static awaitable<void> write_in_batches(std::shared_ptr<ruled_import> all) {
        auto& to = all->to;
        std::vector<rules::change> changes;
        std::vector<std::size_t> places;
        for (std::size_t k = 0; k < all->rows.size(); ++k) {
            bool const is_new = !all->opened[k].exists();
            if (!to.takes(!is_new)) continue;
            auto const fill = [&, k, is_new] { to.change(all->rows[k], all->opened[k], is_new); };
            changes.push_back({to.type.name, all->opened[k].key(), fill, is_new, true});
            places.push_back(k);
        }
        to.skipped = all->rows.size() - changes.size();
        try {
            for (auto size = at_once; to.created < changes.size();) {
                co_await all->wait_for_room();
                auto const some = std::span(changes).subspan(to.created, std::min(size, changes.size() - to.created));
                auto const results = co_await rules::write_together(to.in, some);
                size = std::min(at_once, 2 * results.size());
                for (auto const& done : results) {
                    if (done.failure) std::rethrow_exception(done.failure);
                    ++to.created;
                }
            }
        } catch (std::runtime_error const& e) { all->problems[places[to.created]] = text_of(e); }
    }
};

std::string wrong_row(std::size_t row, std::string const& field, std::string const& problem) {
    return json_text(boost::json::object{{"row", row}, {"field", field}, {"problem", problem}});
}

/// Stores a piece, and leaves null. Or replaces the last part by the whole row. False if it is damaged.
bool join_pieces(boost::json::value& values) {
    auto const* const marked = values.get_object().if_contains("");
    if (!marked) return true;
    auto const* const part = marked->if_array();
    if (!part || part->size() < 2 || !part->at(0).is_string() || !part->at(1).is_int64()) return false;
    std::string const id(part->at(0).get_string());
    auto const at = std::size_t(part->at(1).get_int64());
    if (part->back().is_string()) {
        add_row_piece(id, at, from_base64(part->back().get_string()).value_or(""));
        values = nullptr;
        return true;
    }
    auto const text = take_row_pieces(id);
    boost::system::error_code no_json;
    values = parse_json(text, no_json);
    return text.size() == at && values.is_object();
}

boost::json::array read_rows(std::string const& text) {
    constexpr std::size_t rows_max = 1000;
    boost::system::error_code no_json;
    auto all = parse_json(text, no_json);
    auto const is_row = [](boost::json::value const& v) {
        return v.is_array() && v.get_array().size() == 2 && v.at(0).is_string() && v.at(1).is_object();
    };
    if (!all.is_array() || all.get_array().size() > rows_max || !std::ranges::all_of(all.get_array(), is_row))
        throw std::runtime_error("an import takes up to 1,000 rows, each a key and an object of at most 30 levels");
    for (auto& row : all.get_array())
        if (!join_pieces(row.at(1))) throw std::runtime_error("a part of a large row was lost on its way; try again");
    auto& rows = all.get_array();
    rows.erase(std::remove_if(rows.begin(), rows.end(), [](auto const& row) { return row.at(1).is_null(); }),
               rows.end());
    return std::move(rows);
}
} // namespace

awaitable<std::string> import_rows(space in, import_request r) {
    bool const writes = r.writes(), reserves = r.how == "reserve";
    if (!writes && !reserves && r.how != "check" && r.how != "try")
        throw_bad_call("an import can check, try, write, release, replace or reserve, not '" + printable(r.how) + "'");
    co_await ready(in);
    refuse_if_late(in, r.arrived);
    importer to{in, type_named(in, r.type), r.how, r.is_verbatim()};
    if (r.type.starts_with("dunlin") || in.name().starts_with("dunlin"))
        throw boost::system::system_error(node_errc::read_only);
    if (!in.synced())
        throw std::runtime_error(
            "this node has not caught up with the cluster, so it does not know which objects exist");
    auto rows = read_rows(r.rows);
    if ((writes || reserves) && to.has_sequence()) {
        std::uint64_t greatest = 0;
        for (auto const& row : rows) greatest = std::max(greatest, rules::number_in_key(row.at(0).get_string()));
        co_await rules::raise_key_sequence(in, r.type, greatest);
    }
    if (reserves) rows.clear();
    auto opened = co_await open_rows(in, to.type, rows, writes);
    bool const has_rules = writes && (to.type.has_lives || to.type.is_transactional);
    if (has_rules) {
        auto const all =
            std::make_shared<ruled_import>(ruled_import{to, std::exchange(rows, {}), std::exchange(opened, {})});
        std::vector<awaitable<void>> writers;
        if (!to.type.is_transactional) writers.push_back(ruled_import::write_in_batches(all));
        while (to.type.is_transactional && writers.size() < std::min(ruled_import::at_once, all->rows.size()))
            writers.push_back(ruled_import::transact_in_turn(all));
        co_await run_together(in.executor(), std::move(writers));
        if (!all->problems.empty())
            co_return wrong_row(all->problems.begin()->first, "", all->problems.begin()->second);
        to.created = all->to.created;
        to.skipped = all->to.skipped;
    }
    constexpr std::size_t rows_in_a_step = 64;
    for (std::size_t k = 0; k < rows.size();) {
        try {
            for (auto const end = std::min(k + rows_in_a_step, rows.size()); k < end; ++k)
                writes ? to.write(rows[k], opened[k]) : to.check(k, rows[k], opened[k]);
        } catch (std::runtime_error const& e) {
            auto const* const coded = dynamic_cast<boost::system::system_error const*>(&e);
            if (!writes || !coded || coded->code() != node_errc::overloaded)
                co_return wrong_row(k, to.field, text_of(e));
        }
        if (k == rows.size()) break;
        co_await boost::asio::post(in.executor(), boost::asio::use_awaitable);
        if (writes && to.body.overloaded()) co_await awaited([&](auto done) { to.body.waits().for_room(done); });
    }
    opened.clear();
    auto const scope = co_await rules::scope_of(in);
    auto const taken = co_await rules::first_refused(in, scope, *to.type.ops, to.wanted, false);
    if (taken)
        co_return wrong_row(taken->row, taken->wanted.member->name, "another object has this value of a unique field");
    receipt const made(in.body(), to.body.last_own_entry());
    if (writes && to.created) co_await made.saved(boost::asio::use_awaitable);
    boost::json::object answer{{"created", to.created}, {"skipped", to.skipped}, {"empty", to.empty}};
    if (!to.names.empty()) answer["names"] = std::move(to.names);
    if (to.stranger) answer["stranger"] = *to.stranger;
    co_return json_text(answer);
}

} // namespace dunlin::service::in_space
