// Passwords: salted hashes with scrypt from OpenSSL, which the gateway needs anyway.
#pragma once
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/thread_pool.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <stdexcept>
#include <string>

namespace password {

inline boost::asio::awaitable<std::string> scrypt(std::string text, std::string salt) {
    constexpr std::uint64_t n = 1 << 15, r = 8, p = 3, memory_max = 64 << 20;
    std::string out(32, '\0');
    if (!EVP_PBE_scrypt(text.data(), text.size(), reinterpret_cast<unsigned char const*>(salt.data()), salt.size(), n,
                        r, p, memory_max, reinterpret_cast<unsigned char*>(out.data()), out.size()))
        throw std::runtime_error("cannot hash a password: is there enough memory?");
    co_return out;
}

/// A hash is slow on purpose. So it runs on `threads`, and does not block the node.
inline boost::asio::awaitable<std::string> hash(boost::asio::thread_pool& threads, std::string text, std::string salt) {
    co_return co_await boost::asio::co_spawn(threads, scrypt(text, salt), boost::asio::use_awaitable);
}

/// Compares two hashes in constant time.
inline bool same(std::string_view a, std::string_view b) {
    return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

} // namespace password
