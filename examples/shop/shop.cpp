// Shop: accounts, carts, stock, order numbers and mails, without a database or a queue. docs/shop.md explains it.
//
//   shop [HOST:PORT [SECONDS]]     default 127.0.0.1:8080; a checkout that is unfinished after SECONDS (60) is ended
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
using namespace std::chrono_literals;
using dunlin::awaitable;
using std::chrono::system_clock;

struct customer {
    dunlin::unique<std::string> email;
    dunlin::latest<std::string> password_hash;
    dunlin::map<std::string, dunlin::latest<std::int64_t>> cart;
    dunlin::map<std::string, dunlin::latest<std::string>> orders; // by number
    dunlin::erase_wins life;
};
DUNLIN_OBJECT(customer, email, password_hash, cart, orders, life)

struct item {
    std::string good;
    std::int64_t amount = 0;
};
BOOST_DESCRIBE_STRUCT(item, (), (good, amount))

/// A checkout that has begun. It exists until nothing is left to do for it.
struct checkout {
    dunlin::reference<customer> user;
    dunlin::latest<std::vector<item>> items;
    dunlin::latest<system_clock::time_point> begun;
};
DUNLIN_OBJECT(checkout, user, items, begun)

std::map<std::string, std::int64_t> const first_delivery{{"mug", 100}, {"tea", 200}};
std::string const cancelled = "cancelled";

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

dunlin::gateway_options web_options(std::string const& address) {
    auto o = dunlin::gateway_options().listen(address);
    if (char const* host = std::getenv("SHOP_HOST")) o.host(host).behind_tls_proxy().anonymous();
    return o;
}

class service {
    dunlin::node node_;
    dunlin::gateway web_;
    bool alone_;
    std::chrono::seconds patience_;
    asio::thread_pool hashers_{1};

    /// Waits until a change survives a crash, and in a cluster also the loss of this node.
    awaitable<void> keep(dunlin::receipt change) {
        co_await change.saved();
        if (!alone_) co_await change.copies(2, 5s);
    }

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
        co_return me;
    }

    awaitable<json::object> put_in_cart(std::string user, json::object body) {
        item wish = item_of(text_of(body, "good", 1, 100), body.if_contains("amount"), 0);
        dunlin::ref<customer> c = co_await node_.open<customer>(user);
        if (wish.amount > 0) c->cart[wish.good] = wish.amount;
        if (wish.amount == 0) c->cart.erase(wish.good);
        co_return co_await show(user);
    }

    awaitable<json::object> goods() {
        json::object all;
        for (auto const& delivered : first_delivery) {
            std::int64_t left = co_await node_.stock(delivered.first).left();
            all[delivered.first] = left;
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

        dunlin::ref<checkout> c = co_await node_.open<checkout>(key);
        dunlin::receipt noted = node_.atomic([&] { c->user = user, c->items = items, c->begun = system_clock::now(); });
        co_await keep(noted);

        bool taken = true;
        for (item const& i : items)
            if (taken) taken = co_await node_.stock(i.good).take(i.amount, key);
        std::string proposal = cancelled;
        if (taken) {
            std::uint64_t number = co_await node_.sequence("orders").next();
            proposal = std::to_string(number);
        }
        std::string outcome = co_await finish(c, user, items, proposal);
        if (outcome == cancelled) throw refusal(409, "Nothing was ordered: too little is left, or it took too long.");
        co_return json::object{{"number", outcome}};
    }

    /// Ends a checkout with an order number, or with `cancelled`. The first proposal wins. Every step may be repeated.
    awaitable<std::string> finish(dunlin::ref<checkout> c, std::string user, std::vector<item> items,
                                  std::string proposal) {
        std::string key(c.key());
        bool won = co_await node_.claim("outcome", key, proposal);
        std::optional<std::string> outcome = proposal;
        if (!won) outcome = co_await node_.holder_of("outcome", key);
        if (outcome == cancelled) {
            for (item const& i : items) co_await node_.stock(i.good).give_back(key);
        } else {
            co_await confirm(user, items, outcome.value());
        }
        c.erase();
        co_return outcome.value();
    }

    awaitable<void> confirm(std::string user, std::vector<item> items, std::string number) {
        dunlin::ref<customer> buyer = co_await node_.open<customer>(user);
        if (buyer->orders.contains(number)) co_return;
        std::string mail = "to " + std::string(buyer->email.value()) + ": we will send you " + describe(items);
        node_.queue("mails").push(mail, dunlin::unique_job_id("order-" + number));
        buyer->orders[number] = describe(items);
        for (item const& i : items) buyer->cart.erase(i.good);
    }

    awaitable<void> end_old_checkouts() {
        dunlin::page_cursor cursor;
        while (!cursor.end) {
            auto [keys, next] = co_await node_.list<checkout>(cursor, 100);
            for (std::string const& key : keys) {
                dunlin::ref<checkout> c = co_await node_.open<checkout>(key);
                if (!c.exists() || system_clock::now() - c->begun.value() < patience_) continue;
                std::string outcome = co_await finish(c, std::string(c->user.value()), c->items.value(), cancelled);
                std::cout << "ended an old checkout: " + outcome + "\n" << std::flush;
            }
            cursor = next;
        }
    }

    awaitable<void> book_deliveries() {
        for (auto const& good : first_delivery) co_await node_.stock(good.first).add(good.second, "first delivery");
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
        if (what == "GET /goods") co_return co_await goods();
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
    service(asio::io_context& io, dunlin::options const& o, std::string const& address, std::chrono::seconds patience)
        : node_(io.get_executor(), o), web_(node_, web_options(address)), alone_(o.join().empty()),
          patience_(patience) {}

    awaitable<void> run() {
        asio::signal_set stop(node_.executor(), SIGINT, SIGTERM);
        node_.on_alarm([](std::string const& text) { std::cerr << text + "\n"; });
        node_.declare<customer, checkout>(); // for `dunlin import`
        co_await node_.start();
        node_.queue("mails").work(send_mail);
        node_.every("book deliveries", 1h, [this] { return book_deliveries(); });
        node_.every("end old checkouts", patience_, [this] { return end_old_checkouts(); });

        // Without this, /v1 would let every visitor read and change all objects.
        web_.authorize([](dunlin::gateway_request const&, dunlin::access) -> awaitable<bool> { co_return false; });
        web_.page("/", [](dunlin::gateway_page& a) { a.type = "text/html; charset=utf-8", a.body = page; });
        for (char const* path : {"/goods", "/sign-up", "/log-in", "/me", "/cart", "/checkout"})
            web_.page(path, [this](auto& q, auto& a) { return answer(q, a); });
        web_.start();
        std::cout << "http://" << web_.address() << std::endl;
        co_await stop.async_wait(asio::use_awaitable);
        co_await web_.stop();
        co_await node_.stop();
    }
};

} // namespace shop

int main(int count, char** arguments) {
    try {
        boost::asio::io_context io;
        std::chrono::seconds patience(count > 2 ? std::max(1, std::atoi(arguments[2])) : 60);
        shop::service service(io, dunlin::options::from_env(), count > 1 ? arguments[1] : "127.0.0.1:8080", patience);
        boost::asio::co_spawn(io, service.run(), [](std::exception_ptr e) {
            if (e) std::rethrow_exception(e);
        });
        io.run();
        return 0;
    } catch (std::exception const& e) { std::cerr << "shop: " << e.what() << "\n"; }
    return 1;
}
