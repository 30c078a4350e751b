// What the parts of service.cpp share: a type, and checks of JSON. Never edited: see README.md.
#pragma once
#include "papers.hpp"
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/read_until.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/write.hpp>
#include <boost/json.hpp>
#include <dunlin/lib/any_objects.hpp>
#include <dunlin/lib/sim/cluster.hpp>
#include <iostream>
#include <sstream>

#include "../2026-12/check.hpp"

using namespace std::chrono_literals;
using dunlin::awaitable;

struct player {
    dunlin::latest<std::string> name;
    dunlin::indexed<dunlin::counter> score;
    dunlin::bounded_counter coins;
    dunlin::set<std::string> tags;
    dunlin::map<std::string, dunlin::counter> bag;
};
DUNLIN_OBJECT(player, name, score, coins, tags, bag)

/// True if `found` has all that `promised` has. A later release may add members to JSON objects.
inline bool covers(boost::json::value const& found, boost::json::value const& promised) {
    if (promised.is_object() && found.is_object()) {
        for (auto& member : promised.get_object()) {
            auto there = found.get_object().if_contains(member.key());
            if (!there || !covers(*there, member.value())) return false;
        }
        return true;
    }
    if (promised.is_array() && found.is_array())
        return std::equal(found.get_array().begin(), found.get_array().end(), promised.get_array().begin(),
                          promised.get_array().end(), covers);
    return found == promised;
}
inline bool shows(std::string const& found, std::string const& promised) {
    bool yes = covers(boost::json::parse(found), boost::json::parse(promised));
    if (!yes) std::cerr << "found " << found << "\n";
    return yes;
}
inline bool has(std::string const& text, std::string const& part) { return text.find(part) != text.npos; }
