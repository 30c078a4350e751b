#include "store_error.hpp"
#include <string>

namespace dunlin {
namespace {

struct row {
    store_errc code;
    char const* name;
    char const* text;
};

constexpr row rows[] = {
    {store_errc::locked, "dunlin.store.locked",
     "the data file is open in another process or by another node; stop that one, or give this node a file of its own"},
    {store_errc::newer_file, "dunlin.store.newer_file",
     "the data file was written by a newer version of dunlin; run that version, or give this node another file"},
    {store_errc::foreign_file, "dunlin.store.foreign_file",
     "the data file is a database of another program and was not touched; name another file"},
    {store_errc::unwritable, "dunlin.store.unwritable",
     "the data file cannot be created or written; name a file in a folder where this user may write"},
    {store_errc::not_a_database, "dunlin.store.not_a_database",
     "the data file is not a database and was not touched; name another file, or move this one away"},
    {store_errc::damaged_file, "dunlin.store.damaged_file",
     "the data file is damaged; move it aside and start again: peers refill the node"},
    {store_errc::disk_full, "dunlin.store.disk_full",
     "the disk or its budget is full; make room. Until then, changes stay in memory, and the node tries to save them "
     "every second"},
    {store_errc::unknown_outcome, "dunlin.store.unknown_outcome",
     "the disk failed while saving, so the change may not be on it; check the disk. The node reopens its file, and "
     "writes what is missing"},
    {store_errc::reopen_needed, "dunlin.store.reopen_needed",
     "the data file is closed after a failure of the disk, and waits to be reopened; try again later"},
    {store_errc::busy, "dunlin.store.busy", "too many bytes wait to be saved; wait until ready() before changing more"},
    {store_errc::too_large, "dunlin.store.too_large", "one record is larger than the data file takes; split the value"},
    {store_errc::object_damaged, "dunlin.store.object_damaged",
     "the object's row was damaged and set aside; it comes back from peers, or by writing its whole state"},
    {store_errc::no_slot, "dunlin.store.no_slot",
     "five objects of one space share a hash; choose another key for this one"},
    {store_errc::no_locks, "dunlin.store.no_locks",
     "the file system of the data file grants no locks, so two nodes could damage it; start its lock service (for NFS "
     "rpc.statd and lockd, on both machines), or put the file on a local disk"},
    {store_errc::stopped, "dunlin.store.stopped", "the node was stopped; create a new one"},
    {store_errc::deleted_file, "dunlin.store.deleted_file",
     "the data file was deleted while the node ran; everything was written to a new file of that name"},
    {store_errc::replaced_file, "dunlin.store.replaced_file",
     "another file has taken the place of the data file, so nothing more is saved; restart this node to go on from "
     "that file"},
};

row const* find(int code) {
    for (auto& r : rows)
        if (int(r.code) == code) return &r;
    return nullptr;
}

class store_category_type final : public boost::system::error_category {
public:
    store_category_type() : error_category(0x5E8B2C17F9D3406A) {}
    char const* name() const noexcept override { return "dunlin.store"; }
    std::string message(int code) const override {
        auto r = find(code);
        return r ? std::string(r->name) + ": " + r->text : "dunlin.store: unknown error " + std::to_string(code);
    }
};

} // namespace

boost::system::error_category const& store_category() {
    static store_category_type const the_category;
    return the_category;
}

char const* stable_name(store_errc code) {
    auto r = find(int(code));
    return r ? r->name : "dunlin.store";
}

} // namespace dunlin
