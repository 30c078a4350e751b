// Permit: asks the program whether one client may do one thing (access.hpp). It exists only if the program has called
// gateway::authorize().
// Errors   require() fails with `forbidden`. If the program's function throws, that counts as a refusal.
// Threads  Any executor may use it, one at a time. The program's function runs on the node's executor.
#pragma once
#include "../../net/system/crypto.hpp"
#include "../../net/system/seams.hpp"
#include "access.hpp"
#include "own_page.hpp"
#include <memory>

namespace dunlin::web {

/// True for the types in which dunlin keeps jobs.
bool is_of_jobs(std::string_view type);

/// What one page needs to end among hidden rows, or to go on there (allowed_rows.hpp).
struct listing_secrets {
    std::vector<secret32> keys;     // of bookmarks; the first one encrypts
    bool peers_have_others = false; // the cluster has no key from which all nodes could derive the same
    octets<12> nonce{};
    double fraction = 0; // random, from 0 to 1, and hardly ever near either
};

/// The function of the program, and what it needs to run.
struct authority {
    std::function<awaitable<bool>(gateway_request const&, access)> decides;
    any_io_executor executor;
    clock& time;
    std::function<listing_secrets()> draw_secrets{};
};

/// Who asks. All watches of a WebSocket share it.
struct applicant {
    std::shared_ptr<authority const> judge;
    gateway_request request;
    bool has_token;
};

class permit {
    std::shared_ptr<applicant const> who_;
    std::chrono::nanoseconds granted_{}; // when the program was last asked for `what`

    awaitable<bool> ask_here(access a) const;
    awaitable<bool> ask(access a) const;

public:
    access what;

    permit(std::shared_ptr<applicant const> who, access a);

    awaitable<void> require();
    awaitable<bool> allows() const { return ask(what); }
    /// Asks for the same object with another action, or for the same action with another key.
    awaitable<bool> allows(access::action_type action) const;
    awaitable<bool> allows_key(std::string key) const;
    awaitable<bool> allows_reading(std::string key) const;
    /// Asks for `inspect` with the empty key, and with a random one. A rule for single users refuses the second.
    awaitable<bool> allows_inspecting_all() const;
    /// For the list of the spaces, or of the types of a space: asks for the list that is behind one of its names.
    awaitable<bool> allows_name(std::string const& name) const;
    awaitable<listing_secrets> secrets() const;

    /// For a watch: asks again twice a minute, and returns when the program refuses.
    awaitable<void> until_refused();
    /// True if the program has not allowed it within the last minute.
    bool is_old() const;

    static boost::system::system_error refusal();
};

} // namespace dunlin::web
