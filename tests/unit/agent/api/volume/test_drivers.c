/* SPDX-License-Identifier: Apache-2.0
 * Every volume driver through the API, and names that two drivers have. The plugin is a mock. So is the
 * replicated volume: a plain directory that the test publishes in place of agent/storage/replication. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/api/api_priv.h"
#include "agent/api/backup/backup.h"
#include "agent/api/backup/writers.h"
#include "agent/base/problem/problem.h"
#include "agent/volume/describe.h"
#include "agent/volume/mounts.h"
#include "agent/volume/replicated.h"
#include "common/base/alloc.h"
#include "common/io/file.h"
#include "common/io/remove.h"
#include "proto/pb.h"
#include "tests/unit/agent/volume/mock_plugin.h"
#include "tests/unit/manager/api/answer.h"

#define TEXT(s) ((char[]){ s })

static struct {
    uv_loop_t loop;
    char dir[64], replica_dir[96];
    struct agent_api api;
    struct node_backup *backup;
    struct volume_replica replica;
    bool used; /* by the container "c1" */
    bool waiting;
    struct sw_buf body; /* of the last response */
} t;

/* ---- fixture ---- */

__typeof__(api_container_list) __wrap_api_container_list;
json_t *__wrap_api_container_list(const struct agent_api *a, bool all)
{
    (void)a, (void)all;
    return json_array();
}

__typeof__(writers_find) __wrap_writers_find;
void __wrap_writers_find(const struct agent_api *a, struct writers *out)
{
    (void)a;
    *out = (struct writers){ 0 };
}

static bool users(void *arg, const char *name, void (*seen)(void *seen_arg, const char *id),
                  void *seen_arg)
{
    (void)arg, (void)name;
    if (t.used)
        seen(seen_arg, "c1");
    return true;
}

static bool is_usable(const struct volume_replica *v)
{
    return v->primary;
}

static int setup(void **state)
{
    struct image_store_options images = { .unpack_path = SWARM_UNPACK };
    struct volumes_options o = { .loop = &t.loop, .users = users };
    char dir[96];
    struct sw_err err;

    (void)state;
    t = (__typeof__(t)){ .dir = "/tmp/swarm-test-drivers-XXXXXX" };
    mock_plugin_reset();
    assert_non_null(mkdtemp(t.dir));
    assert_int_equal(uv_loop_init(&t.loop), 0);
    t.api = (struct agent_api){
        .loop = &t.loop, .version = "1", .hostname = "one", .state_dir = t.dir
    };
    images.dir = o.dir = dir;
    (void)snprintf(dir, sizeof(dir), "%s/image", t.dir);
    assert_int_equal(image_store_open(&t.api.images, &t.loop, &images, &err), 0);
    (void)snprintf(dir, sizeof(dir), "%s/volumes", t.dir);
    o.plugins = t.api.plugins = mock_plugins_new(&t.loop);
    assert_int_equal(volumes_new(&t.api.volumes, &o, &err), 0);
    (void)snprintf(t.replica_dir, sizeof(t.replica_dir), "%s/replica", t.dir);
    t.replica = (struct volume_replica){ .path = t.replica_dir,
                                         .peer = "two",
                                         .size_bytes = 64 << 20,
                                         .primary = true,
                                         .is_usable = is_usable };
    assert_int_equal(agent_api_init(&t.api, &err), 0);
    return node_backup_new(&t.backup, &t.api, &err);
}

static int teardown(void **state)
{
    struct sw_err err;

    (void)state;
    node_backup_stop(t.backup);
    volumes_free(t.api.volumes);
    plugins_free(t.api.plugins);
    image_store_close(t.api.images, NULL, NULL);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    node_backup_free(t.backup);
    agent_api_fini(&t.api);
    assert_int_equal(uv_loop_close(&t.loop), 0);
    sw_buf_fini(&t.body);
    mock_plugin_reset();
    problem_reset();
    return sw_remove_tree(t.dir, &err);
}

static void run_once(unsigned turn)
{
    assert_true(turn < 30000);
    (void)uv_run(&t.loop, UV_RUN_NOWAIT);
    (void)usleep(1000);
}

static int ask(const char *method, const char *target, const char *body)
{
    const bool from_leader = strncmp(target, "/nodes/", strlen("/nodes/")) == 0;
    struct answer a;

    answer_ask(&a, from_leader ? t.api.task_router : t.api.router, method, target, body);
    for (unsigned i = 0; a.status == 0 || a.req != NULL; i++)
        run_once(i);
    sw_buf_fini(&t.body);
    t.body = a.body;
    return a.status;
}

/* In @text, a single quote stands for a double one, and "$" for the test's directory. */
static void assert_body_has(const char *text)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf want = SW_BUF_INIT;

    for (const char *c = text; *c != '\0'; c++) {
        if (*c == '$')
            sw_buf_printf(&want, "%s", t.dir);
        else
            sw_buf_add(&want, *c == '\'' ? "\"" : c, 1);
    }
    if (memmem(t.body.data, t.body.len, want.data, want.len) == NULL)
        fail_msg("%s is not in %s", sw_buf_str(&want), sw_buf_str(&t.body));
}

static void put_file(const char *dir, const char *text)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s/file", t.dir, dir);
    struct sw_err err;

    assert_int_equal(sw_dir_make_for(path, 0755, &err), 0);
    assert_int_equal(sw_file_write(path, text, strlen(text), 0644, &err), 0);
}

static void on_done(void *arg, const struct sw_err *err)
{
    (void)arg;
    assert_null(err);
    t.waiting = false;
}

static void wait_for(const struct volume_request *r)
{
    assert_non_null(r);
    t.waiting = true;
    for (unsigned i = 0; t.waiting; i++)
        run_once(i);
}

/* ---- one case for each driver; the volume is always "data" ---- */

static void create_local(void)
{
    assert_int_equal(ask("POST", "/volumes/create", "{\"Name\":\"data\"}"), 201);
    put_file("volumes/data/_data", "local file");
}

static void create_with_plugin(void)
{
    assert_int_equal(ask("POST", "/volumes/create", "{\"Name\":\"data\",\"Driver\":\"disks\"}"),
                     201);
    assert_string_equal(sw_buf_str(&mock_plugin.calls), "Create ");
}

/* The leader's orders create and remove a replicated volume. */
static void publish_replica(void)
{
    put_file("replica", "replicated file");
    volume_replica_publish(t.api.volumes, &t.replica, "data");
}

static void remove_replica(void)
{
    assert_int_equal(ask("DELETE", "/volumes/data?force=1", NULL), 409);
    assert_body_has("remove data: the volume is replicated; remove it on a manager");
    assert_false(volume_replica_is_acquired(t.api.volumes, "data"));
    volume_replica_unpublish(t.api.volumes, &t.replica);
}

static void remove_local(void)
{
    SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf("%s/volumes/data", t.dir);

    assert_int_equal(ask("DELETE", "/volumes/data", NULL), 204);
    assert_int_equal(access(dir, F_OK), -1);
}

static void remove_with_plugin(void)
{
    assert_int_equal(ask("DELETE", "/volumes/data", NULL), 204);
    assert_string_equal(sw_buf_str(&mock_plugin.calls), "Create Mount Unmount Remove ");
}

static const struct driver_case {
    const struct volume_driver *driver;
    const char *name; /* in a mount */
    bool replicated;
    void (*create)(void);
    const char *mounted; /* the end of the path; NULL: the shim mounts the volume */
    const char *listed;
    int export_status;
    const char *exported;
    void (*remove)(void);
} cases[] = {
    { .driver = &volume_driver_local,
      .name = "local",
      .create = create_local,
      .listed = "Z','Driver':'local','Labels':null,'Mountpoint':'$/volumes/data/_data',"
                "'Name':'data','Options':null,'Scope':'local'}]",
      .export_status = 200,
      .exported = "local file",
      .remove = remove_local },
    { .driver = &volume_driver_replicated,
      .name = "replicated",
      .replicated = true,
      .create = publish_replica,
      .mounted = "/replica",
      .listed = "[{'Driver':'replicated','Labels':null,'Mountpoint':'$/replica','Name':'data',"
                "'Options':{'size':'64M'},'Scope':'global',"
                "'Status':{'Role':'primary','Peer':'two'}}]",
      .export_status = 200,
      .exported = "replicated file",
      .remove = remove_replica },
    { .driver = &volume_driver_plugin,
      .name = "disks",
      .create = create_with_plugin,
      .mounted = "/host/data",
      .listed = "Z','Driver':'disks:latest','Labels':null,'Mountpoint':'/host/data',"
                "'Name':'data','Options':null,'Scope':'local'}]",
      .export_status = 400,
      .exported = "volume data belongs to the plugin disks:latest, so its files are not stored",
      .remove = remove_with_plugin },
};

static const struct driver_case *case_of(const struct volume_driver *driver)
{
    size_t i = 0;

    while (i + 1 < SW_ARRAY_LEN(cases) && cases[i].driver != driver)
        i++;
    if (cases[i].driver != driver)
        fail_msg("a row of volume_drivers[] has no case");
    return &cases[i];
}

static Swarm__V1__ContainerSpec *mount_for_container(const struct driver_case *c)
{
    Swarm__V1__ContainerSpec *spec = pb_new(&swarm__v1__container_spec__descriptor);
    Swarm__V1__Mount *m = pb_new(&swarm__v1__mount__descriptor);
    struct sw_err err;

    m->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    m->replicated = c->replicated;
    pb_set_string(&m->source, "data");
    pb_set_string(&m->volume_driver, c->name);
    pb_add(&spec->n_mounts, &spec->mounts, m);
    t.used = true;
    wait_for(volumes_mount(t.api.volumes, spec, "c1", true, on_done, NULL));
    assert_int_equal(volumes_provide(t.api.volumes, spec, NULL, &err), 0);
    assert_string_equal(volume_mount_driver_name(m), c->name);
    assert_int_equal(volume_needs_mount(m), c->mounted != NULL);
    if (c->mounted != NULL)
        assert_non_null(strstr(volume_mounted_path(t.api.volumes, m, "c1"), c->mounted));
    assert_int_equal(volume_replica_is_acquired(t.api.volumes, "data"), c->replicated);
    return spec;
}

static void run_case(const struct driver_case *c)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ContainerSpec *spec = NULL;

    c->create();
    spec = mount_for_container(c);
    assert_ptr_equal(volume_find(t.api.volumes, "data", VOLUME_FOR_COMMAND)->driver, c->driver);
    assert_ptr_equal(volume_find(t.api.volumes, "data", VOLUME_FOR_FILES)->driver, c->driver);

    assert_int_equal(ask("GET", "/volumes", NULL), 200);
    assert_body_has(c->listed);
    assert_int_equal(ask("POST", "/volumes/data/export?pause=0", NULL), c->export_status);
    assert_body_has(c->exported);

    assert_int_equal(ask("DELETE", "/volumes/data?force=1", NULL), 409);
    t.used = false;
    wait_for(volumes_unmount(t.api.volumes, spec, "c1", 20000, on_done, NULL));
    c->remove();
    assert_int_equal(ask("GET", "/volumes/data", NULL), 404);
    assert_int_equal(ask("GET", "/volumes", NULL), 200);
    assert_body_has("'Volumes':[]");
}

static void every_driver_creates_mounts_lists_exports_and_removes(void **state)
{
    (void)state;
    for (size_t i = 0; volume_drivers[i] != NULL; i++)
        (void)case_of(volume_drivers[i]);
    if (geteuid() != 0)
        skip(); /* needs root to confine swarm-unpack */
    for (size_t i = 0; volume_drivers[i] != NULL; i++)
        run_case(case_of(volume_drivers[i]));
}

/* ---- what only local volumes take part in ---- */

static void only_local_volumes_are_pruned_and_measured(void **state)
{
    (void)state;
    create_with_plugin();
    put_file("replica", "replicated file");
    volume_replica_publish(t.api.volumes, &t.replica, "db");
    assert_int_equal(ask("POST", "/volumes/create", "{\"Name\":\"log\"}"), 201);
    assert_int_equal(ask("GET", "/system/df?type=volume", NULL), 200);
    assert_body_has("'Name':'log'");
    assert_null(strstr(sw_buf_str(&t.body), "\"data\""));
    assert_null(strstr(sw_buf_str(&t.body), "\"db\""));
    assert_int_equal(ask("POST", "/v1.41/volumes/prune", NULL), 200);
    assert_body_has("'VolumesDeleted':['log']");
    assert_int_equal(ask("GET", "/volumes/data", NULL), 200);
    assert_int_equal(ask("GET", "/volumes/db", NULL), 200);
}

static void replicated_volume_is_neither_claimed_nor_described(void **state)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__NodeDescription *d = pb_new(&swarm__v1__node_description__descriptor);
    Swarm__V1__VolumeClaim claim = SWARM__V1__VOLUME_CLAIM__INIT;
    const struct volumes_describe_options o = { .max_bytes = 4096 };
    struct sw_err err;

    (void)state;
    create_with_plugin();
    volume_replica_publish(t.api.volumes, &t.replica, "db");
    claim.must_exist = true;
    claim.name = TEXT("db");
    assert_int_equal(volume_check_claim(t.api.volumes, &claim, false, &err), SW_E_PRECONDITION);
    claim.name = TEXT("data");
    assert_int_equal(volume_check_claim(t.api.volumes, &claim, false, &err), 0);
    assert_int_equal(volumes_describe(t.api.volumes, &o, d), 0);
    assert_int_equal(d->n_volumes, 1);
    assert_string_equal(d->volumes[0]->driver, "disks:latest");
}

/* ---- one name, two drivers ---- */

static void name_of_another_driver_is_refused(void **state)
{
    (void)state;
    create_with_plugin();
    volume_replica_publish(t.api.volumes, &t.replica, "db");
    assert_int_equal(ask("POST", "/volumes/create", "{\"Name\":\"data\",\"Driver\":\"local\"}"),
                     409);
    assert_int_equal(ask("POST", "/volumes/create", "{\"Name\":\"db\"}"), 409);
    assert_int_equal(ask("POST", "/volumes/create", "{\"Name\":\"data\"}"), 201);
    assert_body_has("'Driver':'disks:latest'");
    assert_int_equal(ask("POST", "/volumes/create", "{\"Name\":\"log\"}"), 201);
    assert_int_equal(ask("POST", "/volumes/create", "{\"Name\":\"log\",\"Driver\":\"disks\"}"),
                     409);
}

static void replicated_files_take_precedence_only_on_the_primary(void **state)
{
    static const struct {
        bool primary, converting;
        const struct volume_driver *files;
    } roles[] = {
        { false, false, &volume_driver_local },
        { true, true, &volume_driver_local },
        { true, false, &volume_driver_replicated },
    };

    (void)state;
    create_local();
    for (size_t i = 0; i < SW_ARRAY_LEN(roles); i++) {
        t.replica.primary = roles[i].primary;
        t.replica.converting = roles[i].converting;
        publish_replica();
        assert_ptr_equal(volume_find(t.api.volumes, "data", VOLUME_FOR_FILES)->driver,
                         roles[i].files);
        assert_int_equal(ask("GET", "/volumes/data", NULL), 200);
        assert_body_has("'Driver':'local'");
        assert_int_equal(ask("GET", "/nodes/n/captures/plan", NULL), 200);
        assert_body_has("{'Groups':[['data']],'Excluded':[]}");
    }
    remove_local();
    assert_int_equal(ask("GET", "/volumes/data", NULL), 200);
    assert_body_has("'Driver':'replicated'");
}

static void backup_omits_a_standby_and_names_the_volume_of_a_plugin(void **state)
{
    (void)state;
    create_with_plugin();
    t.replica.primary = false;
    volume_replica_publish(t.api.volumes, &t.replica, "db");
    assert_int_equal(ask("POST", "/volumes/create", "{}"), 201);
    assert_body_has("'Labels':{'com.docker.volume.anonymous':''}");
    assert_int_equal(ask("GET", "/nodes/n/captures/plan", NULL), 200);
    assert_body_has("{'Groups':[],'Excluded':[{'Name':'data','Cause':'plugin',"
                    "'Reason':'it belongs to the plugin disks:latest'}]}");
}

#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(every_driver_creates_mounts_lists_exports_and_removes),
        T(only_local_volumes_are_pruned_and_measured),
        T(replicated_volume_is_neither_claimed_nor_described),
        T(name_of_another_driver_is_refused),
        T(replicated_files_take_precedence_only_on_the_primary),
        T(backup_omits_a_standby_and_names_the_volume_of_a_plugin),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
