// Bench space: holds one object and seals its turns like a space, but has no log and no links. So a benchmark measures
// only the cost of crdt/.
#pragma once
#include "../common.hpp"
#include <benchmark/benchmark.h>

namespace bench {

template <class T> class space final : public dunlin::owner {
    struct block {
        dunlin::header h;
        T value;
    } all_;
    bool touched_ = false;
    std::uint64_t number_ = 0;
    dunlin::encoder out_;
    dunlin::entry_writers table_;

public:
    dunlin::struct_ops const& type = dunlin::struct_of<T>();
    std::uint32_t self = 0;

    space() {
        all_.h.up = this;
        type.attach(&all_.value, all_.h, 0);
    }
    T& operator*() { return all_.value; }
    T* operator->() { return &all_.value; }
    void touched(dunlin::header&) override { touched_ = true; }
    dunlin::undo_log* undo(dunlin::header&) override { return nullptr; }
    dunlin::undeclared_fields* unknown(dunlin::header&, bool) override { return nullptr; }

    /// Ends the turn and returns its delta. The view is valid until the next call.
    dunlin::bytes_view seal() {
        out_.clear();
        table_.begin(self);
        dunlin::delta_writer f{out_, table_, dunlin::dot(self, ++number_), 1000};
        if (touched_) type.flush(&all_.value, f);
        touched_ = false;
        return out_.view();
    }
    /// The slots of the writers that the last delta names.
    std::span<std::uint32_t const> named() const { return table_.slots(); }
    /// Checks a delta and then joins it, as a receiving node does.
    void absorb(dunlin::bytes_view delta, dunlin::dot at) {
        std::uint32_t const slots[] = {at.slot(), self};
        dunlin::decoder in(delta);
        dunlin::delta_validator c{in, 2, at.number()};
        type.check(c);
        if (!in.finished()) std::abort();
        dunlin::decoder again(delta);
        dunlin::delta_reader a{again, slots, at, 1000, self};
        type.join_delta(&all_.value, a);
    }
    std::size_t bytes() const { return sizeof(dunlin::header) + sizeof(T) + type.heap_bytes(&all_.value); }
};

/// Reports the time per change in the counter `each`, given the number of changes in one iteration.
inline void each(benchmark::State& state, std::int64_t changes) {
    state.SetItemsProcessed(state.iterations() * changes);
    state.counters["each"] = benchmark::Counter(double(state.iterations() * changes),
                                                benchmark::Counter::kIsRate | benchmark::Counter::kInvert);
}

} // namespace bench
