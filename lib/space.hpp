// Space: a named set of objects with one version vector. All nodes apply the changes of a space in causal order.
//
// Changes in different spaces have no common order, and no atomic covers two spaces. A space has one executor: use the
// space and its refs only there. The node's own functions open, atomic, ... work on the space `main`.
#pragma once
#include "../crdt/transactional.hpp"
#include "../net/system/seams.hpp"
#include "call/prompt_call.hpp"
#include "drop_options.hpp"
#include "object_calls.hpp"
#include "rights_wait.hpp"

namespace dunlin {

class node_body;
namespace rules {
struct insider;
}

struct page_cursor { // where the next page of a listing begins; a default cursor means the first page
    std::int64_t after = -1;
    bool end = false;
};
using listed_keys = std::pair<std::vector<std::string>, page_cursor>;

template <class T> awaitable<std::vector<ref<T>>> as_refs(awaitable<std::vector<pinned>> loading) {
    auto found = co_await std::move(loading);
    std::vector<ref<T>> all;
    all.reserve(found.size());
    for (auto& one : found) all.emplace_back(std::move(one));
    co_return all;
}

class space : public object_calls<space> {
    friend class dynamic_objects;
    friend struct rules::insider;
    std::shared_ptr<space_body> body_;
    std::weak_ptr<node_body> node_;

public:
    space() = default;
    space(std::shared_ptr<space_body> body, std::weak_ptr<node_body> node)
        : body_(std::move(body)), node_(std::move(node)) {}

    std::string const& name() const;
    any_io_executor executor() const;
    /// This space, as the first argument of a dynamic_query or a key_query.
    query_scope scope() const;

    /// Gets or creates the object. First starts the node if it has not started. Then waits until the space is synced
    /// with the cluster, but at most for options.sync_deadline. Then loads the object if it is not in memory. Writes
    /// nothing. If there is nothing to wait for, a coroutine usually goes on at once, in the same turn.
    template <class T, class Token = default_token>
    requires(!std::is_convertible_v<Token, std::chrono::nanoseconds>) auto open(object_key key,
                                                                                Token&& token = Token()) const {
        return open<T>(std::move(key), std::chrono::nanoseconds::min(), std::forward<Token>(token));
    }
    /// Like open() above, but waits for the cluster at most for `deadline`.
    template <class T, class Token = default_token>
    auto open(object_key key, time_span<std::chrono::nanoseconds> deadline, Token&& token = Token()) const {
        return wait_unless_ready<ref<T>>(std::forward<Token>(token),
                                         opening(*this, type_to_open<T>(), std::move(key), deadline, true));
    }
    /// Opens the object that a key<T> names.
    template <class T, class... A> auto open(key<T> const& k, A&&... a) const {
        return open<T>(k.name, std::forward<A>(a)...);
    }
    /// Like open() for each key, in their order. The objects that are not in memory are loaded together. If one fails,
    /// the whole call does. Await it on the executor of the space.
    template <class T> awaitable<std::vector<ref<T>>> open_many(std::vector<std::string> keys) const {
        return as_refs<T>(open_for_program(*this, type_to_open<T>(), std::move(keys)));
    }
    /// The object, without waiting. A null ref if open() would have to read the file, or if this copy is not valid.
    template <class T> ref<T> local(std::string_view key) const { return ref<T>(in_memory(type_here<T>(), key)); }
    /// The object, also inside an atomic. If it is not in memory, this blocks the executor while the file is read. It
    /// does not start the node. While open() would wait for the cluster, it fails with timed_out, but a plain function
    /// of threaded_node::run() waits.
    template <class T> ref<T> open_now(object_key const& key) const { return ref<T>(load_now(type_here<T>(), key)); }

    /// create() inside an atomic, for a type without unique fields. Its targets must be in this space. The key must be
    /// empty, and becomes a UUID, because claiming a chosen one would have to wait.
    template <class T, class F> ref<T> create_now(object_key const& key, F fill) const;
    /// The same for a chosen key. If that exists, it returns the object, and does not call `fill`.
    template <class T, class F> ref<T> get_or_create_now(object_key const& key, F fill) const;
    ///@{
    /// As in object_calls, but it returns a receipt, unless the type names its sharded space.
    template <class T, class F> auto update(ref<T> const& object, F change) const
        -> awaitable<std::conditional_t<names_its_home<T>, ref<T>, receipt>>;
    template <class T, class F, class Token> auto update(ref<T> const& object, F change, Token&& token) const {
        return with_token(executor(), update(object, std::move(change)), std::forward<Token>(token));
    }
    ///@}

    /// One page of the keys of the live objects of a type, in an order that is the same on every node. The cost depends
    /// only on the size of the page. Starts the node, and waits for the cluster, as open() does.
    template <class T, class Token = default_token>
    auto list(page_cursor cursor, std::size_t limit, Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, listed_keys)>(std::forward<Token>(token),
                                                                      listing(type_here<T>(), cursor, limit));
    }

    /// Makes these types known before the program first uses them, so that tools can import objects of them.
    template <class... T> void declare() const { (declare(struct_of<T>(), home_of<T>), ...); }

    /// Runs f now. Either all of its changes are made, here and on every peer, or none. If f throws, its changes are
    /// undone and the exception propagates. If f returns false, they are undone, and the receipt converts to false. f
    /// must not suspend, and may change only objects of this space. A change in another space, seal() and snapshot()
    /// throw bad_call there. An atomic inside becomes part of this one. If the inner one fails, and f goes on, all is
    /// undone at the end, and this throws bad_call.
    template <class F> receipt atomic(F&& f) const {
        atomic_scope scope(body());
        if constexpr (std::is_same_v<std::invoke_result_t<F>, bool>) {
            if (!f()) return receipt::undone(body_);
        } else
            f();
        return scope.commit();
    }
    /// Runs f in an atomic. If try_spend() is refused there and f returns false, this waits for the rights and runs f
    /// again. So f may run several times, but its changes are made at most once.
    ///   a receipt                the changes were made
    ///   false                    f has returned false, although no try_spend() was refused
    ///   too_few_rights, thrown   a counter is too low
    ///   timed_out, thrown        the counter is high enough, but the rights did not arrive before the deadline
    /// Await it on the executor of the space. With g++ 12, a lambda that is written into the call must capture by
    /// reference.
    template <class F> awaitable<receipt> spend(time_span<std::chrono::nanoseconds> deadline, F f) const {
        static_assert(std::is_same_v<std::invoke_result_t<F&>, bool>,
                      "the function must return false if a try_spend() fails");
        return spend_in_atomic(body(), deadline,
                               [s = *this, kept = std::make_shared<F>(std::move(f))] { return s.atomic(*kept); });
    }
    /// Ends the running turn. Returns a receipt for all changes that this node has made in the space so far.
    receipt seal() const;
    /// Waits until this node has the changes for which some node has made `token` (receipt::token). An empty token
    /// stands for no change. Fails with timed_out after `deadline` (at most a day), and at once with bad_token if the
    /// token is damaged or belongs to another space. Starts the node if it has not started.
    template <class Token = default_token>
    auto reach(std::string token, time_span<std::chrono::nanoseconds> deadline, Token&& completion = Token()) const {
        return wait_for<void(boost::system::error_code)>(std::forward<Token>(completion),
                                                         reaching(std::move(token), deadline));
    }
    /// Watches all objects of a type, from now on.
    template <class T> dunlin::watch<T> watch(object_watch::when w = object_watch::when::applied) const {
        return dunlin::watch<T>(body_, watching(type_here<T>(), w));
    }
    /// After an `overloaded` error: waits until the space accepts changes again.
    template <class Token = default_token> auto ready(Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code)>(std::forward<Token>(token), wait_ready());
    }
    /// Returns a hash of all live objects of the space, as 64 hex digits. Nodes that have seen the same changes have
    /// the same digest. Reads every object.
    template <class Token = default_token> auto digest(Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, std::string)>(std::forward<Token>(token), digesting());
    }
    /// Saves the space, stops replicating it and frees its memory. The copy stays in the file, and node::space() opens
    /// it again. Changes, opens and waits through old handles fail with `closed`, and watches end. Without a file, this
    /// is drop(). Throws bad_call for the space `main`.
    template <class Token = default_token> auto close(Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code)>(std::forward<Token>(token), ending(std::nullopt));
    }
    ///@{
    /// Like close(), but deletes this node's copy, once another node has confirmed that it has everything. If none
    /// does, it fails with last_copy, and the space goes on. To delete the space itself, see drop_options.
    template <class Token = default_token>
    requires(!std::is_convertible_v<Token, drop_options>) auto drop(Token&& token = Token()) const {
        return drop(drop_options(), std::forward<Token>(token));
    }
    template <class Token = default_token> auto drop(drop_options const& o, Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code)>(std::forward<Token>(token), ending(o));
    }
    ///@}
    bool synced() const;
    /// Throws bad_call if this handle is empty.
    std::shared_ptr<space_body> const& body() const { return not_empty(body_, "space or node"); }

    /// For a type that names its sharded space: throws bad_call unless this space is a shard.
    void require_shard(struct_ops const& type) const;
    /// Calls `then` when the node has started and the space is synced with the cluster, or sync_deadline has passed.
    /// A node that is receiving its first data waits for them, or fails with timed_out.
    void when_synced(std::function<void(boost::system::error_code)> then) const;

private:
    /// Only a shard has the live objects of a type that names its sharded space.
    template <class T> struct_ops const& type_to_open() const {
        if constexpr (names_its_home<T>) require_shard(struct_of<T>());
        return struct_of<T>();
    }
    /// The same, for a call that cannot join a transaction.
    template <class T> struct_ops const& type_here() const {
        if constexpr (holds<transactional, T>()) refuse_in_transaction(struct_of<T>());
        return type_to_open<T>();
    }
    void refuse_in_transaction(struct_ops const& type) const;
    /// For update(): throws bad_call unless it is an object of this space, or the copy of a running transaction.
    void require_own(struct_ops const& type, pinned const& object) const;
    /// The atomic lasts as long as this object. If the object is destroyed without commit(), all changes are undone.
    class atomic_scope {
        std::shared_ptr<space_body> const& body_;
        bool open_ = true;
        bool const is_inner_;

    public:
        explicit atomic_scope(std::shared_ptr<space_body> const& b);
        ~atomic_scope();
        receipt commit();
    };
    /// Calls `then` on the space's executor when the node and the space have started; at once if they have.
    void when_started(std::function<void(boost::system::error_code)> then) const;
    /// A prompt call (prompt_call.hpp).
    class opening {
        std::shared_ptr<space_body> body_;
        std::weak_ptr<node_body> node_;
        object_type* type_;
        std::string key_;
        std::chrono::nanoseconds deadline_; // min(): options.sync_deadline
        bool may_join_;                     // a transaction, see service/joining.hpp

    public:
        using value = pinned;
        opening(space const& in, struct_ops const& type, std::string key,
                std::chrono::nanoseconds deadline = std::chrono::nanoseconds::min(), bool is_of_program = false);
        std::optional<pinned> answer_now() const;
        call_start<pinned> start() const;
    };
    static awaitable<std::vector<pinned>> open_all(space in, struct_ops const& type, std::vector<std::string> keys);
    static awaitable<std::vector<pinned>> open_for_program(space in, struct_ops const& type,
                                                           std::vector<std::string> keys);
    call_start<listed_keys> listing(struct_ops const& type, page_cursor cursor, std::size_t limit) const;
    call_start<nothing> wait_ready() const;
    call_start<nothing> reaching(std::string token, std::chrono::nanoseconds deadline) const;
    call_start<std::string> digesting() const;
    call_start<nothing> ending(std::optional<drop_options> drop) const;
    void declare(struct_ops const& type, char const* home = nullptr) const;
    pinned in_memory(struct_ops const& type, std::string_view key) const;
    std::vector<pinned> find_all(struct_ops const& type, std::span<std::string const> keys) const;
    pinned load_now(struct_ops const& type, std::string const& key) const;
    std::unique_ptr<object_watch> watching(struct_ops const& type, object_watch::when w) const;
};

} // namespace dunlin
