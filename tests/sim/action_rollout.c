/* SPDX-License-Identifier: Apache-2.0
 * action_rollout.c - an operator who stops, starts and promotes services, and updates them with a
 * pause for promotion, a deadline or restart backoff. */
#include <assert.h>
#include <stdio.h>

#include "manager/view/rollout.h"
#include "tests/sim/world.h"

/* Sets the label to a number from 1 to @most followed by @unit, or removes it. Return: it is set. */
static bool choose_label(struct world *w, Swarm__V1__Service *s, const char *key, uint64_t most,
                         const char *unit)
{
    bool set = world_chance(w, 60);
    char value[32];

    (void)snprintf(value, sizeof(value), "%u%s", 1 + (unsigned)model_below(&w->m, most), unit);
    build_label(s, key, set ? value : NULL);
    return set;
}

static void update_with_settings(struct world *w, uint64_t key)
{
    Swarm__V1__Service *s = model_edit(&w->m, key);
    char image[32];

    (void)choose_label(w, s, "swarm.update.pause-after", 3, "");
    (void)choose_label(w, s, "swarm.update.deadline", 20, "s");
    build_label(s, "swarm.restart.reset-after",
                choose_label(w, s, "swarm.restart.max-delay", 30, "s") ? "4s" : NULL);
    (void)snprintf(image, sizeof(image), "%s:%u",
                   w->steady || world_chance(w, 50) ? "stable" : "flaky", ++w->names);
    build_image(s, image);
    model_update(&w->m, s);
}

void action_rollout(struct world *w, const struct view_service *vs)
{
    Swarm__V1__Service *edit;
    struct txn *x;

    if (vs == NULL || vs->s->job_status != NULL)
        return;
    if (vs->s->stopped_ns == 0 && !rollout_awaits_promotion(vs->s) && world_chance(w, 70)) {
        update_with_settings(w, vs->o->key);
        return;
    }
    x = model_begin(&w->m);
    edit = txn_edit_service(x, vs);
    if (edit->stopped_ns != 0)
        rollout_start(edit);
    else if (rollout_awaits_promotion(edit))
        rollout_promote(edit);
    else
        rollout_stop(edit, w->m.now_ns);
    if (world_chance(w, 30) && edit->stopped_ns != 0)
        rollout_start(edit); /* before the orchestrator has seen the stop */
    model_commit(&w->m, x);
}
