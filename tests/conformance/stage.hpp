// Stage: the named replicas on which a scenario runs, and the entries that they have sealed.
#pragma once
#include "replica.hpp"

namespace conformance {

class stage {
    std::map<std::string, std::unique_ptr<replica>, std::less<>> all_;
    std::vector<dunlin::series> log_;

public:
    bool synced = false; // nothing was done since the last sync
    std::string actor;   // the replica that acted last

    replica& at(std::string_view name) {
        auto it = all_.find(name);
        if (it == all_.end())
            it = all_.emplace(std::string(name), std::make_unique<replica>(unsigned(all_.size()) + 1)).first;
        return *it->second;
    }
    template <class F> void in(std::string_view name, F change) {
        auto& r = at(name);
        if (auto e = r.turn([&] { change(r.get()); })) log_.push_back(*e);
        synced = false, actor = name;
    }
    void merge(std::string_view target, std::string_view source) {
        at(target).join(at(source));
        synced = false, actor = target;
    }
    dunlin::series const& said(std::size_t n) const { return log_.at(n); }

    /// Delivers every entry to every replica, and then checks that all replicas are equal, byte for byte.
    void sync() {
        // Creates the replicas A, B and C if they do not exist yet. So even replicas that never act are compared.
        at("A"), at("B"), at("C");
        for (std::size_t round = 0; round < log_.size() + 1; ++round)
            for (auto& [name, r] : all_)
                for (auto& e : log_) (void)r->absorb(e);
        auto first = all_.begin()->second->save();
        for (auto& [name, r] : all_)
            if (!(r->save() == first)) throw differs("not the same on every replica");
        synced = true;
    }
    /// Reads a value with f(replica). Directly after sync(), all replicas must give the same value. At other times,
    /// only the replica that acted last is read.
    template <class F> json::value value(F f) {
        if (!synced) return f(at(actor));
        auto first = f(*all_.begin()->second);
        for (auto& [name, r] : all_) same(f(*r), first, name);
        return first;
    }
};

/// Executes the steps and returns the final value. Returns nothing if the notation does not cover the type or a step.
std::optional<json::value> act_out(std::string_view type, json::array const& steps);

} // namespace conformance
