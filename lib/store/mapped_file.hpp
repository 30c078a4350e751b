// Mapped file: a file whose bytes are in the kernel as soon as they are written. So they outlast their process, and
// other processes see them at once. A power cut may lose any of them that are not synced.
// Threads  load() and store() are atomic. What was written before a store() is seen by whoever loads that value.
#pragma once
#include "../../crdt/bytes/codec.hpp"
#include <memory>
#include <span>

namespace dunlin {

class mapped_file {
public:
    enum class use : std::uint8_t {
        read,
        write,
        create, // it fails if the file exists
        share   // it is made if it is missing
    };
    enum class place : std::uint8_t { here, nowhere, elsewhere };

    /// Null if that fails. `vfs` names a simulated disk, or is empty. `bytes` is the size of a new file.
    static std::unique_ptr<mapped_file> open(std::string const& vfs, std::string const& path, use how,
                                             std::size_t bytes = 0);
    /// Deletes the file, without waiting for the disk.
    static void remove(std::string const& vfs, std::string const& path);
    virtual ~mapped_file() = default;

    /// All other calls must stay within it.
    virtual std::uint64_t size() const = 0;
    /// Whether its path still leads to it, to no file, or to another one.
    virtual place find() const = 0;

    virtual void read(std::uint64_t at, std::span<char> into) const = 0;
    /// `at` is a multiple of 8.
    virtual std::uint64_t load(std::uint64_t at) const = 0;

    // These return false if the disk is full or has failed.
    virtual bool write(std::uint64_t at, bytes_view bytes) = 0;
    virtual bool store(std::uint64_t at, std::uint64_t value) = 0;
    virtual bool clear(std::uint64_t at, std::uint64_t bytes) = 0;
    /// Waits until the first `bytes` are on the disk.
    virtual bool sync(std::uint64_t bytes) = 0;
};

} // namespace dunlin
