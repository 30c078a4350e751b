// Watch: reports the changes of an object, or of all objects of a type.
//
//   auto changes = alice.watch();
//   while (auto change = co_await changes.next())
//       if (change->touched(&player::score)) ...
//
// A watch has no queue. If you call next() late, all changes of an object since the last call are joined into one, so
// none is missed. When the node has stopped, next() returns an empty optional. You can end a waiting next() by
// cancellation, or by destroying the watch.
#pragma once
#include "../crdt/object.hpp"
#include "error.hpp"
#include "receipt.hpp"
#include "space/core/watch/watches.hpp"

namespace dunlin {

inline constexpr auto saved = object_watch::when::saved;

/// A change, for watches that do not know the struct.
struct changed_object {
    std::string key;     // empty: more objects changed than the watch can remember (1,024); call list() then
    bool erased = false; // with an empty key: at least one object was erased, so list() no longer shows it
};

/// The contents of a change<T>, without the type T. next_change() returns this, so that it need not be a template.
struct reported_change {
    std::shared_ptr<space_body> space;
    change_record record;
};

template <class T> class change {
    std::shared_ptr<space_body> space_;
    change_record record_;

public:
    change(std::shared_ptr<space_body> space, change_record r) : space_(std::move(space)), record_(std::move(r)) {}
    explicit change(reported_change&& c) : space_(std::move(c.space)), record_(std::move(c.record)) {}
    /// The key of the object. It is empty if more objects of the type have changed than the watch can remember (1,024),
    /// or if the node cannot tell which have changed. In that case, list the objects to see what has changed.
    std::string const& key() const { return record_.key; }
    /// True if the member may have changed: touched(&player::score). The members from the 63rd on share one flag, so a
    /// change of one of them counts for all of them.
    template <class M, base_of<T> B> bool touched(M B::*member) const {
        alignas(T) static char place[sizeof(T)];
        auto at = std::size_t(reinterpret_cast<char*>(&(reinterpret_cast<T*>(place)->*member)) - place);
        return record_.members & struct_ops::bit(struct_of<T>().number_at(at));
    }
    /// True if the object does not exist any more. If the key is empty: true if at least one object was erased.
    bool erased() const { return record_.erased; }
    /// True if another node made the change, or a part of it.
    bool remote() const { return record_.remote; }
    /// Returns the change as JSON: {"type":"player","key":"alice","touched":["score"],"erased":false,"remote":true}. An
    /// empty key is shown as null. The JSON contains no values. Read them from the object, which may have changed
    /// again.
    std::string json() const { return change_json(struct_of<T>(), record_); }
    /// One change<T> can stand for several changes. This returns the receipt of the latest of them.
    dunlin::receipt receipt() const { return {space_, record_.last}; }
};

call_start<std::optional<reported_change>> next_change(std::shared_ptr<space_body> const& space, object_watch& of);

/// The part of a watch that does not depend on its type. A call shares the watch, so it may begin after its handle is
/// gone.
class shared_watch {
public:
    shared_watch(std::shared_ptr<space_body> space, std::unique_ptr<object_watch> w);
    shared_watch(shared_watch&&) noexcept;
    shared_watch& operator=(shared_watch&& other) noexcept;
    shared_watch(shared_watch const&) = delete;
    shared_watch& operator=(shared_watch const&) = delete;
    /// Cancels a call that waits, unless it was made for a temporary.
    ~shared_watch();

    /// The call that waits for the next change. With `is_temporary`, the destructor does not cancel it.
    call_start<std::optional<reported_change>> next(bool is_temporary) const;

private:
    struct state;
    std::shared_ptr<state> state_;
};

template <class T> class watch {
    using signature = void(boost::system::error_code, std::optional<change<T>>);
    shared_watch watch_;

public:
    watch(std::shared_ptr<space_body> space, std::unique_ptr<object_watch> w)
        : watch_(std::move(space), std::move(w)) {}

    ///@{
    /// Waits for the next change. The result is empty when the node has stopped. Only one next() may wait at a time.
    /// A temporary watch lives as long as its call.
    template <class Token = default_token> auto next(Token&& token = Token()) & {
        return wait_for<signature>(std::forward<Token>(token), watch_.next(false));
    }
    template <class Token = default_token> auto next(Token&& token = Token()) && {
        return wait_for<signature>(std::forward<Token>(token), watch_.next(true));
    }
    ///@}
};

} // namespace dunlin
