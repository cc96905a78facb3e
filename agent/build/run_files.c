/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/build/run_files.h"

#include <errno.h>
#include <stdint.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/crypto/secret.h"

int run_files_add(struct run_files *f, const struct container_file *file, struct sw_err *err)
{
    void *data = sw_secret_alloc(file->len + 1);

    if (data == NULL)
        return sw_err_set(err, -ENOMEM, "run a command");
    memcpy(data, file->data, file->len);
    f->v = sw_realloc(f->v, (f->n + 1) * sizeof(*f->v));
    f->v[f->n] = *file;
    f->v[f->n].target = sw_strdup(file->target);
    f->v[f->n++].data = data;
    return 0;
}

void run_files_fini(struct run_files *f)
{
    for (size_t i = 0; i < f->n; i++) {
        sw_free((char *)(uintptr_t)f->v[i].target);
        sw_secret_free((void *)(uintptr_t)f->v[i].data);
    }
    sw_free(f->v);
    *f = (struct run_files){ 0 };
}
