// Gateway: reads, changes and watches the objects of a node over HTTP. It is a library of its own, dunlin::gateway.
//
//   dunlin::node node{io.get_executor(), dunlin::options::from_env()};
//   dunlin::gateway web{node, dunlin::gateway_options().token_file("tokens")};
//   web.start();                                        http://127.0.0.1:8080/v1/SPACE/TYPE/KEY
//   ...
//   co_await web.stop();                                finishes the running requests; stop the node after this
//
// docs/reference/gateway.md lists the requests. The gateway must not outlive its executor.
// Threads  Use it on the executor of the node.
//
// Folder lib/gateway/: the objects of a node over HTTP. Read next: connection.hpp (bytes become requests), router.hpp
// (who answers them), and objects.hpp (reads, changes and watches of objects).
#pragma once
#pragma push_macro("slots") // Qt defines these two
#pragma push_macro("emit")
#undef slots
#undef emit
#include "../node.hpp"
#include "../query.hpp"
#include "access.hpp"
#include "inspector_view.hpp"
#include "options.hpp"
#include "own_page.hpp"
#include <boost/asio/ip/tcp.hpp>
#include <boost/beast/http/message.hpp>
#include <boost/beast/http/string_body.hpp>

namespace dunlin {

namespace web {
class server;
struct response;
} // namespace web

class gateway {
    std::shared_ptr<web::server> server_;
    call_start<nothing> stopping() const;
    void add_type(struct_ops const& type) const;
    void add_index(struct_ops const& type, indexed_fields fields) const;
    void add_reference(char const* type, char const* field, char const* target) const;

    /// Only the C++ type of a field says that it is a reference, unless it has a cascade.
    template <class T> void add_references() const {
        for_each_field<T>([this](char const* name, auto member) { this->add_if_reference<T>(name, member); });
    }
    template <class T, class F, class Of> void add_if_reference(char const* name, F Of::*) const {
        if constexpr (requires { typename F::target; })
            if constexpr (described<typename F::target>)
                add_reference(public_name<T>(), name, public_name<typename F::target>());
    }

public:
    using request = boost::beast::http::request<boost::beast::http::string_body>;
    using response = boost::beast::http::response<boost::beast::http::string_body>;

    /// Throws refused_listen or bad_option if the options are not safe.
    explicit gateway(node const& n, gateway_options o = gateway_options());
    /// Closes all connections at once.
    ~gateway();
    gateway(gateway&&) noexcept = default;
    gateway& operator=(gateway&&) = delete;

    /// Opens the port, and starts the node if it has not started. Do not call it if a server of your own passes the
    /// requests on. Throws refused_listen if the gateway has neither a token, nor authorize(), nor
    /// gateway_options::anonymous(), and system_error if the port cannot be opened.
    void start() const;
    /// The address on which the gateway listens, with the real port. Empty if it does not listen.
    std::string address() const;
    /// Reads the token files and the TLS files now, for example on SIGHUP. Problems with them become alarms.
    void reload() const;
    /// Closes the port, finishes the running requests, and closes all connections.
    template <class Token = default_token> auto stop(Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code)>(std::forward<Token>(token), stopping());
    }

    /// Adds a page: `write` answers GET requests for this path. It runs on the node's executor and must not wait.
    void page(std::string path, std::function<void(gateway_page&)> write) const;
    /// Adds a page whose function receives the request and may wait. The function gets not only GET requests, but also
    /// POST, PATCH and others. A path that ends with a slash covers all paths below it. `for_all`: clients need no
    /// token.
    using answer_function = std::function<awaitable<void>(gateway_request const&, gateway_page&)>;
    void page(std::string path, answer_function answer, bool for_all = false) const;

    /// Lets the program decide each read, list, change, erase, watch and call. If `decides` returns false or throws,
    /// the client gets the status 403. An open watch is checked again twice a minute. The function runs on the node's
    /// executor, and may wait. Call authorize() before start().
    using authorize_function = std::function<awaitable<bool>(gateway_request const&, access)>;
    void authorize(authorize_function decides) const;

    /// Lets clients use these types in the space `main`, also before the program has opened an object of them.
    /// The inspector shows their references as links, and also those of the types in order_by().
    template <class... T> void declare() const {
        (add_type(struct_of<T>()), ...);
        (add_references<T>(), ...);
    }
    /// The same for a type that is declared at run time.
    void declare(struct_ops const& type) const { add_type(type); }
    /// Lets clients order the objects of a type by this field: GET /v1/SPACE/player?order=score. The node keeps an
    /// index from the first such request on. They can also select by it: ?where.score=5. With several fields, they give
    /// a condition for each but the last: order_by(&order::user, &order::placed) allows ?where.user=ada&order=placed.
    template <class T, class F, class... More> void order_by(indexed<F> T::*member, indexed<More> T::*... more) const {
        add_index(struct_of<T>(), {indexed_field_of(member), indexed_field_of(more)...});
        add_references<T>();
    }

    /// The same by the names of the fields. Throws not_indexed.
    void order_by(struct_ops const& type, std::vector<std::string> const& fields) const;

    /// Chooses the label and the columns of a type in the inspector. Throws bad_call for an unknown or a secret field.
    template <class T> void show(inspector_view how) const {
        show(struct_of<T>(), std::move(how));
        add_references<T>();
    }
    /// The same for a type that is declared at run time.
    void show(struct_ops const& type, inspector_view how) const;

    /// Answers a request that a server of your own has received from `client`. For ?watch and WebSockets use serve().
    awaitable<response> handle(request q, boost::asio::ip::tcp::endpoint client) const;
    /// Takes over a connection from a server of your own. `first` is the request that your server has already read. The
    /// gateway answers this request and all later ones.
    void serve(boost::asio::ip::tcp::socket from, request const& first) const;
};

} // namespace dunlin

#pragma pop_macro("emit")
#pragma pop_macro("slots")
