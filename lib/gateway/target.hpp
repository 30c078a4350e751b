// Target: splits and decodes the path and the query of a request.
//
// For example, /v1/main/page/a%2Fb?copies=2 has the segments "v1", "main", "page" and "a/b", and the query parameter
// `copies` with the value 2.
//
// The path is split before it is decoded, so a key may contain every character. Query parameters are taken out one by
// one. Parameters that are left at the end are unknown, and cause an error.
#pragma once
#include "request.hpp"
#include <optional>
#include <utility>
#include <vector>

namespace dunlin::web {

class target {
public:
    /// Further segments are checked and counted, but not kept.
    static constexpr std::size_t segments_max = 5, parameters_max = 1000;

    /// The characters of `from` must live as long as this object.
    explicit target(std::string_view from);
    target(target const&) = delete;
    target& operator=(target const&) = delete;

    /// Set if the target cannot be understood.
    refusal const& why() const { return refusal_; }
    std::string_view path() const { return path_; } // as the client wrote it
    std::size_t size() const { return size_; }
    /// Segment `n` of the path, counted from 0. Empty if there is no such segment.
    std::string_view operator[](std::size_t n) const { return n < segments_max ? segments_[n] : std::string_view(); }

    bool has_query() const { return !parameters_.empty(); }
    /// The parameters that were not taken out yet.
    std::vector<std::pair<std::string, std::string>> const& parameters() const { return parameters_; }
    /// Removes a parameter and returns its value. A parameter without "=" has an empty value.
    std::optional<std::string> take(std::string_view name);
    /// Like take(), for an integer from `least` to `most`. Sets why() if the value is not such a number.
    std::optional<std::uint64_t> take_number(std::string_view name, std::uint64_t least, std::uint64_t most);
    /// Like take(), for a parameter that is true if it has no value. It may also be true, false, 1 or 0.
    bool take_switch(std::string_view name);
    bool has(std::string_view name) const;
    /// Sets why(), unless it is set already.
    void refuse(std::string detail) {
        if (!refusal_) refusal_ = {400, std::move(detail)};
    }
    /// Sets why() if a parameter is left. `known` lists the valid parameters, for the error message.
    void finish(std::string_view known);

private:
    std::string_view path_;
    std::string_view segments_[segments_max];
    std::size_t size_ = 0;
    std::string decoded_;
    std::vector<std::pair<std::string, std::string>> parameters_;
    refusal refusal_;

    void read_path();
    void read_query(std::string_view query);
};

/// Appends `text` with %XX decoded. False if a % is not followed by two hex digits, or the result is not UTF-8.
bool append_decoded(std::string_view text, bool plus_is_space, std::string& out);
/// Encodes all bytes but letters, digits and -._~ as %XX.
std::string percent_encoded(std::string_view text);

} // namespace dunlin::web
