// For LD_PRELOAD: counts the syncs of a process.
#include <sys/syscall.h>
#include <unistd.h>

static _Atomic int count;

int counted_syncs(void) { return count; }
int fsync(int file) { return ++count, syscall(SYS_fsync, file); }
int fdatasync(int file) { return ++count, syscall(SYS_fdatasync, file); }
