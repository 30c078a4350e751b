// Write request: the one way to create, change or erase an object, or to call its method, wherever the object is. C++,
// Python, the gateway, the inspector and the tool fill a request, and show its result. Assignments stay direct.
//
// Errors   Thrown as system_error, with the same code and text in a sharded space. A condition that does not hold is no
//          error, but a verdict.
// Threads  Await it on the executor of its scope.
#pragma once
#include "../any_objects.hpp"
#include "../rules.hpp"
#include "draft.hpp"
#include <variant>

namespace dunlin::rules {
class first_run;
}

namespace dunlin::service {

enum class write_action : std::uint8_t {
    change, // makes a missing object, unless its erase wins
    create,
    update,
    erase,
    call
};

/// All that is set must hold.
struct write_condition {
    using tags = std::optional<std::vector<std::string>>; // from entity_tag(), or "*" for any object that exists
    std::optional<std::uint64_t> life{};                  // see pinned::life(); another one counts as missing
    tags if_match{}, if_none_match{};
    std::optional<std::uint64_t> version{}; // version_of() its snapshot
};

/// With a key, a repeated request gets the first result, and changes nothing (kept_reply.hpp).
struct write_repeat {
    std::string key{};
    std::string request{}, change{}; // hashes of the request, with and without what it says about waiting
    bool shows_current = false;      // a repeat gets the object as it is then, so the reply need not keep it
    std::size_t kept_max = 0;        // bytes in a day, for the space
    bool is_retry = false;           // the client has sent it before, perhaps to another node
};

enum class confirmation : std::uint8_t {
    none,
    saved,
    /// For a program. In its own space that is none, because it reads its change at once, and can wait for the receipt.
    /// A holder saves the change, and gives the other holders a second to get it.
    readable
};

// ---- the forms of a change

/// Operations (crdt/type/operation.hpp). Drafts and functions travel in this form.
struct operation_list {
    std::vector<operation> all{};
    boost::json::value words{}; // see json_operations
    rules::filler source{};     // the function that has made them for `condition.version`, if any. It does not travel
};
struct json_operations {
    std::string text;
    std::string words{}; // a JSON list with the text of each value, for a field that takes only a string
};
/// A change with a reply of its own. Only `arguments` travels, from which the holder makes the rest (offer_edits()).
struct own_edit {
    std::function<awaitable<void>(any_ref)> prepare{}; // the last wait
    std::function<std::string(any_ref const&)> make{};
    std::string arguments{};
};
struct method_request {
    std::string name{}, arguments{};
    std::function<awaitable<std::string>(pinned)> run{}; // at the holder
};
using write_change = std::variant<operation_list, json_operations, draft, rules::filler, own_edit, method_request>;

struct write_request {
    std::string type, key; // an empty key lets `create` choose one
    write_action action = write_action::change;
    write_change change{};

    write_condition condition{};
    write_repeat repeat{};
    std::vector<std::string> tokens{}; // of changes that must be there first
    confirmation confirm = confirmation::readable;
    std::size_t copies = 0;
    bool waits_for_rights = false;
    bool has_new_key = false; // dunlin has chosen it, so nobody else has
    /// For each wait for tokens, rights, the disk or copies. Without it, the disk has no limit, and the others 10 s.
    std::optional<std::chrono::milliseconds> deadline{};
    bool shows_json = false;
    /// The schema lines of the program that has checked the change. It gets a snapshot.
    std::optional<std::vector<std::string>> lines{};

    // ---- these do not travel
    struct_ops const* declared = nullptr;          // the type in the caller's program; the result then has the object
    bool is_of_program = false;                    // see rules::write_options
    std::chrono::milliseconds patience{30'000};    // for a holder; a unique value may take ten seconds
    bool may_share_entry = false;                  // a single operation may stay in the running turn, unconfirmed
    std::function<bool()> may_begin{};             // asked after the waits
    selection_test is_selected{};                  // asked by the transaction that makes the change
    std::shared_ptr<rules::first_run> first_run{}; // of its function, if a batch has tried it and left it out

    template <class Form> Form const* as() const { return std::get_if<Form>(&change); }
    std::chrono::milliseconds wait_limit() const { return deadline.value_or(std::chrono::seconds(10)); }
    /// For get_or_create() with a key: concurrent creations merge (crdt/erase_wins.hpp).
    bool shares_life() const { return action == write_action::create && condition.if_none_match; }
    /// By name, only a request that expects no object creates one whose erase wins.
    bool creates() const {
        auto const& unless = condition.if_none_match;
        return action == write_action::create ||
               (action == write_action::change && unless && std::ranges::count(*unless, "*"));
    }
    /// Of several such requests for one key, one wins (rules/names.hpp).
    bool claims_key() const { return creates() && !key.empty() && !has_new_key && !shares_life(); }
};

enum class verdict : std::uint8_t {
    made,
    in_turn,         // see may_share_entry
    no_match,        // if_match or `version`
    has_match,       // if_none_match
    key_reused,      // another request had this repeat key
    too_many_kept,   // see kept_max
    too_many_copies, // `value` says why
    too_late         // see may_begin
};

struct write_result {
    verdict is = verdict::made;
    bool existed = false, exists = false;
    std::optional<std::string> json{}; // of the object, or the reply of an edit
    std::string problem{};             // a refused spend that is kept for its repeats, as in RFC 9457
    std::string value{};               // of a method
    std::string snapshot{};            // from a holder
    std::int64_t now_ms = 0;
    std::string token{};
    bool has_entry = false; // the token is that of a new entry, so it covers those of the request
    bool is_spread = true;  // all holders that take calls have the change

    // ---- these do not travel
    pinned object{}; // for `declared`; a snapshot in a sharded space
    receipt made{};
    std::exception_ptr failure{}; // only in a list of results
};
using write_results = std::vector<write_result>;

/// The change was made, but the wait for its confirmation has failed.
struct unconfirmed : boost::system::system_error {
    std::string token;
    unconfirmed(boost::system::error_code why, std::string of) : system_error(why), token(std::move(of)) {}
};

awaitable<write_result> write(query_scope const& in, write_request r);
/// Has the result of a loop of write() over requests with one declared type and one action, but works in batches. An
/// update of an object that is gone, and a function that declines, give no_match. The last result may be a failure.
awaitable<write_results> write_many(query_scope in, std::vector<write_request> rows);
/// Makes the update or the erase for each object that the query selects, and returns their number.
awaitable<std::size_t> write_selected(query_builder of, write_request model);
/// The same in one transaction, for a transactional type whose objects could not be tested one by one. Otherwise, or if
/// they are too many, it does nothing.
awaitable<std::optional<std::size_t>> write_selected_at_once(query_builder of, write_request model);
/// Marks the `create` of a get_or_create(), if it has a key.
void share_life(write_request& r);
/// Makes the `create` unless `getting` finds an object. That gives has_match.
awaitable<write_result> write_unless_found(query_scope in, write_request r, rules::getter getting);

/// Makes an operation_list of json_operations. Throws bad_operation.
void parse_change(write_request& r);
/// Makes the change in an object that the place has loaded, with `apply` for each operation. Call parse_change() first.
void apply_change(write_request const& r, pinned const& object, std::function<void(operation const&)> const& apply);
/// All but its `life`.
verdict check_condition(write_condition const& wanted, object const& o);

/// `set` and `erase` in the words of the tool. Returns the JSON that it prints.
awaitable<std::string> write_words(query_scope in, std::vector<std::string> words);

/// The ETag of an object with this JSON. It is the same on every node.
std::string entity_tag(std::string_view json);
std::uint64_t version_of(bytes_view snapshot);
/// True if only the rules can make these changes.
bool sets_guarded_field(object_type const& type, std::vector<operation> const& all);

/// Waits for the disk, and for `copies` nodes. Throws `unconfirmed`.
awaitable<void> confirm_change(receipt made, std::size_t copies, std::chrono::nanoseconds deadline);
/// The error for a change whose confirmation has failed with `ec`.
boost::system::error_code after_change(boost::system::error_code ec);

} // namespace dunlin::service
