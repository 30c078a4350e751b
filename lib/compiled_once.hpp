// Compiled once: the instances of templates that most programs need. The library has them, so that a program is quicker
// to compile. compiled_once.cpp defines DUNLIN_INSTANCE to make them.
#pragma once
#include "../crdt/latest.hpp"
#include "../crdt/presence.hpp"
#include "query.hpp"
#include <boost/asio/execution/bad_executor.hpp>
#include <boost/throw_exception.hpp>

#ifndef DUNLIN_INSTANCE
#define DUNLIN_INSTANCE extern template
#endif

#define DUNLIN_INSTANCES_FOR(T)                                                                                        \
    DUNLIN_INSTANCE dunlin::type_ops const& dunlin::latest<T>::of();                                                   \
    DUNLIN_INSTANCE void dunlin::register_body::check_rules(T const&) const;                                           \
    DUNLIN_INSTANCE void dunlin::register_body::save_for_undo(dunlin::undo_log&, T&); /* NOLINT(*-parentheses) */      \
    DUNLIN_INSTANCE dunlin::ranking<T>::ranking(dunlin::index_page const&);

DUNLIN_INSTANCES_FOR(std::string)
DUNLIN_INSTANCES_FOR(std::int64_t)
DUNLIN_INSTANCES_FOR(int)
DUNLIN_INSTANCES_FOR(double)
DUNLIN_INSTANCES_FOR(bool)
DUNLIN_INSTANCE dunlin::ranking<std::monostate>::ranking(dunlin::index_page const&);
DUNLIN_INSTANCE dunlin::type_ops const& dunlin::present<std::string>::of();

// Each coroutine of Asio may throw these.
DUNLIN_INSTANCE void boost::throw_exception(boost::system::system_error const&, boost::source_location const&);
DUNLIN_INSTANCE void boost::throw_exception(boost::asio::execution::bad_executor const&);

#undef DUNLIN_INSTANCES_FOR
#undef DUNLIN_INSTANCE
