// For LD_PRELOAD: moves the wall clock of a process by SHIFT_SECONDS, back to the day on which a sample was written.
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec* now) {
    int const status = (int)syscall(SYS_clock_gettime, clock, now);
    if (status == 0 && clock == CLOCK_REALTIME) now->tv_sec += atol(getenv("SHIFT_SECONDS"));
    return status;
}
