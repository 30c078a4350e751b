// Feed: gives a watching client the states of the watched objects, one after the other. A feed has no queue, so a slow
// client gets only the latest state.
#pragma once
#include "../any_objects.hpp"
#include "../watch.hpp"
#include "earlier_changes.hpp"
#include "permit.hpp"
#include <boost/asio/awaitable.hpp>

namespace dunlin::web {

class feed {
public:
    virtual ~feed() = default;
    /// Starts the watch. Throws if there is nothing to watch, for example because the type is not known.
    virtual awaitable<void> begin() { co_return; }
    /// Waits until there is something new. The first time, that is the present state. False: the node has stopped.
    virtual awaitable<bool> changed() = 0;
    /// Appends the new state as one line of JSON.
    virtual awaitable<void> read(std::string& out) = 0;
    /// If this is not null, the watch must end when its until_refused() returns.
    virtual permit* permitted_by() { return nullptr; }
};

/// The states of one object.
class object_feed : public feed {
protected:
    any_objects const in_;
    std::string const type_, key_;
    any_ref object_;
    bool was_erased_ = false; // by the change that changed() has last reported

    /// Ends the running turn and returns the watched object. Call it after begin().
    object const& watched() const;

public:
    object_feed(any_objects in, std::string type, std::string key)
        : in_(std::move(in)), type_(std::move(type)), key_(std::move(key)) {}
    awaitable<void> begin() override;
    awaitable<bool> changed() override;
    /// Appends the object as JSON, or `null` if the object does not exist and holds no ephemeral.
    awaitable<void> read(std::string& out) override;

private:
    std::optional<object_watch> watch_;
};

/// Remembers the last state that a client has got.
class state_patches {
public:
    /// The JSON Patch that leads to this state. Nothing for the first one, or if it would not save much.
    std::optional<std::string> to(std::string_view state);
    std::size_t bytes() const { return last_.size(); }

private:
    std::string last_;
};

/// Turns each state into a JSON Patch. The first replaces the whole.
std::unique_ptr<feed> feed_of_patches(std::unique_ptr<feed> from);
/// Holds an element of a presence or of a map of ephemerals, and removes it when the watch ends. It reports whether the
/// element exists, and which operation sets it: {"exists":false,"op":"set"}
std::unique_ptr<feed> feed_that_holds(any_objects in, std::string type, std::string key, std::string pointer);

/// A feed that first reports every object of a type, and then each object that changes. An example of one report:
/// {"key":"alice","value":{"score":3}}
/// `tells_listed`: the report {"listed":true} follows the first objects. `only` hides what it does not allow.
std::unique_ptr<feed> feed_of(query_scope const& in, std::string type, bool tells_listed = false,
                              std::shared_ptr<permit> only = nullptr);
/// Wraps a feed so that it begins only when the client may watch, and the node has the client's earlier changes.
/// `asks` may be null.
std::unique_ptr<feed> feed_when_admitted(std::unique_ptr<feed> from, std::shared_ptr<permit> asks, query_scope in,
                                         earlier_changes earlier);
/// Wraps a feed that belongs to another executor. All calls of `from` run on `executor`.
std::unique_ptr<feed> feed_elsewhere(any_io_executor executor, std::unique_ptr<feed> from);

} // namespace dunlin::web
