// Outlines: describes the queries and the changed objects of a transaction for the decider (lib/decide/outline.hpp).
//
// An object has a term for its key, and for each field with a single value that is indexed, unique or a reference. The
// id of a field is a hash of all that decides its terms, so two programs agree on an id only if they agree on the
// terms.
#pragma once
#include "../decide/outline.hpp"
#include "../service/index_query.hpp"
#include "../service/read_requests.hpp"

namespace dunlin::transacting {

using deciding::outline;

class class_terms {
public:
    struct termed_field {
        indexed_field field;
        std::uint32_t id;
        bool is_sent;  // rows have it
        bool is_heard; // a private copy reports each change of it
    };

    explicit class_terms(struct_ops const& type);
    struct_ops const& type() const { return type_; }
    std::span<termed_field const> fields() const { return fields_; }
    bool has_only_keys() const { return fields_.back().field.is_key(); }
    /// Nothing if the field has not exactly one value.
    std::optional<std::string> term_of(termed_field const& one, object const& o) const;
    /// Appends those of its old and its new state. A missing object has no row.
    void add_rows(object const& before, object const& now, encoder& to) const;

    ///@{
    /// What an object must meet to be selected.
    outline of(sharding::index_query const& r) const;
    outline of(service::keys_request const& r) const;
    outline one_of(indexed_field const& field, std::span<std::string const> values) const;
    ///@}
    /// What an object must meet to have a row from `first` to `last`, in the order of the query. Each may be null.
    outline between_rows(sharding::index_query const& r, index_row const* first, index_row const* last) const;
    outline up_to_key(std::string const& key) const { return between(key_for_query(), {{}, {}, key + '\0'}); }

private:
    struct_ops const& type_;
    std::vector<termed_field> fields_;

    termed_field const* find(indexed_field const& field) const;
    outline between(indexed_field const& field, value_test const& test) const;
    outline of(query_expression const& e) const;
    outline of_group(index_shape const& shape, index_range const& range, bytes_view group) const;
};

} // namespace dunlin::transacting
