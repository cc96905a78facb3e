/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "manager/api/service/image_volumes.h"
#include "manager/api/service/label_mistakes.h"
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

static size_t warnings(const char *volumes)
{
    sw_strs_fini(&found);
    image_volumes_warn(volumes, service->spec, NULL, &found);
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

static void mount_above_or_beside_the_volume_gets_a_warning(void **state)
{
    (void)state;
    assert_int_equal(warnings_for(POSTGRES, "rows", "/data"), 1);
    assert_int_equal(warnings_for(POSTGRES, "/srv/db", "/var/lib/postgresql/db"), 1);
    assert_int_equal(
        warnings_for("[\"/var/lib/postgresql\"]", "/srv/db", "/var/lib/postgresql/data"), 1);
    assert_int_equal(warnings_for(POSTGRES, "db-data", "/var/lib/postgresql"), 1);
    assert_string_equal(found.v[0],
                        "The image declares VOLUME /var/lib/postgresql/data, and the mount at "
                        "/var/lib/postgresql does not hold what is written there. Each replica "
                        "keeps that in a local volume of its own.");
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
    assert_int_equal(warnings_for("[\"/var/log/nginx\"]", "site", "/var"), 0);
}

static void label_ends_the_warning_and_scaling_does_not_repeat_it(void **state)
{
    (void)state;
    assert_int_equal(warnings_for("[\"/data/db\"]", "rows", "/data"), 1);
    image_volumes_warn("[\"/data/db\"]", service->spec, service->spec, &found);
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
}

/* @text: a part of the refusal, or NULL if there must be none. */
static void expect_refusal(const Swarm__V1__ServiceSpec *was, const char *text)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf lines = SW_BUF_INIT;
    struct view *v = view_new();

    label_mistakes_find(v, service->spec, was, false, &lines);
    view_free(v);
    if (text == NULL)
        assert_string_equal(sw_buf_str(&lines), "");
    else
        assert_non_null(strstr(sw_buf_str(&lines), text));
}

static void mount_label_without_effect_is_refused_unless_it_is_stored(void **state)
{
    static const char *const cases[][3] = {
        { "swarm.mount./srv/shop/", "backup", "not the one on the host" },
        { "swarm.mount./srv/shop", "disposable", "not the one on the host" },
        { "swarm.mount./var/www/upload", "backup", "matches no mount" },
        { "swarm.mount./var/www", "shared", "matches no mount" },
        { "swarm.mount./logs", "backup", "a path of the system" },
        { "swarm.mount./conf", "backup", "read-only" },
        { "swarm.mount./var/www/uploads/", "backup", NULL },
        { "swarm.mount./volume/of/the/image", "disposable", NULL },
    };

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        begin("web");
        (void)mount("/srv/shop", "/var/www/uploads");
        (void)mount("/var/log", "/logs");
        mount("/srv/conf", "/conf")->read_only = true;
        build_label(service, cases[i][0], cases[i][1]);
        expect_refusal(NULL, cases[i][2]);
        expect_refusal(service->spec, NULL);
    }
}

static void mount_cannot_be_moved_away_from_its_backup_label(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *was = NULL;
    Swarm__V1__Mount *m;

    (void)state;
    begin("web");
    m = mount("/srv/shop", "/old");
    build_label(service, "swarm.mount./old", "backup");
    was = pb_clone(service->spec);
    pb_set_string(&m->target, "/new");
    expect_refusal(was, "label swarm.mount./old: matches no mount");
}

#define TEST(name) cmocka_unit_test_teardown(name, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(mount_above_or_beside_the_volume_gets_a_warning),
        TEST(stateless_and_correct_services_get_none),
        TEST(label_ends_the_warning_and_scaling_does_not_repeat_it),
        TEST(unknown_or_malformed_lists_are_ignored),
        TEST(mount_label_without_effect_is_refused_unless_it_is_stored),
        TEST(mount_cannot_be_moved_away_from_its_backup_label),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
