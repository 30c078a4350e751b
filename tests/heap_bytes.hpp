// Returns how many bytes of heap this program uses. Without glibc it returns 0, so checks of upper limits always pass.
#pragma once
#include <cstdint>
#ifdef __GLIBC__
#include <malloc.h>
#endif

inline std::int64_t heap_bytes() {
#ifdef __GLIBC__
    auto m = ::mallinfo2();
    return std::int64_t(m.uordblks + m.hblkhd);
#else
    return 0;
#endif
}
