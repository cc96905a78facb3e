/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "common/rules/label.h"
#include "manager/api/service/image_volumes.h"
#include "manager/api/service/mount_labels.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

#define POSTGRES "[\"/var/lib/postgresql/data\"]"

static Swarm__V1__Service *service;
static struct sw_strs found;

static Swarm__V1__Mount *mount(const char *source, const char *target)
{
    Swarm__V1__ContainerSpec *c = service->spec->task->container;
    Swarm__V1__Mount *m = pb_new(&swarm__v1__mount__descriptor);

    m->type = source[0] == '/' ? SWARM__V1__MOUNT__TYPE__BIND : SWARM__V1__MOUNT__TYPE__VOLUME;
    pb_set_string(&m->source, source);
    pb_set_string(&m->target, target);
    pb_add(&c->n_mounts, &c->mounts, m);
    return m;
}

static void begin(const char *name)
{
    pb_free(service);
    service = build_service(name, 1);
}

static void warn(const char *volumes, const Swarm__V1__ServiceSpec *was)
{
    struct view *v = view_new();

    image_volumes_warn(v, volumes, service->spec, was, &found);
    view_free(v);
}

static size_t warnings(const char *volumes)
{
    sw_strs_fini(&found);
    warn(volumes, NULL);
    return found.n;
}

static size_t warnings_for(const char *volumes, const char *source, const char *target)
{
    begin("db");
    (void)mount(source, target);
    return warnings(volumes);
}

static int teardown(void **state)
{
    (void)state;
    pb_free(sw_steal(service));
    sw_strs_fini(&found);
    return 0;
}

static void mount_above_or_beside_the_volume_gets_a_warning_with_the_line_to_add(void **state)
{
    (void)state;
    assert_int_equal(warnings_for(POSTGRES, "rows", "/data"), 1);
    assert_int_equal(warnings_for(POSTGRES, "/srv/db", "/var/lib/postgresql/db"), 1);
    assert_int_equal(
        warnings_for("[\"/var/lib/postgresql\"]", "/srv/db", "/var/lib/postgresql/data"), 1);
    assert_int_equal(warnings_for(POSTGRES, "db-data", "/var/lib/postgresql"), 1);
    assert_string_equal(
        found.v[0], "The image declares VOLUME /var/lib/postgresql/data, and the mount at "
                    "/var/lib/postgresql does not hold what is written there. Each new task "
                    "starts with an empty anonymous volume: add the mount "
                    "\"source=db-data-2,target=/var/lib/postgresql/data\", or the service label "
                    "\"swarm.mount./var/lib/postgresql/data=disposable\".");
    begin("shop_db");
    build_label(service, SW_LABEL_STACK, "shop");
    (void)mount("rows", "/var/lib");
    assert_int_equal(warnings(POSTGRES), 1);
    assert_non_null(strstr(found.v[0], "add the volume \"db-data:/var/lib/postgresql/data\""));
}

static void stateless_and_correct_services_get_none(void **state)
{
    (void)state;
    begin("cache");
    assert_int_equal(warnings("[\"/data\"]"), 0);
    (void)mount("/var/run/docker.sock", "/var/run/docker.sock");
    (void)mount("/srv/redis.conf", "/redis.conf");
    (void)mount("", "/scratch");
    mount("settings", "/data/settings")->read_only = true;
    assert_int_equal(warnings("[\"/data\"]"), 0);
    assert_int_equal(warnings_for("[\"/data/\"]", "rows", "/data"), 0);
    assert_int_equal(warnings_for("[\"/data/configdb\",\"/data/db\"]", "rows", "/data/db"), 0);
    assert_int_equal(warnings_for("[\"/var/cache/nginx\"]", "site", "/var"), 0);
}

static void label_ends_the_warning_and_scaling_does_not_repeat_it(void **state)
{
    (void)state;
    assert_int_equal(warnings_for("[\"/data/db\"]", "rows", "/data"), 1);
    warn("[\"/data/db\"]", service->spec);
    assert_int_equal(found.n, 1);
    build_label(service, "swarm.mount./data/db", "disposable");
    assert_int_equal(warnings("[\"/data/db\"]"), 0);
}

static void unknown_or_malformed_lists_are_ignored(void **state)
{
    static const char *const lists[] = { NULL, "", "{}", "[1]", "[\"/data/\\u001b[2J\"]" };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(lists); i++)
        assert_int_equal(warnings_for(lists[i], "rows", "/data"), 0);
    assert_int_equal(warnings_for("[\"/data/$(id)\"]", "rows", "/data"), 1);
    assert_non_null(strstr(found.v[0], "target=PATH"));
}

static size_t label_warnings(const char *volumes, const char *key, const char *value)
{
    begin("web");
    (void)mount("/srv/shop", "/var/www/uploads");
    build_label(service, key, value);
    sw_strs_fini(&found);
    mount_labels_warn(volumes, service->spec, NULL, &found);
    return found.n;
}

static void label_that_matches_no_mount_and_no_volume_gets_a_warning(void **state)
{
    (void)state;
    assert_int_equal(label_warnings("[]", "swarm.mount./srv/shop/", "backup"), 1);
    assert_string_equal(
        found.v[0],
        "The label swarm.mount./srv/shop/ matches no mount, so it has no effect. It "
        "must end with the path in the container, which is /var/www/uploads for that folder.");
    assert_int_equal(label_warnings(POSTGRES, "swarm.mount./var/www/upload", "disposable"), 1);
    assert_int_equal(label_warnings("[]", "swarm.mount./var/www", "shared"), 1);
    assert_int_equal(label_warnings("[]", "swarm.mount./var/www/uploads/", "backup"), 0);
    assert_int_equal(label_warnings(POSTGRES, "swarm.mount./var/lib/postgresql/data", "backup"), 0);
    assert_int_equal(label_warnings("[]", "swarm.mount.uploads", "backup"), 0);
}

static void label_may_be_for_a_volume_of_an_unknown_image(void **state)
{
    (void)state;
    assert_int_equal(label_warnings(NULL, "swarm.mount./data", "disposable"), 0);
    assert_int_equal(label_warnings(NULL, "swarm.mount./srv/shop", "disposable"), 1);
    assert_int_equal(label_warnings(NULL, "swarm.mount./data", "backup"), 1);
    assert_non_null(strstr(found.v[0], "no effect unless the image has a VOLUME at that path."));
    mount_labels_warn(NULL, service->spec, service->spec, &found);
    assert_int_equal(found.n, 1);
}

static void backup_label_on_a_system_path_gets_a_warning_once(void **state)
{
    (void)state;
    begin("db");
    (void)mount("/var/log", "/data");
    build_label(service, "swarm.mount./data", "backup");
    mount_labels_warn("[]", service->spec, NULL, &found);
    mount_labels_warn("[]", service->spec, service->spec, &found);
    assert_int_equal(found.n, 1);
    assert_non_null(strstr(found.v[0], "has no effect: /var/log is a path of the system"));
}

#define TEST(name) cmocka_unit_test_teardown(name, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(mount_above_or_beside_the_volume_gets_a_warning_with_the_line_to_add),
        TEST(stateless_and_correct_services_get_none),
        TEST(label_ends_the_warning_and_scaling_does_not_repeat_it),
        TEST(unknown_or_malformed_lists_are_ignored),
        TEST(label_that_matches_no_mount_and_no_volume_gets_a_warning),
        TEST(label_may_be_for_a_volume_of_an_unknown_image),
        TEST(backup_label_on_a_system_path_gets_a_warning_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
