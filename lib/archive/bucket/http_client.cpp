#include "http_client.hpp"
#include "../../../crdt/bytes/digits.hpp"
#include <cctype>
#include <memory>
#include <stdexcept>
#if __has_include(<curl/curl.h>)
#include <curl/curl.h>
#include <dlfcn.h>
#include <strings.h>
#include <unistd.h>
#endif

namespace dunlin::archiving {

std::string url_escaped(std::string_view text) {
    constexpr char digits[] = "0123456789ABCDEF";
    std::string out;
    for (auto const c : text)
        if (auto const b = std::uint8_t(c); b < 128 && (std::isalnum(b) || std::string_view("-._~").find(c) < 4))
            out += c;
        else
            out += {'%', digits[b >> 4], digits[b & 15]};
    return out;
}

std::string host_in(std::string const& url) {
    auto const before_path = url.substr(0, url.find('/', url.find("//") + 2));
    return before_path.substr(before_path.find_last_of("@/") + 1);
}

#if defined(LIBCURL_VERSION_NUM) && LIBCURL_VERSION_NUM >= 0x075600

namespace {
/// A wheel brings its own libcurl under a name that auditwheel chooses. A library beside the module leads to it.
void* load_curl_library() {
    std::vector<std::string> names;
    if (Dl_info own{}; ::dladdr(reinterpret_cast<void*>(&url_escaped), &own) && own.dli_fname)
        if (std::string const path = own.dli_fname; path.starts_with('/'))
            names.push_back(path.substr(0, path.rfind('/')) + "/../dunlin/libdunlin_curl.so");
    names.insert(names.end(), {"libcurl.so.4", "libcurl-gnutls.so.4", "libcurl.4.dylib"});
    for (auto const& name : names)
        if (auto* const library = ::dlopen(name.c_str(), RTLD_NOW | RTLD_LOCAL)) return library;
    throw std::runtime_error("S3 needs libcurl, which is not installed; on Debian, run: apt-get install libcurl4");
}

struct curl_functions {
    void* const library = load_curl_library();
    template <class F> F* find(char const* name) const {
        if (auto* const found = ::dlsym(library, name)) return reinterpret_cast<F*>(found);
        throw std::runtime_error(std::string("the installed libcurl lacks ") + name);
    }
#define DUNLIN_CURL(name) decltype(curl_##name)* const name = find<decltype(curl_##name)>("curl_" #name)
    DUNLIN_CURL(global_init);
    DUNLIN_CURL(version_info);
    DUNLIN_CURL(easy_init);
    DUNLIN_CURL(easy_reset);
    DUNLIN_CURL(easy_setopt);
    DUNLIN_CURL(easy_perform);
    DUNLIN_CURL(easy_getinfo);
    DUNLIN_CURL(easy_header);
    DUNLIN_CURL(easy_strerror);
    DUNLIN_CURL(easy_cleanup);
    DUNLIN_CURL(slist_append);
    DUNLIN_CURL(slist_free_all);
    DUNLIN_CURL(getdate);
#undef DUNLIN_CURL

    curl_functions() {
        if (version_info(CURLVERSION_NOW)->version_num < 0x075600)
            throw std::runtime_error("S3 needs libcurl 7.86 or newer");
        if (global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) throw std::runtime_error("libcurl cannot start");
    }
};

curl_functions const& curl() {
    static curl_functions const loaded;
    return loaded;
}

/// The libcurl of a wheel knows only the path of the system on which it was built.
char const* certificates_of_system() {
    for (auto const* const path : {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
                                   "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem"})
        if (::access(path, R_OK) == 0) return path;
    return nullptr;
}

std::size_t append_to_body(char const* bytes, std::size_t, std::size_t count, void* body) {
    constexpr std::size_t bytes_max = 1 << 30;
    auto& all = *static_cast<std::string*>(body);
    return all.size() + count > bytes_max ? 0 : (all.append(bytes, count), count);
}

int abort_if_ending(void* is_ending, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
    return static_cast<std::atomic<bool> const*>(is_ending)->load();
}
} // namespace

http_client::~http_client() {
    if (handle_) curl().easy_cleanup(handle_);
}

http_response http_client::send(http_request const& request) {
    auto const& c = curl();
    if (!handle_ && !(handle_ = c.easy_init())) throw std::bad_alloc();
    c.easy_reset(handle_);
    auto const set = [&](CURLoption option, auto value) { (c.easy_setopt)(handle_, option, value); };
    std::unique_ptr<curl_slist, decltype(c.slist_free_all)> const headers(c.slist_append(nullptr, "Accept: */*"),
                                                                          c.slist_free_all);
    for (auto const& one : request.headers)
        if (!headers || !c.slist_append(headers.get(), one.c_str())) throw std::bad_alloc();
    http_response response;
    set(CURLOPT_URL, request.url.c_str());
    set(CURLOPT_PROTOCOLS_STR, "http,https");
    set(CURLOPT_CUSTOMREQUEST, request.method);
    set(CURLOPT_HTTPHEADER, headers.get());
    if (request.method[0] == 'P') {
        set(CURLOPT_POSTFIELDSIZE_LARGE, curl_off_t(request.body.size()));
        set(CURLOPT_POSTFIELDS, request.body.empty() ? "" : request.body.data());
    }
    if (!request.may_use_proxy) set(CURLOPT_PROXY, "");
    if (auto const* const file = request.certificates.empty() ? certificates_of_system() : request.certificates.c_str())
        set(CURLOPT_CAINFO, file);
    if (!request.certificate_folder.empty()) set(CURLOPT_CAPATH, request.certificate_folder.c_str());
    set(CURLOPT_NOSIGNAL, 1L);
    set(CURLOPT_CONNECTTIMEOUT, 5L);
    set(CURLOPT_LOW_SPEED_LIMIT, 100L);
    set(CURLOPT_LOW_SPEED_TIME, 10L);
    set(CURLOPT_NOPROGRESS, 0L);
    set(CURLOPT_XFERINFOFUNCTION, abort_if_ending);
    set(CURLOPT_XFERINFODATA, &is_ending_);
    set(CURLOPT_WRITEFUNCTION, append_to_body);
    set(CURLOPT_WRITEDATA, &response.body);
    if (auto const failed = c.easy_perform(handle_))
        throw std::runtime_error(host_in(request.url) + ": " + c.easy_strerror(failed));
    (c.easy_getinfo)(handle_, CURLINFO_RESPONSE_CODE, &response.status);
    if (curl_header* date = nullptr; c.easy_header(handle_, "Date", 0, CURLH_HEADER, -1, &date) == CURLHE_OK)
        response.date = std::chrono::seconds(std::max<std::time_t>(c.getdate(date->value, nullptr), 0));
    curl_header* version = nullptr;
    response.has_version = c.easy_header(handle_, "x-amz-version-id", 0, CURLH_HEADER, -1, &version) == CURLHE_OK;
    return response;
}

#else

http_client::~http_client() = default;

http_response http_client::send(http_request const&) {
    throw std::runtime_error("this dunlin was built without the headers of libcurl 7.86 or newer, so it cannot use S3; "
                             "install them (on Debian: libcurl4-openssl-dev), and build it again");
}

#endif

} // namespace dunlin::archiving
