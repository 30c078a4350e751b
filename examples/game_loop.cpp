// A game loop with a fixed frame rate, and a thread that draws: game_loop FILE. Each run plays half a second, and goes
// on where the last one has ended. Set DUNLIN_LISTEN and DUNLIN_JOIN to share the world with other players.
#include <dunlin/dunlin.hpp>
#include <future>
#include <iostream>
#include <thread>

using namespace std::chrono_literals;

struct world {
    dunlin::counter frames;
    dunlin::map<std::string, dunlin::counter> coins;
};
DUNLIN_OBJECT(world, frames, coins)

static void draw(dunlin::snapshot<world> const& seen) {
    for (auto const& [player, coins] : seen->coins)
        std::cout << "frame " << seen->frames << ": " << player << " has " << coins << " coins\n";
}

int main(int count, char** arguments) try {
    // A static node also saves if the game ends with exit().
    static dunlin::threaded_node const db{dunlin::options::from_env().data(count > 1 ? arguments[1] : "game.db")};
    std::future<void> drawing;
    auto next = std::chrono::steady_clock::now();
    for (int frame = 0; frame < 30; ++frame) {
        db.change<world>("island", [&](world& w) {
            w.frames += 1;
            if (frame % 10 == 0) w.coins["ada"] += 5;
        });
        // The snapshot stays as it is, while the next frame changes the world.
        if (drawing.valid()) drawing.get();
        drawing = std::async(std::launch::async, draw, db.find<world>("island"));
        std::this_thread::sleep_until(next += 16ms);
    }
} catch (std::exception const& e) {
    std::cerr << e.what() << "\n";
    return 1;
}
