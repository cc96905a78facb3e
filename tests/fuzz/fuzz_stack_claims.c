// uses: manager_stack_claims
/* SPDX-License-Identifier: Apache-2.0
 * The words of "stack claim" and "stack release", one in each line. What they store is applied to a service. */
#include <stdlib.h>
#include <string.h>

#include "common/rules/label.h"
#include "manager/storage/claims/alias.h"
#include "manager/storage/claims/decide.h"
#include "proto/label_list.h"
#include "proto/pb.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static Swarm__V1__ServiceSpec *new_spec(void)
{
    Swarm__V1__ServiceSpec *spec = pb_new(&swarm__v1__service_spec__descriptor);
    Swarm__V1__Mount *m = pb_new(&swarm__v1__mount__descriptor);

    spec->annotations = pb_new(&swarm__v1__annotations__descriptor);
    spec->task = pb_new(&swarm__v1__task_spec__descriptor);
    spec->task->container = pb_new(&swarm__v1__container_spec__descriptor);
    pb_set_string(&spec->annotations->name, "s_db");
    label_list_add(&spec->annotations->n_labels, &spec->annotations->labels, SW_LABEL_STACK, "s");
    m->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    pb_set_string(&m->source, "s_data");
    pb_set_string(&m->target, "/data");
    pb_add(&spec->task->container->n_mounts, &spec->task->container->mounts, m);
    return spec;
}

static void fill(void *, void *out, size_t n)
{
    memset(out, 1, n);
}

static void commit(struct view *v, struct txn *x)
{
    Swarm__V1__Transaction *t;

    while (txn_take(x, &t) == 0) {
        view_expand(v, t);
        if (view_apply(v, t, view_index(v) + 1) < 0)
            abort();
        pb_free(t);
    }
    txn_free(x);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SW_CLEANUP(sw_free_ptr) char *text = sw_strndup((const char *)data, size);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *spec = new_spec();
    struct view *v = view_new();
    struct claims_decision d = { .view = v, .stack = "s", .all = claims_now(v, "s", 1) };
    struct txn *x = txn_new(view_next_key(v), 1, &(struct txn_random){ .fill = fill });
    struct sw_err ignored;

    claims_add_service(d.all, v, spec);
    for (char *rest = text, *word; (word = strsep(&rest, "\n")) != nullptr;) {
        const char *place = strsep(&rest, "\n");

        (void)(place != nullptr ? claims_pass(&d, word, place, &ignored)
                                : claims_release(&d, word, &ignored));
    }
    claims_write(v, "s", d.all, x);
    commit(v, x);
    pb_free(aliases_apply(v, spec, false));
    claims_decision_fini(&d);
    view_free(v);
    return 0;
}
