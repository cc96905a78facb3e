/* SPDX-License-Identifier: Apache-2.0
 * The VOLUME of an image becomes the named volume of its slot when a task has written to it. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <uv.h>

#include "agent/volume/local.h"
#include "common/crypto/anonymous_volume.h"
#include "common/io/file.h"
#include "proto/pb.h"
#include "tests/unit/agent/cluster/worker/world.h"

#define NAME "db.data.1"

static uv_loop_t loop;
static bool is_slow; /* the examination */
static char image_volume[] = "/data", service_name[] = "db";

static bool users(void *arg, const char *name, void (*seen)(void *seen_arg, const char *id),
                  void *seen_arg)
{
    (void)arg;
    return ctr_table_volume_users(world.ctr_table, name, seen, seen_arg);
}

/* Return: the file @name in the anonymous volume of the container @id. */
static const char *anonymous(const char *id, const char *name)
{
    static char path[400];
    char volume[SW_ANONYMOUS_VOLUME_BYTES];

    sw_anonymous_volume_name(id, "/data", volume);
    (void)snprintf(path, sizeof(path), "%s/containers/%s/volumes/%s/_data/%s", world.dir, id,
                   volume, name);
    return path;
}

static bool find_written(void *arg, const struct worker_task *t, int64_t since_ns,
                         struct sw_strs *out)
{
    (void)arg, (void)since_ns;
    if (t->n_slots == 1 &&
        (t->slots[0].named || access(anonymous(t->container_id, "rows"), F_OK) == 0))
        sw_strs_add(out, "/data");
    return !is_slow;
}

static int setup(void **state)
{
    char dir[96];
    const struct volumes_options o = { .loop = &loop, .dir = dir, .users = users };
    struct sw_err err;

    (void)world_setup(state);
    assert_int_equal(uv_loop_init(&loop), 0);
    (void)snprintf(dir, sizeof(dir), "%s/volumes", world.dir);
    world_end(&world);
    assert_int_equal(volumes_new(&world.volumes, &o, &err), 0);
    is_slow = false;
    world.find_written = find_written;
    world.image_volume = image_volume;
    world.task.service_name = service_name;
    world.task.slot = 1;
    world_begin(&world);
    world_settle(&world);
    return 0;
}

static int teardown(void **state)
{
    world_end(&world);
    volumes_free(sw_steal(world.volumes));
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    return world_teardown(state);
}

static void settle(void)
{
    world_settle(&world);
    test_clock_pass(1000);
    world_settle(&world);
    world.calls[0] = world.states[0] = '\0';
}

static void assign(uint64_t task, Swarm__V1__TaskState desired)
{
    world.task.key = task;
    world_assign(&world, desired);
    settle();
}

static void delete_task(uint64_t task)
{
    Swarm__V1__Assignments a = SWARM__V1__ASSIGNMENTS__INIT;

    a.removed = &task;
    a.n_removed = 1;
    worker_assign(world.worker, &a);
    world_settle(&world);
}

static void restart_swarmd(void)
{
    world_end(&world);
    world_begin(&world);
    settle();
}

struct seen {
    uint64_t task;
    const Swarm__V1__TaskStatus *status;
    const char *id, *source;
};

static void note_task(void *arg, const struct worker_task *t)
{
    struct seen *s = arg;

    if (t->assigned->key != s->task)
        return;
    s->status = t->status;
    s->id = t->container_id;
    s->source = t->spec->container->n_mounts > 0 ? t->spec->container->mounts[0]->source : "";
}

static struct seen look_at(uint64_t task)
{
    struct seen s = { .task = task };

    worker_each(world.worker, note_task, &s);
    assert_non_null(s.status);
    return s;
}

static void write_rows(uint64_t task, const char *text)
{
    struct sw_err err;

    assert_int_equal(
        sw_file_write(anonymous(look_at(task).id, "rows"), text, strlen(text), 0600, &err), 0);
}

static void expect_rows(const struct local_volume *v, const char *text)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf found = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    struct sw_err err;

    assert_non_null(v);
    path = sw_asprintf("%s/rows", v->path);
    assert_int_equal(sw_file_read(path, 100, &found, &err), 0);
    assert_string_equal(sw_buf_str(&found), text);
}

static const struct local_volume *named(void)
{
    return local_volume_find(world.volumes, NAME);
}

static void unwritten_volume_is_reported_before_the_start_and_goes_with_its_container(void **state)
{
    struct sw_err err;

    (void)state;
    assign(1, STATE(READY));
    assert_int_equal(look_at(1).status->data->n_image_volumes, 1);
    assert_string_equal(look_at(1).status->data->image_volumes[0], "/data");
    assert_int_equal(sw_file_write(anonymous(look_at(1).id, "of-the-image"), "x", 1, 0600, &err),
                     0);
    assign(1, STATE(RUNNING));
    assign(1, STATE(SHUTDOWN));
    assert_int_equal(look_at(1).status->state, STATE(SHUTDOWN));
    assert_int_equal(look_at(1).status->data->n_written, 0);
    restart_swarmd();
    delete_task(1);
    assert_int_equal(local_volumes_count(world.volumes), 0);
}

static void prepared_task_gets_what_its_predecessor_has_written_while_it_stopped(void **state)
{
    (void)state;
    assign(1, STATE(RUNNING));
    assign(2, STATE(READY));
    write_rows(1, "first");
    assign(1, STATE(SHUTDOWN));
    assert_string_equal(look_at(1).status->data->written[0], "/data");
    assign(2, STATE(RUNNING));
    assert_int_equal(look_at(2).status->state, STATE(RUNNING));
    assert_string_equal(look_at(2).source, NAME);
    expect_rows(named(), "first");
    assert_string_equal(named()->identity->service, "db");
    assert_string_equal(named()->identity->target, "/data");
    assert_int_not_equal(named()->identity->token, 0);
}

/* Task 1 runs, and task 2 is prepared with an image that has no VOLUME. */
static void prepare_next_without_volume(void)
{
    static char *kept[] = { image_volume };

    assign(1, STATE(RUNNING));
    world.image_volume = nullptr;
    world.task.kept_paths = kept;
    world.task.n_kept_paths = 1;
    assign(2, STATE(READY));
}

static void written_volume_stays_mounted_if_the_next_image_lacks_it(void **)
{
    prepare_next_without_volume();
    write_rows(1, "at the end");
    assign(1, STATE(SHUTDOWN));
    assign(2, STATE(RUNNING));
    assert_string_equal(look_at(2).source, NAME);
    assert_string_equal(look_at(2).status->data->image_volumes[0], "/data");
    restart_swarmd();
    assign(2, STATE(SHUTDOWN));
    assert_string_equal(look_at(2).status->data->written[0], "/data");
    expect_rows(named(), "at the end");
}

static void unwritten_volume_ends_with_the_image_that_has_it(void **)
{
    prepare_next_without_volume();
    assign(1, STATE(SHUTDOWN));
    assign(2, STATE(RUNNING));
    assert_int_equal(look_at(2).status->state, STATE(RUNNING));
    assert_string_equal(look_at(2).source, "");
    assert_null(look_at(2).status->data);
}

static void task_ends_only_after_the_examination_even_if_swarmd_restarts(void **state)
{
    (void)state;
    assign(1, STATE(RUNNING));
    write_rows(1, "first");
    is_slow = true;
    world_exit(&world.sandbox[0], 0);
    settle();
    assert_int_equal(look_at(1).status->state, STATE(RUNNING));
    restart_swarmd();
    assert_int_equal(look_at(1).status->state, STATE(RUNNING));
    is_slow = false;
    settle();
    assert_int_equal(look_at(1).status->state, STATE(COMPLETE));
    assert_int_equal(look_at(1).status->data->n_written, 1);
    expect_rows(named(), "first");
}

static void task_of_a_new_service_waits_until_that_of_the_removed_one_was_examined(void **state)
{
    (void)state;
    assign(1, STATE(RUNNING));
    write_rows(1, "first");
    is_slow = true;
    delete_task(1);
    world.task.service++;
    assign(2, STATE(RUNNING));
    assert_int_equal(look_at(2).status->state, STATE(READY));
    is_slow = false;
    settle();
    assert_int_equal(look_at(2).status->state, STATE(RUNNING));
    assert_string_equal(look_at(2).source, NAME);
}

static void volume_gets_the_id_and_token_of_the_claim(void **state)
{
    static char name[] = NAME;
    Swarm__V1__VolumeClaim claim = SWARM__V1__VOLUME_CLAIM__INIT;

    (void)state;
    claim.name = name;
    claim.id = 11;
    claim.token = 12;
    world.task.volume_claims = (Swarm__V1__VolumeClaim *[]){ &claim };
    world.task.n_volume_claims = 1;
    assign(1, STATE(RUNNING));
    assert_null(named());
    write_rows(1, "first");
    restart_swarmd();
    worker_on_slot_volume_written(world.worker, 1, NAME);
    assert_int_equal(named()->identity->id, 11);
    assert_int_equal(named()->identity->token, 12);
    assert_int_equal(local_volume_remove(world.volumes, NAME, false, &(struct sw_err){ 0 }),
                     SW_E_CONFLICT);
    claim.must_exist = true;
    claim.id = 13;
    world.image_volume = NULL;
    assign(2, STATE(RUNNING));
    assert_non_null(strstr(world.why, NAME));
}

static void run_two_that_write(void)
{
    assign(1, STATE(RUNNING));
    assign(2, STATE(RUNNING));
    write_rows(1, "first");
    write_rows(2, "second");
    worker_on_slot_volume_written(world.worker, 1, NAME);
    worker_on_slot_volume_written(world.worker, 2, NAME);
    expect_rows(named(), "first");
}

static void expect_other(const char *text)
{
    const struct local_volume *other = local_volumes_at(world.volumes, 1);

    assert_int_equal(local_volumes_count(world.volumes), 2);
    assert_non_null(strstr(look_at(2).status->message, other->base.name));
    expect_rows(other, text);
    assert_int_equal(other->identity->token, 0);
    assert_int_not_equal(other->identity->id, named()->identity->id);
}

static void new_task_of_a_start_first_update_takes_the_name_when_the_old_has_ended(void **state)
{
    uint64_t id;

    (void)state;
    run_two_that_write();
    id = named()->identity->id;
    assign(1, STATE(SHUTDOWN));
    worker_on_slot_volume_written(world.worker, 2, NAME);
    expect_rows(named(), "second");
    assert_int_equal(named()->identity->id, id);
    expect_other("first");
}

static void old_task_keeps_the_name_if_a_start_first_update_fails(void **state)
{
    (void)state;
    run_two_that_write();
    assign(2, STATE(SHUTDOWN));
    expect_rows(named(), "first");
    expect_other("second");
}

static void ended_task_that_was_never_examined_leaves_an_anonymous_volume(void **state)
{
    (void)state;
    world.image_volume = NULL; /* as if the release had no slot volumes */
    assign(1, STATE(RUNNING));
    assign(1, STATE(SHUTDOWN));
    assert_int_equal(sw_dir_make(anonymous(look_at(1).id, "."), 0700, &(struct sw_err){ 0 }), 0);
    write_rows(1, "of release 1.9");
    world.image_volume = image_volume;
    restart_swarmd();
    delete_task(1);
    assert_int_equal(local_volumes_count(world.volumes), 1);
    assert_true(local_volume_is_anonymous(local_volumes_at(world.volumes, 0)));
    expect_rows(local_volumes_at(world.volumes, 0), "of release 1.9");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(unwritten_volume_is_reported_before_the_start_and_goes_with_its_container),
        TEST(prepared_task_gets_what_its_predecessor_has_written_while_it_stopped),
        TEST(written_volume_stays_mounted_if_the_next_image_lacks_it),
        TEST(unwritten_volume_ends_with_the_image_that_has_it),
        TEST(task_ends_only_after_the_examination_even_if_swarmd_restarts),
        TEST(task_of_a_new_service_waits_until_that_of_the_removed_one_was_examined),
        TEST(volume_gets_the_id_and_token_of_the_claim),
        TEST(new_task_of_a_start_first_update_takes_the_name_when_the_old_has_ended),
        TEST(old_task_keeps_the_name_if_a_start_first_update_fails),
        TEST(ended_task_that_was_never_examined_leaves_an_anonymous_volume),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
