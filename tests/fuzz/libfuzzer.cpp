// The entry points for libFuzzer. Every input that reaches new code is kept, even if the target refuses it.
// With DUNLIN_FUZZ_SAMPLES=FOLDER, the program first writes the target's well-formed inputs into that folder.
#include "driver.hpp"

extern "C" int LLVMFuzzerInitialize(int*, char***) {
    if (auto folder = std::getenv("DUNLIN_FUZZ_SAMPLES")) fuzz::write_samples(folder);
    return 0;
}
extern "C" int LLVMFuzzerTestOneInput(std::uint8_t const* data, std::size_t size) {
    fuzz_one(data, size);
    return 0;
}
