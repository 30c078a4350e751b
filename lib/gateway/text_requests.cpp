#include "text_requests.hpp"
#include "../../net/explain.hpp"
#include "../space/features/space_waits.hpp"
#include "../space/space_body.hpp"
#include <boost/asio/use_awaitable.hpp>

namespace dunlin::web {

namespace {
/// Waits until this node has all that the version includes.
awaitable<void> until_arrived(space const& in, any_ref const& object, shown_text& version,
                              std::chrono::milliseconds deadline) {
    auto begin = [body = in.body().get(), &object, &version, deadline](auto handler) {
        auto has_it = [body, &object, &version] {
            return version.has_arrived(*body->find(*body->find_type(object.type()), object.key()), body->known());
        };
        body->turns().try_seal();
        body->waits().for_entries(has_it, deadline, std::move(handler));
    };
    using ended = void(boost::system::error_code);
    return boost::asio::async_initiate<boost::asio::use_awaitable_t<> const, ended>(begin, boost::asio::use_awaitable);
}

class text_feed final : public object_feed {
    shown_text shown_;
    bool const sends_edits_;
    std::chrono::milliseconds const deadline_;

public:
    text_feed(any_objects in, target const& t, text_query const& q, std::chrono::milliseconds deadline)
        : object_feed(std::move(in), std::string(t[2]), std::string(t[3])),
          shown_(type_, key_, q.path, q.since.value_or(""), q.unit), sends_edits_(q.since), deadline_(deadline) {}

    awaitable<void> begin() override {
        co_await object_feed::begin();
        co_await until_arrived(in_.space(), object_, shown_, deadline_);
        shown_.path(watched()); // throws if the path or the version is wrong
    }
    awaitable<void> read(std::string& out) override {
        auto& known = in_.space().body()->known();
        sends_edits_ ? shown_.show_edits(watched(), known, out) : shown_.show(watched(), known, out);
        co_return;
    }
};

/// An edit of a text, as the two steps of a write request.
class text_change {
public:
    text_change(space in, service::write_request const& r, std::string const& path, std::string_view body,
                move_check may_move)
        : in_(std::move(in)), edit_(body), text_(r.type, r.key, path, edit_.version, text_unit::utf16),
          path_(read_path(path)), may_move_(std::move(may_move)), deadline_(r.wait_limit()) {}

    awaitable<void> prepare(any_ref object) {
        co_await until_arrived(in_, object, text_, deadline_);
        if (may_move_ && text_.path(found(object)) != path_) co_await may_move_(text_.path(found(object)));
    }

    std::string make(any_ref const& object) {
        auto& body = *in_.body();
        std::string reply;
        text_.edit(found(object), edit_, body.known(), dot(body.self(), body.known()[body.self()].number + 1), reply);
        return reply;
    }

private:
    space const in_;
    text_edit const edit_;
    shown_text text_;
    std::vector<std::string> const path_;
    move_check const may_move_;
    std::chrono::milliseconds const deadline_;

    dunlin::object& found(any_ref const& object) const {
        auto& body = *in_.body();
        body.turns().try_seal(); // new characters get their ids only when the turn ends
        return *body.find(*body.find_type(object.type()), object.key());
    }
};
} // namespace

text_query::text_query(target& t) : path(t.take("text").value_or("")), since(t.take("since")) {
    auto counts = t.take("unit").value_or("utf16");
    if (counts == "code_point")
        unit = text_unit::code_point;
    else if (counts != "utf16")
        t.refuse("'unit' is utf16 or code_point, not '" + printable(counts) + "'.");
}

std::unique_ptr<feed> feed_of_text(any_objects const& in, target const& t, text_query const& q,
                                   std::chrono::milliseconds deadline) {
    return std::make_unique<text_feed>(in, t, q, deadline);
}

service::own_edit edit_of_text(space const& in, service::write_request const& r, std::string const& path,
                               std::string_view body, move_check may_move) {
    auto const change = std::make_shared<text_change>(in, r, path, body, std::move(may_move));
    return {std::bind_front(&text_change::prepare, change), std::bind_front(&text_change::make, change)};
}

} // namespace dunlin::web
