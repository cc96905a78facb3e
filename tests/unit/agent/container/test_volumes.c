/* SPDX-License-Identifier: Apache-2.0
 * Named and anonymous volumes of containers. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <uv.h>

#include "agent/container/ctr.h"
#include "agent/volume/volume.h"
#include "common/io/file.h"
#include "proto/pb.h"
#include "tests/unit/agent/worker/world.h"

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

    assert_non_null(volume_find(w->volumes, "data"));
    ctr_remove(first);
    world_settle(w);
    assert_int_equal(volume_remove(w->volumes, "data", false, &err), SW_E_CONFLICT);
    assert_non_null(strstr(err.msg, w->sandbox[1].id));
    assert_null(strstr(err.msg, w->sandbox[0].id));
    assert_int_equal(volume_remove(w->volumes, "other", true, &err), 0);
    ctr_remove(second);
    world_settle(w);
    assert_int_equal(volume_remove(w->volumes, "data", false, &err), 0);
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
    const struct volume *v;
    struct sw_err err;

    for (size_t i = 0; i < 3; i++) {
        swarm__v1__label__init(&option[i]);
        option[i].key = (char *)(uintptr_t)words[i][0];
        option[i].value = (char *)(uintptr_t)words[i][1];
        options[i] = &option[i];
    }
    assert_int_equal(volume_create(w->volumes, &wish, &v, &err), 0);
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        WORLD_CASE(named_volume_is_created_on_first_use_and_held_by_each_user),
        WORLD_CASE(volume_is_mounted_with_the_options_it_was_created_with),
        WORLD_CASE(anonymous_volume_moves_to_a_container_that_shares_it),
        WORLD_CASE(volume_moved_just_before_a_crash_is_found),
        WORLD_CASE(volume_does_not_move_to_a_container_being_removed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
