/* SPDX-License-Identifier: Apache-2.0
 * /volumes and /system/df return the JSON, status codes and messages of dockerd. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/api/api_priv.h"
#include "agent/image/disk.h"
#include "agent/volume/local.h"
#include "common/base/macro.h"
#include "common/io/file.h"
#include "tests/unit/manager/api/answer.h"

#define CREATE(body) "POST", "/volumes/create", body

static struct {
    uv_loop_t loop;
    char dir[64];
    struct image_store *images;
    struct volumes *volumes;
    struct agent_api api;
    bool list_fails;
} t;

static bool users(void *arg, const char *name, void (*seen)(void *seen_arg, const char *id),
                  void *seen_arg)
{
    (void)arg;
    if (strcmp(name, "used") == 0)
        seen(seen_arg, "abc");
    return true;
}

json_t *__wrap_api_container_list(const struct agent_api *a, bool all);
json_t *__wrap_api_container_list(const struct agent_api *a, bool all)
{
    (void)a;
    assert_true(all);
    if (t.list_fails)
        return NULL;
    return json_pack("[{s:s, s:s}]", "Id", "abc", "ImageID", "sha256:1");
}

/* No container uses an image of the store. */
void __wrap_container_view_each(const struct agent_api *a,
                                void (*visit)(void *arg, const struct container_view *b),
                                void *arg);
void __wrap_container_view_each(const struct agent_api *a,
                                void (*visit)(void *arg, const struct container_view *b), void *arg)
{
    (void)a;
    (void)visit;
    (void)arg;
}

/* The build cache is empty. */
int __wrap_api_build_cache_list(const struct agent_api *a, void (*done)(void *arg, json_t *list),
                                void *arg, struct sw_err *err);
int __wrap_api_build_cache_list(const struct agent_api *a, void (*done)(void *arg, json_t *list),
                                void *arg, struct sw_err *err)
{
    (void)a, (void)err;
    done(arg, json_array());
    return 0;
}

static int setup(void **state)
{
    struct image_store_options images = { .unpack_path = "/nosuch" };
    struct volumes_options volumes = { .loop = &t.loop, .users = users };
    char dir[96];
    struct sw_err err;

    (void)state;
    t.list_fails = false;
    strcpy(t.dir, "/tmp/swarm-test-vol-XXXXXX");
    assert_non_null(mkdtemp(t.dir));
    assert_int_equal(uv_loop_init(&t.loop), 0);
    (void)snprintf(dir, sizeof(dir), "%s/image", t.dir);
    images.dir = dir;
    assert_int_equal(image_store_open(&t.images, &t.loop, &images, &err), 0);
    (void)snprintf(dir, sizeof(dir), "%s/volumes", t.dir);
    volumes.dir = dir;
    assert_int_equal(volumes_new(&t.volumes, &volumes, &err), 0);
    t.api = (struct agent_api){ .loop = &t.loop,
                                .version = "1",
                                .state_dir = t.dir,
                                .images = t.images,
                                .volumes = t.volumes };
    return agent_api_init(&t.api, &err);
}

static int teardown(void **state)
{
    struct sw_err err;

    (void)state;
    volumes_free(t.volumes);
    image_store_close(t.images, NULL, NULL);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    agent_api_fini(&t.api);
    assert_int_equal(uv_loop_close(&t.loop), 0);
    (void)disk_remove_tree(t.dir, &err);
    return 0;
}

static void put(const char *path, const char *text)
{
    char whole[256];
    struct sw_err err;

    (void)snprintf(whole, sizeof(whole), "%s/%s", t.dir, path);
    assert_int_equal(sw_dir_make_for(whole, 0755, &err), 0);
    assert_int_equal(sw_file_write(whole, text, strlen(text), 0644, &err), 0);
}

/* Return: the answer's JSON or NULL; json_decref(). */
static json_t *ask(const char *method, const char *target, const char *body, int status)
{
    struct answer a;
    json_t *v;

    answer_ask(&a, t.api.router, method, target, body);
    while (a.status == 0)
        (void)uv_run(&t.loop, UV_RUN_ONCE);
    assert_int_equal(a.status, status);
    v = json_loadb((const char *)a.body.data, a.body.len, 0, NULL);
    sw_buf_fini(&a.body);
    return v;
}

static void assert_error(const char *method, const char *target, const char *body, int status,
                         const char *message)
{
    json_t *v = ask(method, target, body, status);

    assert_string_equal(json_string_value(json_object_get(v, "message")), message);
    json_decref(v);
}

static void volume_json_matches_dockers(void **state)
{
    static const char *const nulls[] = { "Labels", "Options" };
    char want[128];
    json_t *v;

    (void)state;
    v = ask(CREATE("{\"name\":\"vol1\",\"Driver\":\"local\",\"Labels\":{\"a\":\"b\"},"
                   "\"DriverOpts\":{\"type\":\"tmpfs\",\"device\":\"tmpfs\"}}"),
            201);
    assert_int_equal(json_object_size(v), 7);
    (void)snprintf(want, sizeof(want), "%s/volumes/vol1/_data", t.dir);
    assert_string_equal(json_string_value(json_object_get(v, "Mountpoint")), want);
    assert_string_equal(json_string_value(json_object_get(v, "Name")), "vol1");
    assert_string_equal(json_string_value(json_object_get(v, "Driver")), "local");
    assert_string_equal(json_string_value(json_object_get(v, "Scope")), "local");
    assert_int_equal(strlen(json_string_value(json_object_get(v, "CreatedAt"))), 20);
    assert_string_equal(json_string_value(json_object_get(json_object_get(v, "Labels"), "a")), "b");
    assert_string_equal(json_string_value(json_object_get(json_object_get(v, "Options"), "device")),
                        "tmpfs");
    json_decref(v);
    json_decref(ask(CREATE("{\"Name\":\"vol2\"}"), 201));
    v = ask("GET", "/v1.44/volumes/vol2", NULL, 200);
    for (size_t i = 0; i < SW_ARRAY_LEN(nulls); i++)
        assert_true(json_is_null(json_object_get(v, nulls[i])));
    json_decref(v);
    v = ask("GET", "/volumes", NULL, 200);
    assert_int_equal(json_array_size(json_object_get(v, "Volumes")), 2);
    assert_true(json_is_null(json_object_get(v, "Warnings")));
    json_decref(v);
}

static void invalid_requests_get_dockers_errors(void **state)
{
    (void)state;
    assert_error(CREATE("{\"Name\":\"v9\",\"Driver\":\"nodrv\"}"), 404,
                 "create v9: error looking up volume plugin nodrv: plugin \"nodrv\" not found");
    assert_error(
        CREATE("{\"Name\":\"a/b\"}"), 400,
        "create a/b: \"a/b\" includes invalid characters for a local volume name, only "
        "\"[a-zA-Z0-9][a-zA-Z0-9_.-]\" are allowed. If you intended to pass a host directory, use "
        "absolute path");
    assert_error(CREATE("{\"Name\":\"v\",\"ClusterVolumeSpec\":{}}"), 501,
                 "cluster volumes (ClusterVolumeSpec) are not supported by swarmd");
    json_decref(ask(CREATE("{\"Name\":7}"), 400));
    json_decref(ask(CREATE("{\"Labels\":{\"a\":7}}"), 400));
    json_decref(ask(CREATE("[]"), 400));
    assert_error("GET", "/volumes/nosuch", NULL, 404, "get nosuch: no such volume");
    assert_error("DELETE", "/volumes/nosuch", NULL, 404, "get nosuch: no such volume");
    json_decref(ask("DELETE", "/volumes/nosuch?force=1", NULL, 204));
    json_decref(ask(CREATE("{\"Name\":\"used\"}"), 201));
    assert_error("DELETE", "/volumes/used?force=1", NULL, 409,
                 "remove used: volume is in use - [abc]");
    assert_error("GET", "/system/df?type=disk", NULL, 400, "unknown object type: disk");
    assert_error("GET", "/volumes?filters=%7B%22size%22%3A%5B%221%22%5D%7D", NULL, 400,
                 "Invalid filter 'size'");
}

static void volumes_are_filtered(void **state)
{
    static const struct {
        const char *key, *value;
        size_t n;
    } cases[] = {
        { "dangling", "true", 2 }, { "dangling", "0", 1 },  { "driver", "local", 3 },
        { "driver", "nfs", 0 },    { "name", "data", 2 },   { "name", "^data", 1 },
        { "name", "my.data", 1 },  { "label", "a", 2 },     { "label", "a=b", 1 },
        { "label", "a=", 0 },      { "name", "nosuch", 0 },
    };

    (void)state;
    json_decref(ask(CREATE("{\"Name\":\"used\"}"), 201));
    json_decref(ask(CREATE("{\"Name\":\"data\",\"Labels\":{\"a\":\"b\"}}"), 201));
    json_decref(ask(CREATE("{\"Name\":\"my.data\",\"Labels\":{\"a\":\"c\"}}"), 201));
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        char target[128];
        json_t *v;

        (void)snprintf(target, sizeof(target),
                       "/volumes?filters=%%7B%%22%s%%22%%3A%%5B%%22%s%%22%%5D%%7D", cases[i].key,
                       cases[i].value);
        v = ask("GET", target, NULL, 200);
        assert_int_equal(json_array_size(json_object_get(v, "Volumes")), cases[i].n);
        json_decref(v);
    }
}

/* Return: the number of volumes removed. */
static size_t prune(const char *version, const char *filters, json_int_t bytes)
{
    char target[128];
    json_t *v;
    size_t n;

    (void)snprintf(target, sizeof(target), "/%s/volumes/prune?filters=%s", version, filters);
    v = ask("POST", target, NULL, 200);
    assert_true(json_is_array(json_object_get(v, "VolumesDeleted")));
    assert_int_equal(json_integer_value(json_object_get(v, "SpaceReclaimed")), bytes);
    n = json_array_size(json_object_get(v, "VolumesDeleted"));
    json_decref(v);
    return n;
}

static void prune_keeps_named_used_and_filtered_volumes(void **state)
{
    (void)state;
    json_decref(ask(CREATE("{\"Name\":\"used\"}"), 201));
    json_decref(ask(CREATE("{\"Name\":\"data\",\"Labels\":{\"a\":\"b\"}}"), 201));
    json_decref(ask(CREATE("{\"Name\":\"more\"}"), 201));
    json_decref(ask(CREATE("{}"), 201));
    put("volumes/data/_data/file", "1234567");
    assert_int_equal(prune("v1.44", "", 0), 1);
    assert_int_equal(prune("v1.44", "", 0), 0);
    assert_int_equal(
        prune("v1.44", "%7B%22all%22%3A%5B%221%22%5D,%22label!%22%3A%5B%22a%22%5D%7D", 0), 1);
    assert_int_equal(
        prune("v1.44", "%7B%22all%22%3A%5B%221%22%5D,%22label%22%3A%5B%22a=c%22%5D%7D", 0), 0);
    assert_int_equal(prune("v1.41", "", 7), 1);
    assert_int_equal(local_volumes_count(t.volumes), 1);
}

static void disk_usage_is_reported_by_type(void **state)
{
    json_t *v;
    const json_t *one;

    (void)state;
    json_decref(ask(CREATE("{\"Name\":\"used\"}"), 201));
    json_decref(ask(
        CREATE("{\"Name\":\"fast\",\"DriverOpts\":{\"type\":\"tmpfs\",\"device\":\"x\"}}"), 201));
    put("volumes/used/_data/file", "1234567");
    put("containers/abc/upper/etc/file", "123");
    v = ask("GET", "/system/df", NULL, 200);
    assert_int_equal(json_array_size(json_object_get(v, "Volumes")),
                     1); /* the tmpfs volume is not stored on this disk */
    one = json_object_get(json_array_get(json_object_get(v, "Volumes"), 0), "UsageData");
    assert_int_equal(json_integer_value(json_object_get(one, "Size")), 7);
    assert_int_equal(json_integer_value(json_object_get(one, "RefCount")), 1);
    one = json_array_get(json_object_get(v, "Containers"), 0);
    assert_int_equal(json_integer_value(json_object_get(one, "SizeRw")), 3);
    assert_int_equal(json_integer_value(json_object_get(one, "SizeRootFs")), 3);
    assert_true(json_is_array(json_object_get(v, "Images")));
    assert_true(json_is_array(json_object_get(v, "BuildCache")));
    json_decref(v);
    v = ask("GET", "/system/df?type=volume&type=build-cache", NULL, 200);
    assert_int_equal(json_array_size(json_object_get(v, "Volumes")), 1);
    assert_true(json_is_null(json_object_get(v, "Images")));
    assert_true(json_is_null(json_object_get(v, "Containers")));
    json_decref(v);
}

static void failed_container_list_is_not_taken_for_an_empty_one(void **state)
{
    (void)state;
    t.list_fails = true;
    json_decref(ask("GET", "/volumes", NULL, 500));
    json_decref(ask("GET", "/volumes/anonymous", NULL, 500));
    json_decref(ask("DELETE", "/volumes/anonymous?force=1", NULL, 500));
    json_decref(ask("GET", "/system/df", NULL, 500));
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(volume_json_matches_dockers),    T(invalid_requests_get_dockers_errors),
        T(volumes_are_filtered),           T(prune_keeps_named_used_and_filtered_volumes),
        T(disk_usage_is_reported_by_type), T(failed_container_list_is_not_taken_for_an_empty_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
