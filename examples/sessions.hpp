// Sessions: every node knows who is signed in. A session expires by itself when no requests come.
#pragma once
#include <dunlin/dunlin.hpp>

namespace sessions {

struct session {
    dunlin::latest<std::string> user;
    dunlin::expiry expires;
};
DUNLIN_OBJECT(session, user, expires)

inline void sign_in(dunlin::ref<session> const& s, std::string const& user, std::chrono::milliseconds lifetime) {
    s->user = user;
    s->expires(lifetime);
}

/// Call this for each request. Extends the session by `lifetime` and returns its user, or "" if the session has ended.
inline std::string user_of(dunlin::ref<session> const& s, std::chrono::milliseconds lifetime) {
    if (!s.exists()) return "";
    s->expires.keep(lifetime);
    return s->user.value();
}

inline void sign_out(dunlin::ref<session> const& s) { s.erase(); }

} // namespace sessions
