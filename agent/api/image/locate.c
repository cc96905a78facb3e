/* SPDX-License-Identifier: Apache-2.0
 * locate.c - what image names stand for on the other nodes of the swarm. */
#include <errno.h>

#include "agent/api/node_priv.h"
#include "agent/image/peer/locate.h"
#include "agent/member/member.h"
#include "common/base/alloc.h"

int node_distribution(const char *name,
                      void (*done)(void *done_arg, const struct image_facts *facts,
                                   const char *why),
                      void *done_arg, void *arg, struct sw_err *err)
{
    const struct agent_api_node *n = arg;

    return image_locate(n->swarm, name, done, done_arg, err);
}

/* ---- for a service's specification ---- */

struct digest {
    void (*done)(void *done_arg, const char *digest);
    void *arg;
};

static void on_digest(void *arg, const struct image_facts *f, const char *why)
{
    struct digest *d = arg;

    (void)why;
    d->done(d->arg, f != NULL ? f->manifest : NULL);
    sw_free(d);
}

int node_image_digest(const char *name, void (*done)(void *done_arg, const char *digest),
                      void *done_arg, void *arg)
{
    const struct agent_api_node *n = arg;
    struct digest *d = sw_calloc(1, sizeof(*d));
    struct sw_err err;
    int r;

    if (d == NULL)
        return -ENOMEM;
    d->done = done;
    d->arg = done_arg;
    r = image_locate_digest(n->swarm, name, on_digest, d, &err);
    if (r < 0)
        sw_free(d);
    return r;
}

void node_image_given(const char *name, bool written, void *arg)
{
    const struct agent_api_node *n = arg;

    image_names_given(n->swarm->names, name);
    if (written)
        member_describe(n->member);
}
