#include "marks.hpp"
#include "bindings.hpp"
#include <deque>

namespace dunlin::python {

namespace {
/// The spaces of the latest changes of unknown origin, each with the number of its last one.
struct {
    std::mutex mutex;
    std::deque<std::pair<std::uint64_t, std::string>> latest;
} unmarked_spaces;
} // namespace

void marks::note_in_context(std::string_view space) {
    ++all;
    PyObject* found = nullptr;
    if (PyContextVar_Get(variable, nullptr, &found) < 0) throw nb::python_error();
    auto const kept = nb::steal(found);
    auto* const own = found && !kept.is_none() ? nb::inst_ptr<marks>(kept) : nullptr;
    if (!own || !own->is_open_) return note_unmarked(space);
    std::lock_guard const locked(own->mutex_);
    own->is_marked_ = true;
    if (!space.empty() && !own->spaces_.contains(space)) own->spaces_.emplace(space);
}

void marks::note_unmarked(std::string_view space) {
    constexpr std::size_t kept_max = 16'384;
    if (space.empty()) return void(++unmarked);
    std::lock_guard const locked(unmarked_spaces.mutex);
    auto& latest = unmarked_spaces.latest;
    if (latest.empty() || latest.back().second != space) latest.emplace_back(0, space);
    latest.back().first = ++unmarked;
    if (latest.size() > kept_max) latest.pop_front();
}

nb::object marks::take() {
    std::unique_lock locked(mutex_);
    auto const all_before = std::exchange(all_seen_, all), unmarked_before = std::exchange(unmarked_seen_, unmarked);
    bool const has_unmarked = unmarked_before != unmarked_seen_, has_others = takes_all_ && all_before != all_seen_;
    if (!std::exchange(is_marked_, false) && !has_unmarked && !has_others) return nb::none();
    auto spaces = std::exchange(spaces_, {});
    locked.unlock();
    if (has_unmarked) {
        std::lock_guard const also_locked(unmarked_spaces.mutex);
        auto const& latest = unmarked_spaces.latest;
        for (auto it = latest.rbegin(); it != latest.rend() && it->first > unmarked_before; ++it)
            spaces.insert(it->second);
    }
    static nb::handle const main = nb::str("main").release();
    nb::set names;
    names.add(main);
    for (auto const& name : spaces) names.add(nb::str(name.data(), name.size()));
    return names;
}

void bind_marks(nb::module_& m) {
    m.def("mark_changes_in", [](nb::object variable) { marks::variable = variable.release().ptr(); });
    bind_class<marks>(m, "Marks")
        .def(nb::init<bool>())
        .def("take", &marks::take)
        .def("is_open", &marks::is_open)
        .def("close", &marks::close);
}

} // namespace dunlin::python
