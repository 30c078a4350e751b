// Kept values: the Python values that were made from the fields of a constant snapshot. They last as long as it does,
// so the next page that has this object converts nothing.
//
// Threads  Any Python thread may use them. The thread that destroys the snapshot may lack the GIL, so it only puts them
//          on a list. Python frees that list whenever it makes new ones.
#pragma once
#include "engine.hpp"

namespace dunlin::python {

/// The room for one value. Two classes may read a field differently, so only the first reader gets it.
class kept_value {
public:
    /// Null if this reader has kept nothing. Readers are numbered from 1.
    nb::object find(std::uint64_t reader) const {
        return nb::borrow(reader_.load(std::memory_order_relaxed) == reader ? value_.load(std::memory_order_acquire)
                                                                            : nullptr);
    }
    /// The value must never change.
    void keep(std::uint64_t reader, nb::handle value);
    void forget() { Py_XDECREF(value_.exchange(nullptr)); }

private:
    std::atomic<std::uint64_t> reader_ = 0;
    std::atomic<PyObject*> value_ = nullptr;
};

/// For a member of an object, or with null for its key. The result is null unless that is a constant snapshot.
kept_value* kept_value_of(dynamic_field const& object, field_form::member const* member);

} // namespace dunlin::python
