/* SPDX-License-Identifier: Apache-2.0
 * aio_destroy.c - move libraft's io_destroy(2) off the event loop.
 *
 * libraft destroys an AIO context on the loop thread whenever it closes a segment of the log. The
 * kernel then waits for RCU grace periods, about 35 ms, on all managers at the same moment. libraft
 * has no option for this, but it makes the call through syscall(2), so this program defines that
 * function and passes everything else on to libc's.
 *
 * libraft closes a segment only when no write is in flight, and does not use the context again.
 * All this holds for libraft 0.15 and 0.22. */
#include <dlfcn.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "common/base/macro.h"
#include "common/io/work.h"

#if !SW_SANITIZED /* they would report the arguments that a caller has not passed */

typedef long syscall_fn(long number, ...);

/* Constructors of libraries may need it before main(). */
static syscall_fn *libc_syscall(void)
{
    static syscall_fn *_Atomic found;

    if (found == NULL)
        found = (syscall_fn *)dlsym(RTLD_NEXT, "syscall");
    return found;
}

static void destroy(void *context)
{
    (void)libc_syscall()(SYS_io_destroy, context);
}

__attribute__((visibility("default"))) long syscall(long number, ...)
{
    long a[6]; /* like libc, it takes six whatever the call needs */
    va_list ap;

    va_start(ap, number);
    for (size_t i = 0; i < SW_ARRAY_LEN(a); i++)
        a[i] = va_arg(ap, long);
    va_end(ap);
    if (number == SYS_io_destroy && sw_work_detach(destroy, (void *)a[0]) == 0)
        return 0;
    return libc_syscall()(number, a[0], a[1], a[2], a[3], a[4], a[5]);
}

#endif
