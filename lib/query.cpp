#include "query.hpp"
#include "call/refusal.hpp"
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

query_body::query_body(dunlin::space s, struct_ops const& type, indexed_fields const& fields)
    : space_(std::move(s)), index_(&body().features().indexes.of(body().type_of(type), fields)) {}

std::optional<index_page> query_body::local() const { return body().features().indexes.page(*index_, range_); }
std::optional<std::size_t> query_body::rank(std::string_view key) const {
    return body().features().indexes.rank(*index_, key, range_);
}

call_start<index_page> query_body::reading() const {
    return [what = *this](auto who) { what.read(handler_of(std::move(who))); };
}

call_start<std::optional<index_page>> query_body::next(std::shared_ptr<reported_page> const& last) const {
    return [what = *this, last = not_empty(last, "watch")](auto who) {
        auto handler = handler_of(std::move(who));
        if (std::exchange(last->waits, true))
            return refuse_call(what.body().executor(), std::move(handler), second_next());
        auto slot = boost::asio::get_associated_cancellation_slot(handler);
        auto answer = [last, h = std::move(handler)](boost::system::error_code ec, index_page p) mutable {
            last->waits = false;
            std::optional<index_page> rows;
            if (!ec) rows = std::move(p);
            if (ec == node_errc::stopped || ec == node_errc::closed) ec = {};
            std::move(h)(ec, std::move(rows));
        };
        what.read_others({last, &last->page}, boost::asio::bind_cancellation_slot(slot, std::move(answer)));
    };
}

void query_body::read(page_handler handler) const {
    auto asked = asked_by(std::move(handler), body().executor());
    space_.when_synced([what = *this, asked](boost::system::error_code failed) {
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
    space_.when_synced([what = *this, last, slot, asked](boost::system::error_code failed) {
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
