/* SPDX-License-Identifier: Apache-2.0
 * Named and anonymous volumes of containers. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <uv.h>

#include "agent/container/ctr.h"
#include "agent/volume/local.h"
#include "agent/volume/volume.h"
#include "common/crypto/anonymous_volume.h"
#include "common/io/file.h"
#include "proto/pb.h"
#include "tests/unit/agent/cluster/worker/world.h"

static uv_loop_t loop; /* for removals in the background */
static const struct ctr_ops no_callbacks;

static bool users(void *arg, const char *name, void (*seen)(void *seen_arg, const char *id),
                  void *seen_arg)
{
    return ctr_table_volume_users(((const struct world *)arg)->ctr_table, name, seen, seen_arg);
}

static struct world *begin(void **state)
{
    struct world *w = *state;
    char dir[96];
    struct volumes_options o = { .loop = &loop, .dir = dir, .users = users, .arg = w };
    struct sw_err err;

    assert_int_equal(uv_loop_init(&loop), 0);
    (void)snprintf(dir, sizeof(dir), "%s/volumes", w->dir);
    world_end(w);
    assert_int_equal(volumes_new(&w->volumes, &o, &err), 0);
    world_begin(w);
    world_settle(w);
    return w;
}

static void end(struct world *w)
{
    world_end(w);
    volumes_free(w->volumes);
    w->volumes = NULL;
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    world_begin(w);
    world_settle(w);
}

/* "docker run -v NAME:/data web:1" */
static struct ctr *run(struct world *w, const char *name)
{
    Swarm__V1__ContainerConfig *s = pb_new(&swarm__v1__container_config__descriptor);
    Swarm__V1__Mount *m = pb_new(&swarm__v1__mount__descriptor);
    struct ctr *ctr;

    assert_true(s != NULL && m != NULL);
    s->container = pb_new(&swarm__v1__container_spec__descriptor);
    assert_non_null(s->container);
    assert_int_equal(pb_set_string(&s->container->image, "web:1"), 0);
    m->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    assert_int_equal(pb_set_string(&m->source, name), 0);
    assert_int_equal(pb_set_string(&m->target, "/data"), 0);
    assert_int_equal(pb_add(&s->container->n_mounts, &s->container->mounts, m), 0);
    ctr = ctr_new(w->ctr_table, s, &no_callbacks, NULL);
    assert_non_null(ctr);
    ctr_prepare(ctr);
    world_settle(w);
    return ctr;
}

static void named_volume_is_created_on_first_use_and_held_by_each_user(void **state)
{
    struct world *w = begin(state);
    struct ctr *first = run(w, "data");
    struct ctr *second = run(w, "data");
    struct sw_err err;

    assert_non_null(local_volume_find(w->volumes, "data"));
    ctr_remove(first);
    world_settle(w);
    assert_int_equal(local_volume_remove(w->volumes, "data", false, &err), SW_E_CONFLICT);
    assert_non_null(strstr(err.msg, w->sandbox[1].id));
    assert_null(strstr(err.msg, w->sandbox[0].id));
    assert_int_equal(local_volume_remove(w->volumes, "other", true, &err), 0);
    ctr_remove(second);
    world_settle(w);
    assert_int_equal(local_volume_remove(w->volumes, "data", false, &err), 0);
    end(w);
}

/* "docker volume create --opt type=tmpfs --opt device=tmpfs --opt o=size=1m fast" */
static void volume_is_mounted_with_the_options_it_was_created_with(void **state)
{
    static const char *const words[][2] = { { "type", "tmpfs" },
                                            { "device", "tmpfs" },
                                            { "o", "size=1m" } };
    Swarm__V1__Label option[3];
    Swarm__V1__Label *options[3];
    const struct volume_wish wish = { .name = "fast", .options = options, .n_options = 3 };
    struct world *w = begin(state);
    const struct local_volume *v;
    struct sw_err err;

    for (size_t i = 0; i < 3; i++) {
        swarm__v1__label__init(&option[i]);
        option[i].key = (char *)(uintptr_t)words[i][0];
        option[i].value = (char *)(uintptr_t)words[i][1];
        options[i] = &option[i];
    }
    assert_int_equal(local_volume_create(w->volumes, &wish, &v, &err), 0);
    (void)run(w, "fast");
    assert_string_equal(w->mounted, "size=1m");
    end(w);
}

/* ---- anonymous volumes: docker run --volumes-from
 * ---------------------------------------------- */

#define UNNAMED "0123456789abcdef"

/* Creates a container that uses the volume UNNAMED of the container @owner, or its own if that is
 * NULL. */
static struct ctr *share(struct world *w, const char *owner)
{
    Swarm__V1__ContainerConfig *s = pb_new(&swarm__v1__container_config__descriptor);
    Swarm__V1__Mount *m = pb_new(&swarm__v1__mount__descriptor);
    struct ctr *ctr;

    assert_true(s != NULL && m != NULL);
    s->container = pb_new(&swarm__v1__container_spec__descriptor);
    assert_non_null(s->container);
    m->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    assert_int_equal(pb_set_string(&m->target, "/data"), 0);
    if (owner != NULL)
        assert_true(pb_set_string(&m->source, UNNAMED) == 0 &&
                    pb_set_string(&m->volume_of, owner) == 0);
    assert_int_equal(pb_add(&s->container->n_mounts, &s->container->mounts, m), 0);
    ctr = ctr_new(w->ctr_table, s, &no_callbacks, NULL);
    assert_non_null(ctr);
    ctr_prepare(ctr);
    world_settle(w);
    return ctr;
}

static const char *in_bundle(const struct world *w, unsigned i, const char *name)
{
    static char path[256];

    (void)snprintf(path, sizeof(path), "%s/containers/%s/%s", w->dir, w->sandbox[i].id, name);
    return path;
}

static void put_file(const struct world *w, unsigned i)
{
    struct sw_err err;

    assert_int_equal(sw_dir_make(in_bundle(w, i, "volumes/" UNNAMED "/_data"), 0755, &err), 0);
    assert_int_equal(
        sw_file_write(in_bundle(w, i, "volumes/" UNNAMED "/_data/file"), "kept", 4, 0600, &err), 0);
}

static bool has_file(const struct world *w, unsigned i)
{
    return access(in_bundle(w, i, "volumes/" UNNAMED "/_data/file"), F_OK) == 0;
}

static const char *owner_of(const struct world *w, unsigned i)
{
    struct ctr_info info;

    ctr_get_info(ctr_table_find(w->ctr_table, w->sandbox[i].id), &info);
    return info.spec->container->mounts[0]->volume_of;
}

static void anonymous_volume_moves_to_a_container_that_shares_it(void **state)
{
    struct world *w = *state;
    struct ctr *first = share(w, NULL);

    put_file(w, 0);
    (void)share(w, w->sandbox[0].id);
    (void)share(w, w->sandbox[0].id);
    ctr_remove(first);
    world_settle(w);
    assert_true(has_file(w, 1));
    for (int i = 0; i < 2; i++) {
        assert_string_equal(owner_of(w, 1), w->sandbox[1].id);
        assert_string_equal(owner_of(w, 2), w->sandbox[1].id);
        world_end(w); /* the new location survives a restart of swarmd */
        world_begin(w);
        world_settle(w);
    }
    test_clock_pass(100); /* adoption waits a moment for containers that are only created */
    world_settle(w);
    ctr_remove(ctr_table_find(w->ctr_table, w->sandbox[1].id));
    world_settle(w);
    assert_true(has_file(w, 2));
    assert_string_equal(owner_of(w, 2), w->sandbox[2].id);
}

/* The volume has been moved, but two records still name its previous owner. */
static void volume_moved_just_before_a_crash_is_found(void **state)
{
    struct world *w = *state;
    char from[256];

    (void)share(w, NULL);
    put_file(w, 0);
    (void)share(w, w->sandbox[0].id);
    (void)share(w, w->sandbox[0].id);
    world_end(w);
    (void)snprintf(from, sizeof(from), "%s", in_bundle(w, 0, "volumes/" UNNAMED));
    assert_int_equal(mkdir(in_bundle(w, 1, "volumes"), 0755), 0);
    assert_int_equal(rename(from, in_bundle(w, 1, "volumes/" UNNAMED)), 0);
    world_begin(w);
    world_settle(w);
    assert_true(has_file(w, 1));
    assert_string_equal(owner_of(w, 1), w->sandbox[1].id);
    assert_string_equal(owner_of(w, 2), w->sandbox[1].id);
}

/* "docker compose down" removes all containers, and the removals overlap in any way. */
static void volume_does_not_move_to_a_container_being_removed(void **state)
{
    struct world *w = *state;

    for (int late = 0; late < 2; late++) {
        struct ctr *first;
        struct ctr *second;

        w->n_sandboxes = 0;
        first = share(w, NULL);
        put_file(w, 0);
        second = share(w, w->sandbox[0].id);
        (void)share(w, w->sandbox[0].id);
        ctr_remove(second);
        if (late == 1)
            world_answer_now(w); /* its files are gone, but the removal is not answered yet */
        ctr_remove(first);
        world_settle(w);
        assert_true(has_file(w, 2));
        assert_string_equal(owner_of(w, 2), w->sandbox[2].id);
        ctr_remove(ctr_table_find(w->ctr_table, w->sandbox[2].id));
        world_settle(w);
    }
}

/* ---- the claims of tasks --------------------------------------------------------------------- */

static Swarm__V1__VolumeClaim claim;

/* Makes w->task mount the volume "data", with @claim and its @token. */
static struct world *begin_task(void **state, uint64_t token)
{
    static char name[] = "data", target[] = "/data";
    static Swarm__V1__Mount mount = SWARM__V1__MOUNT__INIT;
    static Swarm__V1__Mount *mounts[] = { &mount };
    static Swarm__V1__VolumeClaim *claims[] = { &claim };
    struct world *w = begin(state);

    swarm__v1__volume_claim__init(&claim);
    claim.token = token;
    mount.read_only = false;
    claim.name = mount.source = name;
    mount.type = SWARM__V1__MOUNT__TYPE__VOLUME;
    mount.target = target;
    w->container.mounts = mounts;
    w->task.volume_claims = claims;
    w->container.n_mounts = w->task.n_volume_claims = 1;
    return w;
}

static void assign(struct world *w, Swarm__V1__TaskState desired)
{
    world_assign(w, desired);
    world_settle(w);
}

static void end_without_volume(struct world *w, const char *task_state)
{
    const struct local_volume *v = local_volume_find(w->volumes, "data");

    assert_non_null(strstr(w->states, task_state));
    assert_non_null(strstr(w->why, "volume data is missing"));
    assert_true(v == NULL || access(v->path, F_OK) < 0);
    end(w);
}

static void task_that_expects_a_missing_volume_is_rejected(void **state)
{
    struct world *w = begin_task(state, 0);

    claim.must_exist = true;
    assign(w, STATE(RUNNING));
    end_without_volume(w, "REJECTED");
}

static void volume_that_is_removed_during_the_pull_is_not_created(void **state)
{
    struct world *w = begin_task(state, 0);
    const struct local_volume *v;
    struct sw_err err;

    assert_int_equal(
        local_volume_create(w->volumes, &(struct volume_wish){ .name = "data" }, &v, &err), 0);
    claim.must_exist = w->no_image = true;
    world_assign(w, STATE(RUNNING));
    assert_int_equal(rmdir(v->path), 0);
    world_settle(w);
    end_without_volume(w, "REJECTED");
}

static void prepared_task_does_not_start_without_its_volume(void **state)
{
    struct world *w = begin_task(state, 0);

    assign(w, STATE(READY));
    assert_int_equal(rmdir(local_volume_find(w->volumes, "data")->path), 0);
    assign(w, STATE(RUNNING));
    end_without_volume(w, "FAILED");
}

static void task_gets_no_empty_volume_after_a_reboot(void **state)
{
    struct world *w = begin_task(state, 0);
    struct world_sandbox *b = world_run(w);

    world_end(w);
    world_exit(b, 137);
    b->exit.interrupted = true;
    assert_int_equal(rmdir(local_volume_find(w->volumes, "data")->path), 0);
    world_begin(w);
    world_settle(w);
    assert_false(worker_task_has_ended(w->worker, b->id));
    assign(w, STATE(RUNNING));
    assert_true(worker_task_has_ended(w->worker, b->id));
    end_without_volume(w, "FAILED");
}

static void token_is_synced_between_prepare_and_start(void **state)
{
    struct world *w = begin_task(state, 5);

    assign(w, STATE(READY));
    assert_int_equal(local_volume_find(w->volumes, "data")->identity->token, 0);
    assign(w, STATE(RUNNING));
    test_clock_pass(100);
    assert_null(strstr(w->calls, "start"));
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    test_clock_pass(100);
    world_settle(w);
    assert_int_equal(w->sandbox[0].state, CONTAINER_RUNNING);
    assert_int_equal(local_volume_find(w->volumes, "data")->durable->token, 5);
    end(w);
}

static void running_task_stores_a_changed_claim(void **state)
{
    struct world *w = begin_task(state, 0);
    const struct local_volume *v;

    claim.id = 7;
    world_run(w);
    v = local_volume_find(w->volumes, "data");
    assert_int_equal(v->identity->id, 7);
    claim.must_exist = true;
    for (claim.id = 7; claim.id <= 8; claim.id++) { /* 8 is another copy */
        claim.token = claim.id + 10;
        claim.slot = 2;
        assign(w, STATE(RUNNING));
        (void)uv_run(&loop, UV_RUN_DEFAULT);
        assert_int_equal(v->durable->token, 17);
        assert_int_equal(v->durable->slot, 2);
    }
    assert_int_equal(w->n_sandboxes, 1);
    assert_int_equal(w->sandbox[0].state, CONTAINER_RUNNING);
    end(w);
}

static void writer_gets_no_sandbox_while_its_volume_is_stored_as_only_read(void **state)
{
    struct world *w = begin_task(state, 0);
    const struct local_volume *v;

    w->container.mounts[0]->read_only = true;
    world_run(w);
    v = local_volume_find(w->volumes, "data");
    assert_true(local_volume_is_for_reader(v));
    w->container.mounts[0]->read_only = false;
    w->task.key++;
    assign(w, STATE(RUNNING));
    assert_false(local_volume_is_for_reader(v));
    assert_int_equal(w->n_sandboxes, 1);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_false(v->durable->for_reader);
    assert_int_equal(w->n_sandboxes, 2);
    end(w);
}

static void task_that_waits_for_its_token_can_be_stopped(void **state)
{
    struct world *w = begin_task(state, 5);

    assign(w, STATE(RUNNING));
    assign(w, STATE(SHUTDOWN));
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    test_clock_pass(1000);
    assert_non_null(strstr(w->states, "SHUTDOWN"));
    assert_null(strstr(w->calls, "start"));
    end(w);
}

static void task_fails_if_its_token_is_not_synced_in_time(void **state)
{
    struct world *w = begin_task(state, 5);

    assign(w, STATE(RUNNING));
    test_clock_pass(61000);
    world_settle(w);
    assert_non_null(strstr(w->why, "not written within 60 s"));
    end(w);
}

static void forgotten_task_of_a_restored_store_is_shut_down(void **state)
{
    struct world *w = begin_task(state, 5);

    w->task.state = STATE(RUNNING);
    assign(w, STATE(RUNNING));
    assign(w, STATE(RUNNING));
    world_expect_states(w, "SHUTDOWN, ");
    assert_int_equal(w->n_sandboxes + local_volumes_count(w->volumes), 0);
    end(w);
}

static void container_stays_until_its_volumes_can_be_kept(void **state)
{
    struct world *w = begin_task(state, 0);
    struct sw_err err;

    assign(w, STATE(READY));
    assert_int_equal(sw_file_write(in_bundle(w, 0, "volumes"), "x", 1, 0600, &err), 0);
    worker_assign(w->worker,
                  &(Swarm__V1__Assignments){ .base.descriptor = &swarm__v1__assignments__descriptor,
                                             .complete = true });
    world_settle(w);
    test_clock_pass(1000);
    world_settle(w);
    assert_int_equal(unlink(in_bundle(w, 0, "volumes")), 0);
    assert_non_null(ctr_table_find(w->ctr_table, w->sandbox[0].id));
    test_clock_pass(60000);
    world_settle(w);
    assert_null(ctr_table_find(w->ctr_table, w->sandbox[0].id));
    end(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WORLD_CASE(named_volume_is_created_on_first_use_and_held_by_each_user),
        WORLD_CASE(volume_is_mounted_with_the_options_it_was_created_with),
        WORLD_CASE(anonymous_volume_moves_to_a_container_that_shares_it),
        WORLD_CASE(volume_moved_just_before_a_crash_is_found),
        WORLD_CASE(volume_does_not_move_to_a_container_being_removed),
        WORLD_CASE(container_stays_until_its_volumes_can_be_kept),
        WORLD_CASE(task_that_expects_a_missing_volume_is_rejected),
        WORLD_CASE(volume_that_is_removed_during_the_pull_is_not_created),
        WORLD_CASE(prepared_task_does_not_start_without_its_volume),
        WORLD_CASE(task_gets_no_empty_volume_after_a_reboot),
        WORLD_CASE(token_is_synced_between_prepare_and_start),
        WORLD_CASE(running_task_stores_a_changed_claim),
        WORLD_CASE(writer_gets_no_sandbox_while_its_volume_is_stored_as_only_read),
        WORLD_CASE(task_that_waits_for_its_token_can_be_stopped),
        WORLD_CASE(task_fails_if_its_token_is_not_synced_in_time),
        WORLD_CASE(forgotten_task_of_a_restored_store_is_shut_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
