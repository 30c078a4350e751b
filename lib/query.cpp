#include "query.hpp"
#include "../crdt/type/shown_value.hpp"
#include "../net/explain.hpp"
#include "call/refusal.hpp"
#include "service/operations.hpp"
#include "service/page_watch.hpp"
#include "space/space_body.hpp"

namespace dunlin {

namespace {
/// Wraps the handler so that it can be cancelled while the node starts. A cancelled handler is called at once, and its
/// query is not run.
std::shared_ptr<page_handler> asked_by(page_handler handler, any_io_executor to) {
    auto slot = boost::asio::get_associated_cancellation_slot(handler);
    auto asked = std::make_shared<page_handler>(std::move(handler));
    if (slot.is_connected())
        slot.assign([weak = std::weak_ptr(asked), to](boost::asio::cancellation_type type) {
            auto h = weak.lock();
            if (h && *h && type != boost::asio::cancellation_type::none)
                boost::asio::post(to, [h = std::move(*h)]() mutable {
                    std::move(h)(boost::asio::error::operation_aborted, index_page());
                });
        });
    return asked;
}
} // namespace

indexed_field indexed_field_named(struct_ops const& type, std::string_view name) {
    for (auto const& m : type.members())
        if (m.name == name && std::string_view("iubdsy").find(shown_kind(*m.type)) != std::string_view::npos)
            return {m.offset, m.number, m.type, nullptr};
    throw boost::system::system_error(
        reworded(node_errc::not_indexed,
                 "'" + printable(type.name()) + "' has no field '" + printable(name) + "' with an order"));
}

query_body::query_body(query_scope in, struct_ops const& type, indexed_fields const& fields) : scope_(std::move(in)) {
    if (!scope_.shards()) {
        index_ = &body().features().indexes.of(body().type_of(type), fields);
        return;
    }
    sharding::declare(*scope_.shards(), type);
    sharding::index_name name{type.name(), {}};
    for (auto const& one : fields) name.fields.push_back(type.at_offset(one.offset).name);
    name_ = std::make_shared<sharding::index_name>(std::move(name));
}

std::optional<index_page> query_body::local() const {
    return index_ ? body().features().indexes.page(*index_, range_) : std::nullopt;
}
std::optional<std::size_t> query_body::rank(std::string_view key) const {
    return index_ ? body().features().indexes.rank(*index_, key, range_) : std::nullopt;
}

call_start<index_page> query_body::reading() const {
    if (name_) return service::as_call(service::query, scope_, {*name_, range_});
    return [what = *this](auto who) { what.read(handler_of(std::move(who))); };
}

call_start<std::optional<index_page>> query_body::next(std::shared_ptr<reported_page> const& last) const {
    return [what = *this, last = not_empty(last, "watch")](auto who) {
        auto handler = handler_of(std::move(who));
        if (std::exchange(last->waits, true))
            return refuse_call(what.scope_.executor(), std::move(handler), second_next());
        auto slot = boost::asio::get_associated_cancellation_slot(handler);
        auto answer = [last, h = std::move(handler)](boost::system::error_code ec, index_page p) mutable {
            last->waits = false;
            std::optional<index_page> rows;
            if (!ec) rows = std::move(p);
            if (ec == node_errc::stopped || ec == node_errc::closed) ec = {};
            std::move(h)(ec, std::move(rows));
        };
        page_handler bound = boost::asio::bind_cancellation_slot(slot, std::move(answer));
        if (what.name_) return what.read_others_of_shards(last, std::move(bound));
        what.read_others({last, &last->page}, std::move(bound));
    };
}

/// After an error, the next call begins a new watch.
void query_body::read_others_of_shards(std::shared_ptr<reported_page> const& last, page_handler handler) const {
    auto const asked = asked_by(std::move(handler), scope_.executor());
    if (!last->of_shards) last->of_shards = std::make_shared<sharding::page_watch>(*scope_.shards(), *name_, range_);
    last->of_shards->await_other(last->page, [asked, &reported = *last](boost::system::error_code ec, index_page p) {
        if (!*asked) return; // otherwise the handler keeps `reported` alive
        ec ? reported.of_shards.reset() : void(reported.page = p);
        std::move (*asked)(ec, std::move(p));
    });
}

void query_body::read(page_handler handler) const {
    auto asked = asked_by(std::move(handler), body().executor());
    scope_.in().when_synced([what = *this, asked](boost::system::error_code failed) {
        if (!*asked) return;
        if (failed) return std::move(*asked)(failed, index_page());
        what.body().features().indexes.read(*what.index_, what.range_, 0, std::move(*asked));
    });
}

/// Waits until the rows of the query differ from `last`. The version of the index changes whenever any row changes, but
/// most rows are outside the range of the query. So `looked` compares the rows themselves, and waits again if they are
/// the same. A cancelled call does not change `last`.
void query_body::read_others(std::shared_ptr<index_page> last, page_handler handler) const {
    auto slot = boost::asio::get_associated_cancellation_slot(handler);
    auto asked = asked_by(std::move(handler), body().executor());
    scope_.in().when_synced([what = *this, last, slot, asked](boost::system::error_code failed) {
        if (!*asked) return;
        if (failed) return std::move(*asked)(failed, index_page());
        auto looked = [what, last, asked](boost::system::error_code ec, index_page p) {
            bool same = last->version && p.rows == last->rows && p.first == last->first && p.exact == last->exact;
            if (!ec) *last = std::move(p);
            if (!ec && same) return what.read_others(last, std::move(*asked));
            std::move (*asked)(ec, ec ? index_page() : *last);
        };
        what.body().features().indexes.read(*what.index_, what.range_, last->version,
                                            boost::asio::bind_cancellation_slot(slot, std::move(looked)));
    });
}

} // namespace dunlin
