// How an index of the file is read together with its patches. store_indexes.cpp writes it.
#include "store_file.hpp"
#include "store_indexes.hpp"
#include <algorithm>

namespace dunlin {

/// One request. Nothing is written meanwhile, so it sees the index at one moment.
class store_indexes::reader final : public term_source {
public:
    using status = index_answer::status;

    reader(store_indexes& all, index& in, index_read& request)
        : all_(all), objects_(all.tables_->objects), terms_(all.tables_->terms), in_(in), asked_(request) {}

    index_answer answer() {
        if (auto const* const page = std::get_if<index_read::stale_page>(&asked_.wants))
            list_stale(*page);
        else if (auto const* const step = std::get_if<index_read::audit>(&asked_.wants))
            audit(*step);
        else if (take_patches() && asked_.wants.index() != 0 && resolve())
            query();
        if (is_damaged_ || all_.is_damaged()) answer_.is = status::damaged;
        return std::move(answer_);
    }

    void each(term_span const& span, bool descending, term_visitor const& f) override {
        auto const visit = [&](bytes_view value, bytes_view key, std::int64_t const* number, auto const* patched) {
            auto const ends_ms = patched ? patched->ends_ms : *number ^ never_ms;
            return !ends_ms || *ends_ms <= asked_.now_ms || f(value, key);
        };
        auto const [first, last] = differences_in(span);
        if (descending)
            merge(span, true, std::make_reverse_iterator(last), std::make_reverse_iterator(first), visit);
        else
            merge(span, false, first, last, visit);
    }

    /// The key of a stored count is empty, so it comes before the patched terms with its value.
    void each_count(term_span const& span, count_visitor const& f) override {
        if (in_.info.layout != index_layout::counts) return term_source::each_count(span, f);
        std::string value;
        std::int64_t count = 0;
        auto const pass_on = [&] {
            if (auto const it = expired().find(value); count && it != expired().end()) count -= it->second;
            return count <= 0 || f(value, std::size_t(std::exchange(count, 0)));
        };
        bool goes_on = true;
        auto const visit = [&](bytes_view next, bytes_view, std::int64_t const* number, auto const* patched) {
            if (next != value) {
                goes_on = pass_on();
                value = next;
                count = 0;
            }
            count += patched ? int(patched->ends_ms.has_value()) - int(patched->is_stored) : *number;
            return goes_on;
        };
        auto const [first, last] = differences_in(span);
        merge(span, false, first, last, visit);
        if (goes_on) pass_on();
    }

    std::optional<std::size_t> size_of(term_span const& span) override {
        if (!span.is_all()) return std::nullopt;
        auto size = std::int64_t(in_.info.terms) + in_.patches->growth();
        for (auto const& [value, count] : expired()) size -= count;
        return std::size_t(size);
    }

    object_terms terms_of(bytes_view key) override {
        constexpr std::size_t rows_for_a_search = 10;
        answer_.work += rows_for_a_search;
        index_patches::name const of{object_hash(asked_.type_name, key), key};
        auto const patch = in_.patches->all().find(of);
        auto terms = patch == in_.patches->all().end() ? all_.get(in_, of).terms : patch->second.whole();
        return terms.ends_ms <= asked_.now_ms ? object_terms() : terms;
    }

private:
    using differences = index_patches::differences;

    store_indexes& all_;
    index_objects& objects_;
    sorted_table& terms_;
    index& in_;
    index_read& asked_;
    index_answer answer_;
    bool is_damaged_ = false;
    std::optional<std::map<std::string, std::int64_t>> expired_;

    /// Calls f(key, number) for a part of the index, from the key `least` on, until it returns false.
    template <class F> void each_in(index_part part, bytes_view least, F f) {
        terms_.each({least, index_end(in_.ix, part)}, false, [&](bytes_view key, std::uint64_t number) {
            ++answer_.work;
            return f(index_key(key), number);
        });
    }

    /// Calls f(name, stage) for a page of the doubtful objects, which does not end between equal hashes. f says whether
    /// the object counts. Returns the last hash that the page covers.
    template <class F> std::int64_t each_doubtful(std::int64_t after, std::size_t limit, F f) {
        auto last = std::int64_t(hash_max);
        std::size_t taken = 0;
        each_in(index_part::doubtful, doubtful_key(in_.ix, std::uint64_t(after + 1), {}),
                [&](index_key const& one, std::uint64_t stage) {
                    if (taken >= limit && std::int64_t(one.hash) != after) {
                        last = after;
                        return false;
                    }
                    after = std::int64_t(one.hash);
                    taken += f(index_patches::name(one.hash, one.key), stored_terms::stage(stage)) ? 1 : 0;
                    return true;
                });
        return last;
    }

    /// Calls f(row, terms) for a page of the objects with stored terms. Returns the last hash that the page covers.
    template <class F> std::int64_t each_object(std::int64_t after, std::size_t limit, F f) {
        auto page = objects_.list(in_.info.id.space, in_.info.id.type, after, limit);
        answer_.work += page.rows.size();
        for (auto& row : page.rows)
            if (auto terms = row.terms.take(in_.ix); terms != object_terms()) f(row, std::move(terms));
        return page.last;
    }

    // ---- patches

    bool take_patches() {
        if (asked_.replaces_patches) in_.patches = std::make_unique<index_patches>();
        for (auto& one : asked_.patches) {
            if (!in_.patches) break;
            if (!one.changes) {
                auto stored = all_.get(in_, {one.hash, one.key});
                in_.patches->put(std::move(one), std::move(stored));
            } else if (!in_.patches->change({one.hash, one.key}, one.version, *one.changes)) {
                in_.patches.reset();
            }
        }
        if (!in_.patches) answer_.is = status::needs_patches;
        return bool(in_.patches);
    }

    /// Returns true if all doubtful objects have patches that still hold.
    bool resolve() {
        constexpr std::size_t keys_max = 64;
        auto& patches = *in_.patches;
        if (patches.lacking.empty() && patches.searched_to < std::int64_t(hash_max))
            patches.searched_to = each_doubtful(patches.searched_to, keys_max, [&](auto const& of, auto) {
                return !patches.all().contains(of) && patches.lacking.insert(of).second;
            });
        auto& keys = answer_.keys;
        for (auto it = patches.lacking.begin(); it != patches.lacking.end() && keys.size() < keys_max; ++it) {
            // No patch would ever come under a wrong name.
            is_damaged_ = is_damaged_ || it->first != object_hash(asked_.type_name, it->second);
            keys.push_back(it->second);
        }
        for (auto const& [ends_ms, of] : patches.by_end()) {
            if (ends_ms > asked_.now_ms || keys.size() >= keys_max) break;
            if (!patches.all().at(of).terms.is_certain) keys.push_back(of.second);
        }
        if (keys.empty()) return true;
        answer_.is = patches.doubtful_bytes() > asked_.doubtful_bytes_max ? status::too_many : status::needs_objects;
        if (answer_.is == status::too_many) in_.patches.reset();
        return false;
    }

    /// For each value, the number of its terms that have expired.
    std::map<std::string, std::int64_t> const& expired() {
        if (expired_) return *expired_;
        auto const add = [&sums = expired_.emplace()](object_terms const& terms) {
            for (auto const& value : terms.values) ++sums[value];
        };
        auto const& patches = *in_.patches;
        each_in(index_part::ends, index_prefix(in_.ix, index_part::ends), [&](index_key const& one, std::uint64_t) {
            index_patches::name const of(one.hash, one.key);
            if (one.ends_ms <= asked_.now_ms && !patches.all().contains(of)) add(all_.get(in_, of).terms);
            return one.ends_ms <= asked_.now_ms;
        });
        for (auto const& [ends_ms, of] : patches.by_end()) {
            if (ends_ms > asked_.now_ms) break;
            add(patches.all().at(of).whole());
        }
        return *expired_;
    }

    // ---- terms

    std::pair<differences::const_iterator, differences::const_iterator> differences_in(term_span const& span) const {
        auto const& all = in_.patches->terms();
        return {all.lower_bound(span.least), span.below ? all.lower_bound(*span.below) : all.end()};
    }

    /// Calls f(value, key, number) for the stored terms. Returns false if f has.
    template <class F> bool each_stored(term_span const& span, bool descending, F f) {
        auto const least = term_key(in_.ix, span.least.value, span.least.key);
        auto const below =
            span.below ? term_key(in_.ix, span.below->value, span.below->key) : index_end(in_.ix, index_part::terms);
        return terms_.each({least, below}, descending, [&](bytes_view key, std::uint64_t number) {
            ++answer_.work;
            index_key const term(key);
            return f(term.value, term.key, std::int64_t(number));
        });
    }

    /// Calls f(value, key, stored number, difference) for the terms of the file and of the patches. A term of both
    /// comes once, as a difference.
    template <class It, class F> void merge(term_span const& span, bool descending, It next, It end, F f) {
        auto const pass_next = [&] {
            auto const& [term, patched] = *next++;
            return f(term.value, term.key, nullptr, &patched);
        };
        bool const goes_on = each_stored(span, descending, [&](bytes_view value, bytes_view key, std::int64_t number) {
            while (next != end) {
                auto const order =
                    std::pair<bytes_view, bytes_view>(next->first.value, next->first.key) <=> std::pair(value, key);
                if (order == 0) return pass_next();
                if ((order > 0) != descending) break;
                if (!pass_next()) return false;
            }
            return f(value, key, &number, static_cast<index_patches::difference const*>(nullptr));
        });
        while (goes_on && next != end && pass_next()) {}
    }

    // ---- what can be asked

    void query() {
        if (auto const* const range = std::get_if<index_range>(&asked_.wants))
            answer_.page = select(*range);
        else
            list_terms(std::get<index_read::terms_page>(asked_.wants));
        answer_.page.exact = !all_.file_.has_quarantined(in_.info.id.space, in_.info.id.type);
        each_in(index_part::ends, end_key(in_.ix, asked_.now_ms + 1, 0, {}), [&](index_key const& one, std::uint64_t) {
            answer_.next_end_ms = one.ends_ms;
            return false;
        });
        auto const& ends = in_.patches->by_end();
        if (auto const it = ends.lower_bound({asked_.now_ms + 1, {}}); it != ends.end())
            answer_.next_end_ms = std::min(answer_.next_end_ms, it->first);
    }

    void list_terms(index_read::terms_page const& page) {
        auto const& patches = in_.patches->all();
        answer_.last = each_object(page.after, page.objects_max, [&](index_objects::row& row, object_terms&& terms) {
            if (!patches.contains({row.hash, row.terms.key}))
                answer_.terms.push_back({row.hash, std::move(row.terms.key), 0, std::move(terms)});
        });
        // After many inserts, most objects have only a patch. These end the page too.
        std::size_t count = 0;
        for (auto it = patches.lower_bound({std::uint64_t(page.after + 1), {}});
             it != patches.end() && std::int64_t(it->first.first) <= answer_.last; ++it) {
            answer_.terms.push_back({it->first.first, it->first.second, 0, it->second.whole()});
            if (++count == page.objects_max) answer_.last = std::int64_t(it->first.first);
        }
        std::erase_if(answer_.terms, [this](auto const& one) { return std::int64_t(one.hash) > answer_.last; });
    }

    void list_stale(index_read::stale_page const& page) {
        constexpr std::size_t bytes_max = 1 << 20;
        auto const id = in_.info.id;
        std::vector<index_patches::name> names;
        answer_.last = each_doubtful(page.after, page.objects_max, [&](auto const& of, stored_terms::stage stage) {
            if (stage == stored_terms::stage::stale) names.push_back(of);
            return true;
        });
        // A load that finds damage may drop the index. So nothing of it is used from here on.
        auto& rows = answer_.stale;
        for (auto const& [hash, key] : names) {
            if (rows.bytes > bytes_max && hash != rows.items.back().hash) {
                answer_.last = std::int64_t(rows.items.back().hash);
                return;
            }
            if (all_.file_.broken()) return;
            auto const& row =
                rows.items.emplace_back(list_item{id.type, hash, key, all_.file_.load(id.space, id.type, hash, key)});
            rows.bytes += row.object.state.size() + row.object.deltas.size();
        }
    }

    void audit(index_read::audit const& step) {
        if (step.begins || !in_.audit) in_.audit = std::make_unique<index_audit>(in_.info.layout);
        auto& sums = *in_.audit;
        answer_.is = status::unfinished;
        if (sums.objects_to < std::int64_t(hash_max)) {
            sums.objects_to = each_object(sums.objects_to, step.rows_max, [&](auto const& row, auto const& terms) {
                sums.read_object(row.terms.key, terms);
                if (!all_.file_.sum_of_row(row.id)) is_damaged_ = true;
            });
            return;
        }
        bool const is_at_end = each_stored({sums.next_term}, false, [&](auto value, auto key, std::int64_t number) {
            index_row term{std::string(key), std::string(value)};
            is_damaged_ = index_order{false}(term, sums.next_term);
            sums.next_term = std::move(term);
            if (answer_.work > step.rows_max) return false;
            sums.read_term(value, key, number);
            return true;
        });
        if (!is_at_end) return;
        is_damaged_ = is_damaged_ || !sums.is_sound(in_.info.terms);
        answer_.is = status::done;
        in_.audit.reset();
    }
};

index_answer store_indexes::read(index_read request) {
    auto const it = indexes_.find(request.index);
    if (it == indexes_.end() || !it->second.info.is_built()) return {index_answer::status::missing};
    if (it->second.is_damaged || is_damaged()) return {index_answer::status::damaged};
    auto answer = reader(*this, it->second, request).answer();
    if (answer.is == index_answer::status::damaged && indexes_.contains(request.index))
        indexes_.at(request.index).is_damaged = true;
    return answer;
}

} // namespace dunlin
