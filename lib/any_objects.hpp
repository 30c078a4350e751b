// Any objects: reads, changes and watches objects by the names of their types and fields, without the C++ struct. This
// works also for types and fields that the program does not declare: the schema of the space describes them.
//
//   dunlin::any_objects all(node.space("main"));
//   auto alice = co_await all.open("player", "alice");
//   auto r = alice.apply(dunlin::read_operations(R"([{"op":"add","path":"/score","value":5}])"));
//   co_await r.saved();
//   std::cout << alice.json();
//
// docs/reference/changes_by_name.md lists the operations of each type. Types and spaces whose names begin with `dunlin`
// belong to dunlin: they can be read and watched, but not changed.
// Threads  Use it on the executor of the space.
// Errors   open() and list() can fail with unknown_type, and with the errors of space::open. A change fails with
//          bad_operation if a name, path or value is wrong; the message says what is allowed. It can also fail with
//          read_only, with too_few_rights (a bounded counter), and with the errors of any other change.
//          subject_of(error) in net/explain.hpp returns the message as readable text.
#pragma once
#pragma push_macro("slots") // Qt defines these two
#pragma push_macro("emit")
#undef slots
#undef emit
#include "../crdt/type/operation.hpp"
#include "key_query.hpp"
#include "node.hpp"

namespace dunlin {

class any_ref;

/// Reports the states of one object.
class any_watch {
    struct state;
    std::unique_ptr<state> state_;
    call_start<std::optional<std::string>> waiting() const;

public:
    any_watch(any_ref const& of, object_watch::when w);
    any_watch(any_watch&&) noexcept;
    any_watch& operator=(any_watch&&) noexcept;
    ~any_watch();

    /// Returns the object as JSON: first its present state, then its state after each change; `null` if it does not
    /// exist. If you call this late, you get the latest state. The result is empty when the node has stopped. Only one
    /// next() may wait at a time. To end the wait, cancel it or destroy the watch.
    template <class Token = default_token> auto next(Token&& token = Token()) {
        return wait_for<void(boost::system::error_code, std::optional<std::string>)>(std::forward<Token>(token),
                                                                                     waiting());
    }
};

/// An object that is held in memory, like ref<T>, but without its C++ type.
class any_ref {
    std::shared_ptr<space_body> space_;
    object_type* type_ = nullptr;
    std::string key_;

    friend class any_watch;
    object& get() const;
    void check_writable() const;

public:
    any_ref() = default;
    /// The caller must have pinned `o`, which keeps it in memory. The new ref takes over that pin and releases it
    /// later.
    any_ref(std::shared_ptr<space_body> space, object& o);
    any_ref(any_ref const& other);
    any_ref(any_ref&& other) noexcept;
    any_ref& operator=(any_ref other) noexcept;
    ~any_ref();

    /// True if this ref holds an object. The object may still not exist: see exists().
    explicit operator bool() const { return type_; }
    std::string const& type() const;
    std::string const& key() const { return key_; }
    /// True if something in the object has a value and the object has not expired.
    bool exists() const;
    /// The object as JSON, in one line, as `dunlin get` shows it.
    std::string json() const;

    /// Applies all operations as one `atomic`. If one of them throws, none is applied. Use the receipt to wait for the
    /// disk or for other nodes. Inside an atomic, call change() instead.
    receipt apply(std::span<operation const> all) const;
    /// Makes one change, as a call on a field would. Use it inside space::atomic to change several objects at once.
    void change(operation const& one) const;
    /// Erases the object, like ref::erase. For a receipt: space.atomic([&] { alice.erase(); }).
    void erase() const;

    any_watch watch(object_watch::when w = object_watch::when::applied) const { return {*this, w}; }
};

/// Reports which objects of a type have changed.
class any_type_watch {
    std::shared_ptr<space_body> space_;
    std::unique_ptr<object_watch> changes_;
    call_start<std::optional<changed_object>> waiting() const;

public:
    any_type_watch(std::shared_ptr<space_body> space, object_type& type, object_watch::when w);

    /// Waits for a change that was made after the watch was created. The result is empty when the node has stopped.
    template <class Token = default_token> auto next(Token&& token = Token()) {
        return wait_for<void(boost::system::error_code, std::optional<changed_object>)>(std::forward<Token>(token),
                                                                                        waiting());
    }
};

/// A field of a type: the name by which operations find it, and its kind (docs/internals/formats.md).
struct any_field {
    std::string name, kind;
};

/// The objects of one space.
class any_objects {
    dunlin::space space_;

    call_start<any_ref> opening(std::string type, std::string key) const;
    call_start<listed_keys> listing(std::string type, page_cursor cursor, std::size_t limit) const;
    call_start<listed_keys> ranking(std::string type, std::string field, bool greatest_first, page_cursor cursor,
                                    std::size_t limit) const;
    call_start<std::vector<std::string>> naming() const;

public:
    explicit any_objects(dunlin::space s) : space_(std::move(s)) {}
    /// Returns the space with this name if the node has it. The name may begin with `dunlin`. Never creates a space.
    static std::optional<any_objects> find(node const& n, std::string const& space) { return find(n.body(), space); }
    static std::optional<any_objects> find(std::shared_ptr<node_body> const& n, std::string const& space);
    /// The names of all spaces that the node has.
    static std::vector<std::string> spaces(node const& n);

    dunlin::space const& space() const { return space_; }

    /// Gets or creates an object, as space::open does: starts the node, and waits for the cluster. Writes nothing.
    template <class Token = default_token> auto open(std::string type, std::string key, Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, any_ref)>(std::forward<Token>(token),
                                                                  opening(std::move(type), std::move(key)));
    }
    /// The object, without waiting; an empty ref if it is not in memory.
    any_ref local(std::string_view type, std::string_view key) const;
    /// Watches all objects of a type, from now on. Throws unknown_type.
    any_type_watch watch(std::string const& type, object_watch::when w = object_watch::when::applied) const;
    /// Returns the fields of a type, or nothing if the type is unknown. Also works for a struct that is used only as
    /// the element of a map.
    std::vector<any_field> fields(std::string const& type) const;

    /// Returns one page of the keys of the live objects of a type, like space::list. Pass page_cursor() for the first
    /// page. The result contains the cursor for the next page. Its `end` is true if there are no more pages.
    template <class Token = default_token>
    auto list(std::string type, page_cursor cursor, std::size_t limit, Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, listed_keys)>(std::forward<Token>(token),
                                                                      listing(std::move(type), cursor, limit));
    }
    /// Like list() above, but ordered by an indexed field (query.hpp), and by key where values are equal. A query
    /// on this node must have made that index; otherwise the error is not_indexed. The cursor counts
    /// objects, so a page may repeat or miss objects that have moved since the previous page.
    template <class Token = default_token> auto list(std::string type, std::string field, bool greatest_first,
                                                     page_cursor cursor, std::size_t limit,
                                                     Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, listed_keys)>(
            std::forward<Token>(token), ranking(std::move(type), std::move(field), greatest_first, cursor, limit));
    }
    /// The keys of a type in their own order, by prefix, with their objects, or counted.
    key_query keys(std::string type) const { return {space_, std::move(type)}; }
    /// The names of all types that this program or another one has declared.
    template <class Token = default_token> auto types(Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, std::vector<std::string>)>(std::forward<Token>(token),
                                                                                   naming());
    }
};

} // namespace dunlin

#pragma pop_macro("emit")
#pragma pop_macro("slots")
