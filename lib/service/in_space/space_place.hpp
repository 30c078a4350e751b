// Space place: the place (../place.hpp) of the objects of one space. A holder answers for its shards with it too.
// Threads  Used only on the executor of the space.
//
// Folder lib/service/in_space/: calls in one space. Read next: write.cpp.
#pragma once
#include "../place.hpp"

namespace dunlin::service::in_space {

storage& the_place();

// What it answers to each request (reads.cpp, import.cpp and write.cpp).
awaitable<std::vector<std::string>> types(space in);
awaitable<std::string> fields(space in, fields_request r);
awaitable<std::string> usage(space in, usage_request r);
awaitable<key_page> keys(space in, keys_request r);
awaitable<std::size_t> count(space in, keys_request r);
awaitable<index_page> query(space in, sharding::index_query r);
awaitable<std::string> get(space in, object_request r);
awaitable<std::string> get_selected(space in, selected_request r);
awaitable<std::string> get_reached(space in, reached_request r);
awaitable<std::string> import_rows(space in, import_request r);
awaitable<std::string> watch(space in, watch_request r);
awaitable<write_result> write(space in, write_request r);
awaitable<write_results> write_some(space in, std::span<write_request> rows);
/// For a binding: makes a request with a draft if it has nothing to wait for. Inside an atomic nothing can wait, so
/// there it is made, or throws.
std::optional<write_result> write_at_once(space const& in, write_request const& r);
/// write_many() for the inside of an atomic.
write_results write_in_atomic(space const& in, std::span<write_request const> rows);

/// A page of keys ends when its objects have more bytes.
constexpr std::size_t page_bytes_max = 4 << 20;

/// Throws unknown_type.
object_type& type_named(space const& in, std::string const& name);
query_body query_named(space const& in, sharding::index_query r);
/// The object, or `null`.
std::string json_of(any_ref const& o);
/// Throws if the caller may have given up, because its change could then undo a later one.
void refuse_if_late(space const& in, arrival arrived);
/// Waits for the disk. Its error says that the change was made.
awaitable<void> confirm(receipt made);
[[noreturn]] void throw_unsaved(boost::system::error_code why);

} // namespace dunlin::service::in_space
