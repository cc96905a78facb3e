/* SPDX-License-Identifier: Apache-2.0
 * Resolving image names, from the managers' reports to the reply that a node gets. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "manager/dispatcher/image/holders.h"
#include "manager/dispatcher/session.h"
#include "manager/migrate/migrate.h"
#include "proto/pb.h"
#include "tests/unit/manager/dispatcher/proposals.h"

#define WEB "docker.io/library/web:1"

enum { A, B, WORKER, NODES };

struct fixture {
    uv_loop_t loop;
    struct model m;
    struct dispatcher *d;
    uint64_t node[NODES];
    char answer[256];
};

/* Runs zero-delay timers and completes the writes that they start. */
static void settle(struct fixture *f)
{
    for (unsigned i = 0; i < 5; i++) {
        struct sw_err err = { 0 };

        (void)uv_run(&f->loop, UV_RUN_NOWAIT);
        err.code = proposals.result;
        if (proposals.done != NULL)
            sw_steal(proposals.done)(proposals.arg, 1, &err);
    }
}

static void set_node(struct fixture *f, unsigned i, Swarm__V1__NodeRole role)
{
    struct txn *x = model_begin(&f->m);
    Swarm__V1__Node *n = txn_edit_node(x, view_node(f->m.view, f->node[i]));

    n->role = role;
    assert_int_equal(pb_set_string(&n->description->peer_addr, n->description->hostname), 0);
    model_commit(&f->m, x);
}

static void demote(struct fixture *f, unsigned i)
{
    set_node(f, i, SWARM__V1__NODE_ROLE__WORKER);
    settle(f);
}

/* Sets the image list of the node's stored description; @images is space-separated. */
static void lists(struct fixture *f, unsigned i, const char *images)
{
    struct txn *x = model_begin(&f->m);
    Swarm__V1__NodeDescription *d = txn_edit_node(x, view_node(f->m.view, f->node[i]))->description;

    while (d->n_images > 0)
        sw_free(d->images[--d->n_images]);
    for (const char *at = images; *at != '\0'; at += strspn(at, " ")) {
        size_t n = strcspn(at, " ");

        assert_int_equal(pb_add(&d->n_images, &d->images, sw_strndup(at, n)), 0);
        at += n;
    }
    model_commit(&f->m, x);
}

static int setup(void **state)
{
    static struct fixture f;
    struct dispatcher_options o = { .loop = &f.loop };

    memset(&f, 0, sizeof(f));
    memset(&proposals, 0, sizeof(proposals));
    assert_int_equal(uv_loop_init(&f.loop), 0);
    model_init(&f.m, 3);
    proposals.m = &f.m;
    for (unsigned i = 0; i < NODES; i++) {
        f.node[i] = model_node(&f.m, (const char *[]){ "a", "b", "w" }[i], 1000000000, 1 << 30);
        set_node(&f, i, i == WORKER ? SWARM__V1__NODE_ROLE__WORKER : SWARM__V1__NODE_ROLE__MANAGER);
    }
    o.view = f.m.view;
    f.d = dispatcher_new(&o);
    names_lead(f.d->names, true);
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    settle(f);
    dispatcher_free(f->d);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&f->loop), 0);
    model_fini(&f->m);
    return 0;
}

struct report {
    const char *digest; /* of WEB; NULL if the manager does not have that name */
    uint64_t at;
    bool exact;
    bool opening;
    const char *engine;
};

static void add_name(Swarm__V1__ImageNames *list, const char *name, const struct report *w)
{
    Swarm__V1__GivenName *g = pb_new(&swarm__v1__given_name__descriptor);

    g->name = sw_strdup(name);
    g->digest = sw_strdup(w->digest);
    g->given_ns = w->at;
    g->exact = w->exact;
    assert_int_equal(pb_add(&list->n_names, &list->names, g), 0);
}

static void send_report(struct fixture *f, unsigned i, struct report w)
{
    Swarm__V1__ImageNames *list = pb_new(&swarm__v1__image_names__descriptor);

    list->engine = sw_strdup(w.engine != NULL ? w.engine : "first");
    if (w.digest != NULL)
        add_name(list, WEB, &w);
    names_on_report(f->d->names, f->node[i], list, w.opening);
}

#define REPORTS(f, i, ...) (send_report(f, i, (struct report){ __VA_ARGS__ }), settle(f))

/* Return: "digest: peers". */
static const char *ask(struct fixture *f, const char *name)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__LocateImageReply *reply = pb_new(&swarm__v1__locate_image_reply__descriptor);
    Swarm__V1__LocateImageRequest req = SWARM__V1__LOCATE_IMAGE_REQUEST__INIT;
    struct sw_err err;

    req.reference = (char *)(uintptr_t)name;
    if (holders_of(f->d, &req, 0, reply, &err) < 0)
        return "refused";
    (void)snprintf(f->answer, sizeof(f->answer), "%s:", reply->digest);
    for (size_t i = 0; i < reply->n_peer_addrs; i++)
        strcat(strcat(f->answer, " "), reply->peer_addrs[i]);
    return f->answer;
}

/* Resolves WEB as a new leader would, from the store alone. */
static const char *stored(struct fixture *f)
{
    names_lead(f->d->names, false);
    names_lead(f->d->names, true);
    return ask(f, WEB);
}

static size_t rows(struct fixture *f)
{
    return view_count(f->m.view, VIEW_IMAGE_NAME);
}

static void name_resolves_before_it_is_written_and_is_written_once(void **state)
{
    struct fixture *f = *state;
    uint64_t index;

    send_report(f, A, (struct report){ .digest = "v1", .at = 10 });
    assert_string_equal(ask(f, WEB), "v1:");
    REPORTS(f, A, .digest = "v1", .at = 11); /* its image has got another name too */
    assert_string_equal(stored(f), "v1:");
    index = f->m.index;
    REPORTS(f, A, .digest = "v1", .at = 12, .opening = true);
    assert_int_equal(f->m.index, index);
    assert_int_equal(rows(f), 1);
    assert_string_equal(ask(f, "docker.io/library/WEB:1"), ":");
}

static void names_from_workers_are_ignored(void **state)
{
    struct fixture *f = *state;

    lists(f, WORKER, "v1 " WEB);
    REPORTS(f, WORKER, .digest = "v1", .at = 10, .exact = true);
    assert_string_equal(ask(f, WEB), "refused");
    assert_int_equal(rows(f), 0);
}

static void name_outlives_its_manager_while_a_node_has_the_image(void **state)
{
    struct fixture *f = *state;

    REPORTS(f, A, .digest = "v1", .at = 10);
    lists(f, WORKER, "v1");
    model_node_remove(&f->m, f->node[A]);
    assert_string_equal(stored(f), "v1: w");
    lists(f, WORKER, "");
    assert_string_equal(stored(f), ":");
}

static void later_report_wins_despite_clock_skew(void **state)
{
    struct fixture *f = *state;

    REPORTS(f, A, .digest = "v1", .at = 1000, .opening = true);
    REPORTS(f, B, .digest = NULL, .opening = true);
    REPORTS(f, B, .digest = "v2", .at = 5);
    REPORTS(f, A, .digest = "v1", .at = 2000); /* the time is that of another name of the image */
    assert_string_equal(ask(f, WEB), "v2:");
    REPORTS(f, A, .digest = "v1", .at = 3, .exact = true);
    assert_string_equal(stored(f), "v1:");
}

static void later_report_wins_before_either_is_written(void **state)
{
    struct fixture *f = *state;

    REPORTS(f, A, .digest = NULL, .opening = true);
    REPORTS(f, B, .digest = NULL, .opening = true);
    send_report(f, B, (struct report){ .digest = "v1", .at = 10 });
    send_report(f, A, (struct report){ .digest = "v2", .at = 20 });
    assert_string_equal(ask(f, WEB), "v2:");
    settle(f);
    assert_string_equal(stored(f), "v2:");
}

static void timestamps_decide_for_names_assigned_without_a_leader(void **state)
{
    struct fixture *f = *state;

    REPORTS(f, A, .digest = "v1", .at = 20, .opening = true);
    REPORTS(f, B, .digest = "v2", .at = 10, .opening = true);
    assert_string_equal(stored(f), "v1:");
    REPORTS(f, B, .digest = "v3", .at = 30, .opening = true);
    assert_string_equal(stored(f), "v3:");
}

static void name_copied_from_the_cluster_does_not_win(void **state)
{
    struct fixture *f = *state;

    REPORTS(f, B, .digest = NULL, .opening = true);
    REPORTS(f, A, .digest = "v2", .at = 20);
    REPORTS(f, B, .digest = "v1", .at = 0);
    assert_string_equal(stored(f), "v2:");
}

static void name_is_deleted_when_the_last_manager_removes_it(void **state)
{
    struct fixture *f = *state;

    lists(f, WORKER, "v1 v2");
    REPORTS(f, A, .digest = "v1", .at = 10);
    REPORTS(f, B, .digest = "v2", .at = 20);
    REPORTS(f, B, .digest = NULL);
    assert_string_equal(ask(f, WEB), "v1: w");
    demote(f, A);
    REPORTS(f, A, .digest = NULL);
    assert_string_equal(stored(f), "v1: w");
    REPORTS(f, B, .digest = "v1", .at = 0);
    REPORTS(f, B, .digest = NULL);
    assert_int_equal(rows(f), 0);
}

static void restoring_a_manager_deletes_no_name(void **state)
{
    struct fixture *f = *state;

    lists(f, WORKER, "v1");
    REPORTS(f, A, .digest = "v1", .at = 10);
    REPORTS(f, A, .digest = NULL, .opening = true, .engine = "second");
    assert_string_equal(stored(f), "v1: w");
}

static void failed_write_is_retried(void **state)
{
    struct fixture *f = *state;

    proposals.fail_later = SW_E_EXHAUSTED;
    REPORTS(f, A, .digest = "v1", .at = 10);
    assert_int_equal(rows(f), 0);
    proposals.fail_later = 0;
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    settle(f);
    assert_string_equal(stored(f), "v1:");
}

static void full_table_evicts_unused_names(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__ImageNames *list = pb_new(&swarm__v1__image_names__descriptor);

    for (unsigned i = 0; i < NAMES_MAX; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("docker.io/library/old:%u", i);

        add_name(list, name, &(struct report){ .digest = i == 0 ? "held" : "gone", .at = 1 });
    }
    lists(f, WORKER, "held");
    names_on_report(f->d->names, f->node[A], list, true);
    settle(f);
    REPORTS(f, B, .digest = "v1", .at = 10);
    assert_int_equal(rows(f), NAMES_MAX);
    assert_string_equal(ask(f, WEB), "v1:");
    demote(f, A);
    REPORTS(f, B, .digest = "v1", .at = 10);
    assert_int_equal(rows(f), 2);
    assert_string_equal(stored(f), "v1:");
}

static void names_in_an_old_description_outlast_the_manager(void **state)
{
    struct fixture *f = *state;
    struct txn *x;

    lists(f, A, "v0 v1 " WEB " v2");
    lists(f, WORKER, "v0 v1 v2");
    x = model_begin(&f->m);
    assert_true(migrate_step(f->m.view, 0, x));
    model_commit(&f->m, x);
    REPORTS(f, A, .digest = NULL, .opening = true);
    lists(f, A, "");
    assert_int_equal(rows(f), 1);
    assert_string_equal(stored(f), "v1: w");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(x) cmocka_unit_test_setup_teardown(x, setup, teardown)
        T(name_resolves_before_it_is_written_and_is_written_once),
        T(names_from_workers_are_ignored),
        T(name_outlives_its_manager_while_a_node_has_the_image),
        T(later_report_wins_despite_clock_skew),
        T(later_report_wins_before_either_is_written),
        T(timestamps_decide_for_names_assigned_without_a_leader),
        T(name_copied_from_the_cluster_does_not_win),
        T(name_is_deleted_when_the_last_manager_removes_it),
        T(restoring_a_manager_deletes_no_name),
        T(failed_write_is_retried),
        T(full_table_evicts_unused_names),
        T(names_in_an_old_description_outlast_the_manager),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
