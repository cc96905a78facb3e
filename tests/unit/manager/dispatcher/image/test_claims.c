/* SPDX-License-Identifier: Apache-2.0
 * What an image's name means, from what managers tell to what a node is answered. */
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

/* Timers of no time, and the writes that they begin. */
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

static void set_node(struct fixture *f, unsigned i, Swarm__V1__NodeRole role, uint32_t level)
{
    struct txn *x = model_begin(&f->m);
    Swarm__V1__Node *n = txn_edit_node(x, view_node(f->m.view, f->node[i]));

    n->role = role;
    n->description->feature_level = level;
    n->description->ports_at_start = level > SW_LEVEL_FIRST;
    assert_int_equal(pb_set_string(&n->description->peer_addr, n->description->hostname), 0);
    model_commit(&f->m, x);
}

static void demote(struct fixture *f, unsigned i)
{
    set_node(f, i, SWARM__V1__NODE_ROLE__WORKER, SW_LEVEL_OWN);
    settle(f);
}

/* @images: its stored description's, with spaces between. */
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

static int setup_early(void **state)
{
    static struct fixture f;
    struct dispatcher_options o = { .loop = &f.loop };
    struct sw_err err;

    memset(&f, 0, sizeof(f));
    memset(&proposals, 0, sizeof(proposals));
    assert_int_equal(uv_loop_init(&f.loop), 0);
    model_init(&f.m, 3);
    proposals.m = &f.m;
    for (unsigned i = 0; i < NODES; i++) {
        f.node[i] = model_node(&f.m, (const char *[]){ "a", "b", "w" }[i], 1000000000, 1 << 30);
        set_node(&f, i, i == WORKER ? SWARM__V1__NODE_ROLE__WORKER : SWARM__V1__NODE_ROLE__MANAGER,
                 SW_LEVEL_OWN);
    }
    o.view = f.m.view;
    assert_int_equal(dispatcher_new(&f.d, &o, &err), 0);
    names_lead(f.d->names, true);
    *state = &f;
    return 0;
}

static int setup(void **state)
{
    struct fixture *f;
    struct sw_err err;
    struct txn *x;

    setup_early(state);
    f = *state;
    x = model_begin(&f->m);
    assert_int_equal(level_use(f->m.view, &names_feature, x, &err), 0);
    model_commit(&f->m, x);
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

struct word {
    const char *digest; /* of WEB; NULL: it has no such name */
    uint64_t at;
    bool exact;
    bool opening;
    const char *engine;
};

static void add_name(Swarm__V1__ImageNames *list, const char *name, const struct word *w)
{
    Swarm__V1__GivenName *g = pb_new(&swarm__v1__given_name__descriptor);

    g->name = sw_strdup(name);
    g->digest = sw_strdup(w->digest);
    g->given_ns = w->at;
    g->exact = w->exact;
    assert_int_equal(pb_add(&list->n_names, &list->names, g), 0);
}

static void tell(struct fixture *f, unsigned i, struct word w)
{
    Swarm__V1__ImageNames *list = pb_new(&swarm__v1__image_names__descriptor);

    list->engine = sw_strdup(w.engine != NULL ? w.engine : "first");
    if (w.digest != NULL)
        add_name(list, WEB, &w);
    names_told(f->d->names, f->node[i], list, w.opening);
}

#define TELLS(f, i, ...) (tell(f, i, (struct word){ __VA_ARGS__ }), settle(f))

/* Return: "digest: peers". */
static const char *ask(struct fixture *f, const char *name, bool takes_digest)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__LocateImageReply *reply = pb_new(&swarm__v1__locate_image_reply__descriptor);
    Swarm__V1__LocateImageRequest req = SWARM__V1__LOCATE_IMAGE_REQUEST__INIT;
    struct sw_err err;

    req.reference = (char *)(uintptr_t)name;
    req.takes_digest = takes_digest;
    if (holders_of(f->d, &req, 0, reply, &err) < 0)
        return "refused";
    (void)snprintf(f->answer, sizeof(f->answer), "%s:", reply->digest);
    for (size_t i = 0; i < reply->n_peer_addrs; i++)
        strcat(strcat(f->answer, " "), reply->peer_addrs[i]);
    return f->answer;
}

/* As the next leader answers, who has only the store. */
static const char *stored(struct fixture *f)
{
    names_lead(f->d->names, false);
    names_lead(f->d->names, true);
    return ask(f, WEB, true);
}

static size_t rows(struct fixture *f)
{
    return view_count(f->m.view, VIEW_IMAGE_NAME);
}

static void a_name_counts_before_it_is_written_and_is_written_once(void **state)
{
    struct fixture *f = *state;
    uint64_t index;

    tell(f, A, (struct word){ .digest = "v1", .at = 10 });
    assert_string_equal(ask(f, WEB, true), "v1:");
    TELLS(f, A, .digest = "v1", .at = 11); /* its image has got another name, too */
    assert_string_equal(stored(f), "v1:");
    index = f->m.index;
    TELLS(f, A, .digest = "v1", .at = 12, .opening = true);
    assert_int_equal(f->m.index, index);
    assert_int_equal(rows(f), 1);
    assert_string_equal(ask(f, "docker.io/library/WEB:1", true), ":");
}

static void a_worker_gives_no_name(void **state)
{
    struct fixture *f = *state;

    lists(f, WORKER, "v1 " WEB);
    TELLS(f, WORKER, .digest = "v1", .at = 10, .exact = true);
    assert_string_equal(ask(f, WEB, true), "refused");
    assert_int_equal(rows(f), 0);
}

static void it_outlives_its_manager_while_a_node_has_the_image(void **state)
{
    struct fixture *f = *state;

    TELLS(f, A, .digest = "v1", .at = 10);
    lists(f, WORKER, "v1");
    model_node_remove(&f->m, f->node[A]);
    assert_string_equal(stored(f), "v1: w");
    assert_string_equal(ask(f, WEB, false), "v1:"); /* it would ask the worker for the name */
    lists(f, WORKER, "");
    assert_string_equal(stored(f), ":");
}

static void the_later_one_wins_whatever_clocks_say(void **state)
{
    struct fixture *f = *state;

    TELLS(f, A, .digest = "v1", .at = 1000, .opening = true);
    TELLS(f, B, .digest = NULL, .opening = true);
    TELLS(f, B, .digest = "v2", .at = 5);
    TELLS(f, A, .digest = "v1", .at = 2000); /* for another name of that image */
    assert_string_equal(ask(f, WEB, true), "v2:");
    TELLS(f, A, .digest = "v1", .at = 3, .exact = true);
    assert_string_equal(stored(f), "v1:");
}

static void the_later_one_wins_while_neither_is_written(void **state)
{
    struct fixture *f = *state;

    TELLS(f, A, .digest = NULL, .opening = true);
    TELLS(f, B, .digest = NULL, .opening = true);
    tell(f, B, (struct word){ .digest = "v1", .at = 10 });
    tell(f, A, (struct word){ .digest = "v2", .at = 20 });
    assert_string_equal(ask(f, WEB, true), "v2:");
    settle(f);
    assert_string_equal(stored(f), "v2:");
}

static void without_a_leader_clocks_decide(void **state)
{
    struct fixture *f = *state;

    TELLS(f, A, .digest = "v1", .at = 20, .opening = true);
    TELLS(f, B, .digest = "v2", .at = 10, .opening = true);
    assert_string_equal(stored(f), "v1:");
    TELLS(f, B, .digest = "v3", .at = 30, .opening = true);
    assert_string_equal(stored(f), "v3:");
}

static void a_name_that_was_taken_over_wins_nothing(void **state)
{
    struct fixture *f = *state;

    TELLS(f, B, .digest = NULL, .opening = true);
    TELLS(f, A, .digest = "v2", .at = 20);
    TELLS(f, B, .digest = "v1", .at = 0);
    assert_string_equal(stored(f), "v2:");
}

static void a_name_goes_with_the_last_manager_that_takes_it_away(void **state)
{
    struct fixture *f = *state;

    lists(f, WORKER, "v1 v2");
    TELLS(f, A, .digest = "v1", .at = 10);
    TELLS(f, B, .digest = "v2", .at = 20);
    TELLS(f, B, .digest = NULL);
    assert_string_equal(ask(f, WEB, true), "v1: w");
    demote(f, A);
    TELLS(f, A, .digest = NULL);
    assert_string_equal(stored(f), "v1: w");
    TELLS(f, B, .digest = "v1", .at = 0);
    TELLS(f, B, .digest = NULL);
    assert_int_equal(rows(f), 0);
}

static void a_restored_manager_takes_no_name_away(void **state)
{
    struct fixture *f = *state;

    lists(f, WORKER, "v1");
    TELLS(f, A, .digest = "v1", .at = 10);
    TELLS(f, A, .digest = NULL, .opening = true, .engine = "second");
    assert_string_equal(stored(f), "v1: w");
}

static void a_write_that_failed_is_made_again(void **state)
{
    struct fixture *f = *state;

    proposals.fail_later = SW_E_EXHAUSTED;
    TELLS(f, A, .digest = "v1", .at = 10);
    assert_int_equal(rows(f), 0);
    proposals.fail_later = 0;
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    settle(f);
    assert_string_equal(stored(f), "v1:");
}

static void the_table_is_bounded_and_makes_room(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__ImageNames *list = pb_new(&swarm__v1__image_names__descriptor);

    for (unsigned i = 0; i < NAMES_MAX; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("docker.io/library/old:%u", i);

        add_name(list, name, &(struct word){ .digest = i == 0 ? "held" : "gone", .at = 1 });
    }
    lists(f, WORKER, "held");
    names_told(f->d->names, f->node[A], list, true);
    settle(f);
    TELLS(f, B, .digest = "v1", .at = 10);
    assert_int_equal(rows(f), NAMES_MAX);
    assert_string_equal(ask(f, WEB, true), "v1:");
    demote(f, A);
    TELLS(f, B, .digest = "v1", .at = 10);
    assert_int_equal(rows(f), 2);
    assert_string_equal(stored(f), "v1:");
}

/* ---- what earlier builds wrote ---- */

static void an_upgrade_alone_writes_nothing(void **state)
{
    struct fixture *f = *state;

    lists(f, A, "v1 " WEB);
    TELLS(f, A, .digest = "v1", .at = 10, .opening = true);
    assert_int_equal(proposals.attempts, 0);
    assert_string_equal(ask(f, WEB, true), "v1: a");
}

static void names_of_an_earlier_build_wait_for_the_last_upgrade(void **state)
{
    struct fixture *f = *state;

    set_node(f, A, SWARM__V1__NODE_ROLE__MANAGER, SW_LEVEL_FIRST);
    set_node(f, B, SWARM__V1__NODE_ROLE__MANAGER, SW_LEVEL_ROTATION);
    lists(f, A, "v0 " WEB " v1 v2"); /* names stood before their digest */
    lists(f, WORKER, "v0 v1 v2");
    assert_string_equal(ask(f, WEB, true), ": a");
    model_node_remove(&f->m, f->node[A]);
    settle(f);
    assert_int_equal(rows(f), 0);
    assert_string_equal(ask(f, WEB, true), "v1: w");
    set_node(f, B, SWARM__V1__NODE_ROLE__MANAGER, SW_LEVEL_OWN);
    settle(f);
    assert_int_equal(level_of_cluster(f->m.view), SW_LEVEL_NAMES);
    assert_int_equal(rows(f), 1);
    assert_string_equal(stored(f), "v1: w");
}

static void names_in_the_description_of_a_restored_manager_are_kept(void **state)
{
    struct fixture *f = *state;

    lists(f, A, "v0 v1 " WEB " v2");
    lists(f, WORKER, "v0 v1 v2");
    TELLS(f, A, .digest = NULL, .opening = true);
    lists(f, A, "");
    assert_int_equal(rows(f), 1);
    assert_string_equal(stored(f), "v1: w");
}

static void names_of_a_manager_that_is_down_come_with_the_first_rows(void **state)
{
    struct fixture *f = *state;

    lists(f, A, "v1 docker.io/library/db:1");
    TELLS(f, B, .digest = "v2", .at = 10);
    assert_int_equal(rows(f), 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(x)     cmocka_unit_test_setup_teardown(x, setup, teardown)
#define EARLY(x) cmocka_unit_test_setup_teardown(x, setup_early, teardown)
        T(a_name_counts_before_it_is_written_and_is_written_once),
        T(a_worker_gives_no_name),
        T(it_outlives_its_manager_while_a_node_has_the_image),
        T(the_later_one_wins_whatever_clocks_say),
        T(the_later_one_wins_while_neither_is_written),
        T(without_a_leader_clocks_decide),
        T(a_name_that_was_taken_over_wins_nothing),
        T(a_name_goes_with_the_last_manager_that_takes_it_away),
        T(a_restored_manager_takes_no_name_away),
        T(a_write_that_failed_is_made_again),
        T(the_table_is_bounded_and_makes_room),
        EARLY(an_upgrade_alone_writes_nothing),
        EARLY(names_of_an_earlier_build_wait_for_the_last_upgrade),
        EARLY(names_in_the_description_of_a_restored_manager_are_kept),
        T(names_of_a_manager_that_is_down_come_with_the_first_rows),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
