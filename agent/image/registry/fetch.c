/* SPDX-License-Identifier: Apache-2.0
 * fetch.c - pull an image for a task or a build, without a client to report progress to. */

#include "agent/image/registry/registry.h"
#include "common/base/alloc.h"

static void on_lines(const char *text, size_t len, void *arg)
{
    const struct registry_fetch *f = arg;

    (void)text, (void)len;
    if (f->moves != NULL)
        f->moves(f->arg);
}

static void on_done(const struct sw_err *err, void *arg)
{
    struct registry_fetch *f = arg;
    const struct sw_err good = { 0 };

    f->done(f->arg, err != NULL ? err : &good);
    sw_free(f);
}

int registry_fetch(const struct registry_settings *s, struct image_store *images,
                   const struct registry_fetch *what, struct sw_err *err)
{
    static const struct image_lines_cb cb = { on_lines, on_done };
    struct registry_fetch *f = sw_malloc(sizeof(*f));
    struct image_ref ref;
    struct image_pull pull = { .ref = &ref,
                               .platform = what->platform,
                               .unnamed_id = what->unnamed_id,
                               .automatic = what->automatic };
    struct image_op *op;
    int r = image_ref_parse(&ref, what->reference, err);

    if (r == 0) {
        *f = *what;
        image_ref_default_tag(&ref);
        r = registry_remote(&pull.from, s, &ref, what->auth, err);
    }
    if (r == 0)
        r = image_pull(images, &op, &pull, &cb, f, err);
    if (r < 0)
        sw_free(f);
    return r;
}
