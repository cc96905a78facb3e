/* SPDX-License-Identifier: Apache-2.0
 * arc4random.c - Debian's libcrypt.a refers to arc4random_buf(3), which glibc has only since 2.36.
 * It uses it for new salts, which this program never makes. */
#include <stdlib.h>
#include <sys/random.h>

#if !__GLIBC_PREREQ(2, 36)
void arc4random_buf(void *buf, size_t size);
#endif

void arc4random_buf(void *buf, size_t size)
{
    if (getrandom(buf, size, 0) != (ssize_t)size)
        abort();
}
