// Prints a line for each sync, and for each file that is opened to sync its writes. Nothing is synced.
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdarg.h>
#include <sys/syscall.h>
#include <unistd.h>

static int report(void) { return write(2, "a sync\n", 7) < 0; }

int fsync(int file) { return report(); }

int fdatasync(int file) { return report(); }

int open64(const char *path, int flags, ...) {
    va_list more;
    va_start(more, flags);
    int mode = va_arg(more, int);
    va_end(more);
    if (flags & O_DSYNC) report();
    return syscall(SYS_openat, AT_FDCWD, path, flags & ~O_DSYNC, mode);
}
