/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/worker/locked_buf.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>

#include "common/crypto/secret.h"

int locked_buf_new(struct locked_buf *h, const void *bytes, size_t len, struct sw_err *err)
{
    void *p;

    *h = (struct locked_buf){ NULL, len };
    if (len == 0)
        return 0;
    /* It gets its own pages, because locks do not nest: unlocking a neighbour on the same page
     * would unlock it too. */
    p = mmap(NULL, len, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (p == MAP_FAILED) {
        h->len = 0;
        return sw_err_set(err, -ENOMEM, "out of memory");
    }
    (void)mlock(p, len); /* best effort */
    (void)madvise(p, len, MADV_DONTDUMP);
    if (bytes != NULL)
        memcpy(p, bytes, len);
    h->p = p;
    return 0;
}

void locked_buf_free(struct locked_buf *h)
{
    if (h->p != NULL) {
        sw_wipe(h->p, h->len);
        (void)munmap(h->p, h->len);
    }
    *h = (struct locked_buf){ NULL, 0 };
}
