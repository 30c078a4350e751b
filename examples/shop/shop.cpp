// Shop: accounts, carts, stock, order numbers and mails, without a database or a queue.
// docs/tutorials/shop.md explains it.
//
//   shop [HOST:PORT]     default 127.0.0.1:8080
//
// With SHOP_HOST=shop.example.org, it serves that name behind a proxy that speaks TLS.
#include "../sign_in.hpp"
#include "page.hpp"
#include "password.hpp"
#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/json.hpp>
#include <csignal>
#include <iostream>
#include <map>

namespace shop {
namespace asio = boost::asio;
namespace json = boost::json;
using dunlin::awaitable;

struct customer {
    dunlin::unique<std::string> email;
    dunlin::latest<std::string> password_hash;
    dunlin::map<std::string, dunlin::latest<std::int64_t>> cart;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT(customer, email, password_hash, cart, life)

struct item {
    std::string good;
    std::int64_t amount = 0;
};

struct shelf {
    dunlin::latest<std::int64_t> left;
    dunlin::transactional rule;
};
DUNLIN_OBJECT(shelf, left, rule)

struct order {
    dunlin::reference<customer> user;
    dunlin::latest<std::string> number, items;
    dunlin::transactional rule;
};
DUNLIN_OBJECT(order, user, number, items, rule)

std::map<std::string, std::int64_t> const first_delivery{{"mug", 100}, {"tea", 200}};

/// An answer other than 200.
struct refusal : std::runtime_error {
    unsigned short status;
    refusal(unsigned short s, char const* why) : std::runtime_error(why), status(s) {}
};

std::string text_of(json::object const& body, char const* name, std::size_t least, std::size_t most) {
    json::value const* v = body.if_contains(name);
    if (!v || !v->is_string() || v->get_string().size() < least || v->get_string().size() > most)
        throw refusal(400, "A text is missing, too short or too long.");
    return std::string(v->get_string());
}

std::string email_of(json::object const& body) {
    std::string email = text_of(body, "email", 3, 254);
    if (email.find('@') == email.npos || std::ranges::any_of(email, [](char c) { return c <= ' ' || c > '~'; }))
        throw refusal(400, "This is no e-mail address.");
    for (char& c : email) c = char(std::tolower(c));
    return email;
}

item item_of(std::string const& good, json::value const* amount, std::int64_t least) {
    if (!first_delivery.contains(good)) throw refusal(400, "We do not sell this.");
    if (!amount || !amount->is_int64() || amount->get_int64() < least || amount->get_int64() > 99)
        throw refusal(400, "This amount is not possible.");
    return {good, amount->get_int64()};
}

std::string describe(std::vector<item> const& items) {
    std::string text;
    for (item const& i : items) text += (text.empty() ? "" : ", ") + std::to_string(i.amount) + " " + i.good;
    return text;
}

awaitable<void> show_page(dunlin::gateway_request const&, dunlin::gateway_page& a) {
    a.type = "text/html; charset=utf-8";
    a.body = page;
    co_return;
}

dunlin::gateway_options web_options(std::string const& address) {
    auto o = dunlin::gateway_options().listen(address).anonymous();
    if (char const* host = std::getenv("SHOP_HOST")) o.host(host).behind_tls_proxy();
    return o;
}

class service {
    dunlin::node node_;
    dunlin::gateway web_;
    asio::thread_pool hashers_{1};

    awaitable<json::object> sign_up(json::object body, dunlin::gateway_page& a) {
        std::string email = email_of(body), id = dunlin::random_id(); // the id is also the salt
        std::string hash = co_await password::hash(hashers_, text_of(body, "password", 8, 200), id);
        try {
            co_await node_.create<customer>(id, [&](customer& c) { c.email = email, c.password_hash = hash; });
        } catch (boost::system::system_error const& e) {
            if (e.code() != dunlin::node_errc::taken) throw;
            throw refusal(409, "This address has an account. Please log in.");
        }
        co_await sign_in::begin(node_, id, a);
        co_return co_await show(id);
    }

    awaitable<json::object> log_in(json::object body, dunlin::gateway_page& a) {
        dunlin::ref<customer> known;
        try {
            known = co_await node_.get(&customer::email, email_of(body));
        } catch (boost::system::system_error const& e) {
            if (e.code() != dunlin::node_errc::not_found) throw;
            throw refusal(401, "The address or the password is wrong.");
        }
        std::string id = known.key();
        std::string hash = co_await password::hash(hashers_, text_of(body, "password", 1, 200), id);
        if (!password::same(hash, known->password_hash.value()))
            throw refusal(401, "The address or the password is wrong.");
        co_await sign_in::begin(node_, id, a);
        co_return co_await show(id);
    }

    awaitable<json::object> show(std::string user) {
        dunlin::ref<customer> c = co_await node_.open<customer>(user);
        json::object me = json::parse(c.json()).as_object();
        me.erase("password_hash");
        me["id"] = user;
        auto own = node_.all<order>().where(&order::user, user).limit(1000);
        auto orders = co_await own.page();
        json::object& by_number = me["orders"].emplace_object();
        for (auto const& o : orders) by_number[o->number.value()] = o->items.value();
        co_return me;
    }

    awaitable<json::object> put_in_cart(std::string user, json::object body) {
        item wish = item_of(text_of(body, "good", 1, 100), body.if_contains("amount"), 0);
        dunlin::ref<customer> c = co_await node_.open<customer>(user);
        if (wish.amount > 0) c->cart[wish.good] = wish.amount;
        if (wish.amount == 0) c->cart.erase(wish.good);
        co_return co_await show(user);
    }

    static awaitable<dunlin::ref<shelf>> shelf_of(dunlin::transaction t, std::string good) {
        dunlin::ref<shelf> found = co_await t.find<shelf>(good);
        if (!found) found = co_await t.create<shelf>(good, [&](shelf& s) { s.left = first_delivery.at(good); });
        co_return found;
    }

    static awaitable<json::object> goods(dunlin::transaction t) {
        json::object all;
        for (auto const& delivered : first_delivery) {
            dunlin::ref<shelf> s = co_await shelf_of(t, delivered.first);
            all[delivered.first] = s->left.value();
        }
        co_return all;
    }

    /// The request has the cart that the customer saw, and a random id. So every node gives a repeat the same key.
    awaitable<json::object> check_out(std::string user, json::object body) {
        json::object const* cart = body["cart"].if_object();
        if (!cart || cart->empty()) throw refusal(400, "The cart is empty.");
        std::vector<item> items;
        for (auto const& line : *cart) items.push_back(item_of(line.key(), &line.value(), 1));
        std::ranges::sort(items, {}, &item::good);
        std::string key = user + "/" + text_of(body, "id", 1, 64) + "/" + describe(items);

        dunlin::ref<customer> buyer = co_await node_.get<customer>(user);
        std::string mail = "to " + std::string(buyer->email.value()) + ": we will send you " + describe(items);
        std::uint64_t next = co_await node_.sequence("orders").next();
        std::string number = std::to_string(next);
        auto buy = [&](dunlin::transaction t) -> awaitable<dunlin::ref<order>> {
            dunlin::ref<order> earlier = co_await t.find<order>(key);
            if (earlier) co_return earlier;
            for (item const& i : items) {
                dunlin::ref<shelf> s = co_await shelf_of(t, i.good);
                if (s->left.value() < i.amount) throw refusal(409, "Nothing was ordered: too little is left.");
                s->left -= i.amount;
            }
            t.push(node_.queue("mails"), mail, dunlin::unique_job_id("order-" + number));
            auto fill = [&](order& o) { o.user = user, o.number = number, o.items = describe(items); };
            co_return co_await t.create<order>(key, fill);
        };
        dunlin::ref<order> made = co_await node_.transact(buy);
        if (made->number.value() == number)
            for (item const& i : items) buyer->cart.erase(i.good);
        co_return json::object{{"number", made->number.value()}};
    }

    /// A real shop calls its mail service here, and passes `job.id` as the idempotency key.
    static awaitable<void> send_mail(dunlin::queued_job job) {
        std::cout << "mail " + job.id + " " + job.payload + "\n" << std::flush;
        if (!std::cout) throw std::runtime_error("cannot print a mail");
        co_return;
    }

    awaitable<json::object> route(dunlin::gateway_request const& q, dunlin::gateway_page& a) {
        std::string what = q.method + " " + q.path;
        boost::system::error_code no_json;
        json::value parsed = json::parse(q.body, no_json);
        json::object body;
        if (parsed.is_object()) body = parsed.get_object();
        if (what == "GET /goods") co_return co_await node_.transact(goods);
        if (what == "POST /sign-up") co_return co_await sign_up(body, a);
        if (what == "POST /log-in") co_return co_await log_in(body, a);
        std::string user = co_await sign_in::user_of(node_, q);
        if (user.empty()) throw refusal(401, "Please log in.");
        if (what == "GET /me") co_return co_await show(user);
        if (what == "POST /cart") co_return co_await put_in_cart(user, body);
        if (what == "POST /checkout") co_return co_await check_out(user, body);
        throw refusal(405, "This method is not possible here.");
    }

    /// The gateway answers all other errors, such as a missing majority.
    awaitable<void> answer(dunlin::gateway_request const& q, dunlin::gateway_page& a) {
        json::object result;
        try {
            result = co_await route(q, a);
        } catch (refusal const& r) { a.status = r.status, result["detail"] = r.what(); }
        a.type = "application/json";
        a.body = json::serialize(result) + "\n";
    }

public:
    service(asio::io_context& io, dunlin::options const& o, std::string const& address)
        : node_(io.get_executor(), o), web_(node_, web_options(address)) {}

    awaitable<void> run() {
        asio::signal_set stop(node_.executor(), SIGINT, SIGTERM);
        node_.on_alarm([](std::string const& text) { std::cerr << text + "\n"; });
        node_.declare<customer, shelf, order>(); // for `dunlin import`
        co_await node_.start();
        node_.queue("mails").work(send_mail);

        // Without this, /v1 would let every visitor read and change all objects.
        web_.authorize([](dunlin::gateway_request const&, dunlin::access) -> awaitable<bool> { co_return false; });
        bool const for_all = true; // visitors have no token of the gateway
        web_.page("/", show_page, for_all);
        auto const route = [this](auto& q, auto& a) { return answer(q, a); };
        for (char const* path : {"/goods", "/sign-up", "/log-in", "/me", "/cart", "/checkout"})
            web_.page(path, route, for_all);
        web_.start();
        std::cout << "http://" << web_.address() << std::endl;
        co_await stop.async_wait(asio::use_awaitable);
        node_.prepare_stop();
        co_await web_.stop();
        co_await node_.stop();
    }
};

} // namespace shop

int main(int count, char** arguments) {
    try {
        boost::asio::io_context io;
        shop::service service(io, dunlin::options::from_env(), count > 1 ? arguments[1] : "127.0.0.1:8080");
        boost::asio::co_spawn(io, service.run(), [](std::exception_ptr e) {
            if (e) std::rethrow_exception(e);
        });
        io.run();
        return 0;
    } catch (std::exception const& e) { std::cerr << "shop: " << e.what() << "\n"; }
    return 1;
}
