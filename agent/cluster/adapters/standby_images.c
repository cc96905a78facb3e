/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/adapters/standby_images.h"

#include "agent/cluster/adapters/image_source.h"
#include "agent/image/image.h"
#include "common/io/timer.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define RECHECK_MS 300000 /* a pull may have failed, or a prune may have removed an image */

struct pull {
    struct standby_images *owner; /* NULL once that is freed */
};

struct standby_images {
    const struct puller *puller;
    Swarm__V1__StandbyImages *wanted;
    size_t next;
    struct pull *pull;
    struct sw_timer timer;
};

static void on_pulled(void *arg, const struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct pull *pull = arg;

    if (pull->owner == NULL)
        return;
    if (err->code != 0)
        log_warn("cannot get an image for the failover of a replicated volume: %s", err->msg);
    pull->owner->pull = NULL;
    sw_timer_start(&pull->owner->timer, 0);
}

static void get_next(void *arg)
{
    struct standby_images *s = arg;

    if (s->pull != NULL || s->wanted == NULL)
        return;
    while (s->next < s->wanted->n_images) {
        const Swarm__V1__StandbyImage *wanted = s->wanted->images[s->next++];
        const struct image *image;
        struct sw_err err;

        if (image_find(s->puller->images, wanted->reference, &image, &err) != SW_E_NOT_FOUND)
            continue;
        s->pull = sw_malloc(sizeof(*s->pull));
        s->pull->owner = s;
        pull_for_task(s->puller, wanted->reference, wanted->task, on_pulled, s->pull);
        return;
    }
    s->next = 0;
    sw_timer_start(&s->timer, RECHECK_MS);
}

void standby_images_assign(struct standby_images *s, const Swarm__V1__ReplicaOrders *orders)
{
    const Swarm__V1__StandbyImages *wanted = orders != NULL ? orders->images : NULL;

    if (pb_equal(wanted, s->wanted))
        return;
    pb_free(s->wanted);
    s->wanted = wanted != NULL ? pb_clone(wanted) : NULL;
    s->next = 0;
    sw_timer_start(&s->timer, 0);
}

struct standby_images *standby_images_new(struct uv_loop_s *loop, const struct puller *puller)
{
    struct standby_images *s = sw_calloc(1, sizeof(*s));

    s->puller = puller;
    sw_timer_init(&s->timer, loop, get_next, s);
    return s;
}

void standby_images_free(struct standby_images *s)
{
    if (s == NULL)
        return;
    if (s->pull != NULL)
        s->pull->owner = NULL;
    sw_timer_fini(&s->timer);
    pb_free(s->wanted);
    sw_free(s);
}
