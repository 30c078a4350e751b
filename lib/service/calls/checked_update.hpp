// Checked update: refuses an update by query that tests a field of one object, and also changes that field.
//
// A program writes that to let one caller win, as in where(pk=key, state="new").update(state="taken"). Only a
// transaction can do so. In an ordinary type, two nodes would both pass the test.
#pragma once
#include "../write_request.hpp"

namespace dunlin::service {

/// `model` is the request for each object of the query. If it has values, this throws bad_call at once. A function is
/// replaced by one that throws after such a change, which undoes it.
void refuse_checked_update(query_builder const& of, write_request& model);

} // namespace dunlin::service
