// Catch-up: reads the data that a peer needs if it lacks entries of a space. This is either the next part of the log,
// or the whole state.
//
// read_log() collects entries from the file and from memory. Its answer also says whether the state would be much
// smaller than the missing entries. read_state() reads the next piece of the state (state_sender.hpp).
//
// Threads  Used only on the executor of the space.
#pragma once
#include "../call/answers.hpp"
#include "../entries/log_reader.hpp"
#include "../state/state_sender.hpp"
#include "../state/state_size.hpp"
#include "../store/store.hpp"

namespace dunlin {

/// What the catch-up needs from its space.
class catch_up_host {
public:
    /// True if the rows of objects match the heads and can be read.
    virtual bool can_read_objects() const = 0;
    /// True if the row of some object is damaged. The state would then be incomplete.
    virtual bool has_unknown_objects() const = 0;
    /// Reads the states of the next objects, those with hashes above `after`.
    virtual void read_objects(std::int64_t after, std::function<void(state_page&&)> then) = 0;
    /// The state of the schema object.
    virtual std::string schema_state() = 0;

    // ---- answers. Each request gets exactly one, perhaps before the call that made the request returns.
    virtual void log_is_read(std::uint64_t request, log_range&& range) = 0;
    virtual void state_is_read(std::uint64_t request, state_piece&& piece) = 0;

protected:
    ~catch_up_host() = default;
};

class catch_up final : private state_source {
public:
    /// `file`: null if there is none. `known`: the heads of the space.
    catch_up(catch_up_host& host, store* file, answers const& answer, heads const& known, entry_log& log,
             clock const& time);
    /// Sets the number that the space has in the file.
    void set_space(std::uint32_t n) { reader_.set_space(n); }

    /// Reads the next entries that a peer lacks. `have` is the peer's version vector.
    void read_log(std::uint64_t request, id_vector const& have, std::size_t budget_bytes);
    void read_state(std::uint64_t request, std::uint64_t token, std::string const& cursor) {
        sender_.read(request, token, cursor, time_.steady_now());
    }
    /// Frees the transfer with this token, which has ended.
    void drop_state(std::uint64_t token) { sender_.drop(token); }

private:
    catch_up_host& host_;
    heads const& known_;
    entry_log const& log_;
    clock const& time_;
    log_reader reader_;
    state_sender sender_;
    state_size size_;

    void weigh_state(load_of_a_peer const& log, std::function<void(bool is_less)> answer);

    bool can_continue(version_vector const& have) const override {
        return have.covers(log_.last_dropped()) && host_.can_read_objects();
    }
    void read_objects(std::int64_t after, std::function<void(state_page&&)> then) override {
        host_.read_objects(after, std::move(then));
    }
    std::string schema_state() override { return host_.schema_state(); }
    void collect_log(id_vector const& have, std::size_t budget_bytes,
                     std::function<void(log_range&&)> answer) override {
        reader_.collect(have, budget_bytes, std::move(answer));
    }
};

} // namespace dunlin
