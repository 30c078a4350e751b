// Attacker: a separate process that opens many hostile connections to loopback addresses, as fast as one core can. It
// connects from many hosts (127.0.0.2 and up), so that a limit per host does not stop it.
//
//   slow        keeps 10,000 sockets open and sends one byte a second on each; reopens closed sockets soon
//   handshakes  connects again and again, and sends the recorded first frame of a member
//   garbage     connects again and again, and sends 1 KiB of noise
//
// The process must be forked before the program has threads. It ends with its parent, or with this object.
#pragma once
#include <cstdint>
#include <string>
#include <vector>

namespace bench {

enum class attack : std::uint8_t { none, slow, handshakes, garbage, end };

class attacker {
    int orders_ = -1, answers_ = -1;
    int child_ = -1;

public:
    struct told {
        std::uint64_t connections = 0; // made since the attack began
        std::uint64_t open = 0;        // connections that are open now
    };
    attacker();
    ~attacker();
    attacker(attacker const&) = delete;
    /// Sets the target ports on 127.0.0.1, and the first frame of a member's handshake.
    void aim(std::vector<std::uint16_t> const& ports, std::string const& first_frame);
    /// Switches to this attack. Returns the counts of the previous attack.
    told order(attack what);
};

} // namespace bench
