/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "cli/provision/notice.h"

#define FOR_ALL 3 /* the metadata service, the visualizer and deploys */

#define MOUNTING(name, rest, mount)                                                                \
    "{'Spec':{'Name':'" name "'," rest "'TaskTemplate':{'ContainerSpec':{'Mounts':[" mount "]}}}}"
#define VOLUME "{'Type':'volume','Source':'data','Target':'/data'}"
#define NFS                                                                                        \
    "{'Type':'volume','Source':'nfs','VolumeOptions':{'DriverConfig':{'Options':{'type':'nfs'}}}}"

/* @text has single quotes for double ones. */
static json_t *load(const char *text)
{
    SW_CLEANUP(sw_free_ptr) char *copy = cli_strdup(text);

    for (char *at = copy; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    return json_loads(copy, 0, NULL);
}

/* @expected: for each paragraph, a word of it and then the names at its end */
static void expect(const char *cluster_text, const char *services_text, const char *const *expected)
{
    SW_CLEANUP(strv_fini) struct strv out = { 0 };
    json_auto_t *cluster = load(cluster_text);
    json_auto_t *services = load(services_text);
    size_t n = 0;

    assert_non_null(services);
    notice_list(cluster, services, &out);
    for (; expected[2 * n] != NULL; n++) {
        assert_true(n < out.n);
        assert_non_null(strstr(out.v[n], expected[2 * n]));
        assert_non_null(strstr(out.v[n], ": "));
        assert_string_equal(out.v[n] + strlen(out.v[n]) - strlen(expected[2 * n + 1]),
                            expected[2 * n + 1]);
    }
    assert_int_equal(out.n, n + FOR_ALL);
}
#define EXPECT(cluster, services, ...)                                                             \
    expect(cluster, services, (const char *[]){ __VA_ARGS__, NULL })

static void volumes_are_named_unless_a_setting_decides(void **state)
{
    const char *services = "[" MOUNTING("db", "", VOLUME "," VOLUME) "," MOUNTING(
        "cache", "'Labels':{'swarm.lost-volume':'new'},", VOLUME) "]";

    (void)state;
    EXPECT("{}", services, "wait", ": db", "drain", ": db", "health", ": db, cache");
    EXPECT("{'InitialDrainVolume':'move'}", services, "wait", ": db", "health", ": db, cache");
    EXPECT("{'Spec':{'Labels':{'swarm.lost-volume':'1h','swarm.drain-volume':'leave'}}}", services,
           "health", ": db, cache");
}

static void one_replica_on_network_storage_is_named(void **state)
{
    (void)state;
    EXPECT("{}",
           "[" MOUNTING("one", "'Mode':{'Replicated':{'Replicas':1}},",
                        NFS) "," MOUNTING("two", "'Mode':{'Replicated':{'Replicas':2}},", NFS) "]",
           "exclusive", ": one", "health", ": one, two");
}

static void start_first_with_data_is_named(void **state)
{
    (void)state;
    EXPECT("{}",
           "[" MOUNTING("db", "'UpdateConfig':{'Order':'start-first'},", "{'Type':'bind'}") "]",
           "health", ": db", "start-first", ": db");
}

static void ports_without_an_address_are_named(void **state)
{
    (void)state;
    EXPECT("{}",
           "[{'Spec':{'Name':'a','Labels':{'swarm.host-ip.81':'*'},'EndpointSpec':{'Ports':["
           "{'Protocol':'tcp','PublishedPort':16379,'TargetPort':6379},"
           "{'Protocol':'tcp','PublishedPort':5432,'TargetPort':5432,'HostIP':'127.0.0.1'},"
           "{'Protocol':'tcp','PublishedPort':81,'TargetPort':80},"
           "{'Protocol':'tcp','PublishedPort':8080,'TargetPort':80}]}}}]",
           "databases", ": a:16379", "firewall", ": a:8080");
}

static void wrong_labels_are_named(void **state)
{
    (void)state;
    EXPECT(
        "{}",
        "[{'Spec':{'Name':'a','Labels':{'swarm.hostip':'127.0.0.1','swarm.cronjob.enable':'true'},"
        "'TaskTemplate':{'ContainerSpec':{'Labels':{'swarm.cron':'@daily'}}}}}]",
        "labels", ": a (swarm.hostip), a (swarm.cron)");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(volumes_are_named_unless_a_setting_decides),
        cmocka_unit_test(one_replica_on_network_storage_is_named),
        cmocka_unit_test(start_first_with_data_is_named),
        cmocka_unit_test(ports_without_an_address_are_named),
        cmocka_unit_test(wrong_labels_are_named),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
