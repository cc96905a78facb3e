// uses: manager_api manager_control PkgConfig::JANSSON
/* SPDX-License-Identifier: Apache-2.0
 * The body of a deploy. What the check accepts is committed twice, and must be written without an error. */
#include <stdlib.h>

#include "manager/api/stack/request.h"
#include "manager/stack/steps.h"
#include "proto/pb.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct txn *begin(const struct view *v)
{
    return txn_new(view_next_key(v), 1, proposer_random());
}

static void commit(struct view *v, struct txn *x)
{
    Swarm__V1__Transaction *t;
    struct sw_err err;

    while (txn_take(x, &t) == 0) {
        if (view_check(v, t, &err) < 0)
            abort();
        view_expand(v, t);
        if (view_apply(v, t, view_index(v) + 1) < 0)
            abort();
        pb_free(t);
    }
    txn_free(x);
}

static void create_cluster(struct view *v)
{
    Swarm__V1__Cluster *c = pb_new(&swarm__v1__cluster__descriptor);
    struct txn *x = begin(v);

    c->spec = pb_new(&swarm__v1__cluster_spec__descriptor);
    c->spec->annotations = pb_new(&swarm__v1__annotations__descriptor);
    pb_set_string(&c->spec->annotations->name, "default");
    (void)txn_create(x, VIEW_CLUSTER, c);
    commit(v, x);
}

static bool is_accepted(struct stack_request *r)
{
    struct sw_err err;

    if (stack_read(r, &err) < 0)
        return false;
    stack_check_objects(r);
    for (size_t i = 0; i < json_array_size(json_object_get(r->body, "Services")); i++) {
        SW_CLEANUP(sw_strs_fini) struct sw_strs warnings = { 0 };
        Swarm__V1__StackService *item;

        stack_read_service(r, i, &item, &warnings);
        if (item == NULL)
            continue;
        stack_draft_add_service(&r->draft.services, item);
        stack_check_service(r, item, &warnings);
    }
    stack_check_together(r);
    return json_array_size(r->refusals) + json_array_size(r->missing) == 0;
}

static void apply(struct control *c)
{
    const struct stack_writes writes = control_stack_writes(c);

    while (stack_find(c->view, "s")->attempt->phase == STACK_PHASE(APPLYING)) {
        struct stack_step x = { &writes,        c->view, "s", pb_clone(stack_find(c->view, "s")),
                                begin(c->view), 1,       2 };
        const char *service;
        struct sw_err err;

        if (stack_apply(&x, &service, &err) < 0)
            abort();
        resource_put(x.txn, c->view, RESOURCE_STACK, "s", x.stack);
        pb_free(x.stack);
        commit(c->view, x.txn);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    json_auto_t *body = json_loadb((const char *)data, size, 0, NULL);
    struct control control = { .view = view_new() };
    struct api a = { .control = &control, .view = control.view };

    create_cluster(control.view);
    for (int base = 0; json_is_object(body) && base < 2; base++) {
        /* A dry run asks nothing of the leader's other parts. */
        struct stack_request r = {
            .a = &a, .name = "s", .author = "", .is_dry_run = true, .body = json_deep_copy(body)
        };
        struct sw_err err;
        int rc;

        (void)json_object_set_new(r.body, "Base", json_integer(base));
        (void)json_object_del(r.body, "Files");
        stack_request_init(&r);
        for (rc = is_accepted(&r) ? STACK_COMMIT_ITEMS : -1; rc == STACK_COMMIT_ITEMS;) {
            struct txn *x = begin(a.view);

            rc = stack_commit(&r, x, &err);
            commit(a.view, x);
        }
        if (rc == 0)
            apply(&control);
        stack_request_fini(&r);
    }
    control_fini(&control);
    view_free(control.view);
    return 0;
}
