/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "cli/provision/notice.h"

/* @text has single quotes for double ones. */
static json_t *load(const char *text)
{
    SW_CLEANUP(sw_free_ptr) char *copy = cli_strdup(text);

    for (char *at = copy; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    return json_loads(copy, 0, NULL);
}

/* Checks that the paragraph with @words ends with @names. If that is NULL, there must be no such paragraph. */
static void expect(const char *nodes_text, const char *services_text, const char *words,
                   const char *names)
{
    SW_CLEANUP(strv_fini) struct strv out = { 0 };
    json_auto_t *nodes = load(nodes_text);
    json_auto_t *services = load(services_text);
    const char *found = nullptr;

    assert_true(nodes != nullptr && services != nullptr);
    notice_list(nodes, services, &out);
    for (size_t i = 0; i < out.n; i++) {
        if (strstr(out.v[i], words) != nullptr)
            found = out.v[i];
    }
    if (names == nullptr) {
        assert_null(found);
        return;
    }
    assert_non_null(found);
    assert_string_equal(found + strlen(found) - strlen(names), names);
}

static void every_cluster_is_told_about_joins_and_clones(void **)
{
    expect("[]", "[]", "joins again", "labels and volumes");
    expect("[]", "[]", "clone", "names the command");
}

#define READY "{'ID':'aaaaaaaaaaaaaaa','Description':{'Hostname':'a'},'Status':{'State':'ready'}}"
#define DOWN  "{'ID':'bbbbbbbbbbbbbbb','Description':{'Hostname':'a'},'Status':{'State':'down'}}"

static void nodes_that_are_down_are_named(void **)
{
    expect("[" READY "]", "[]", "upgrade removes", nullptr);
    expect("[" READY "," DOWN "]", "[]", "upgrade removes", ": a (bbbbbbbbbbbb)");
}

static void further_ports_of_a_database_are_named_unless_they_have_an_address(void **)
{
    expect("[]",
           "[{'Spec':{'Name':'mq','Labels':{'swarm.host-ip.81':'*'},'EndpointSpec':{'Ports':["
           "{'Protocol':'tcp','PublishedPort':15672,'TargetPort':15672},"
           "{'Protocol':'tcp','PublishedPort':5672,'TargetPort':5672},"
           "{'Protocol':'tcp','PublishedPort':81,'TargetPort':80},"
           "{'Protocol':'tcp','PublishedPort':82,'TargetPort':80,'HostIP':'127.0.0.1'},"
           "{'Protocol':'udp','TargetPort':53}]}}}]",
           "database", ": mq:15672, mq:53");
    expect("[]",
           "[{'Spec':{'Name':'web','EndpointSpec':{'Ports':["
           "{'Protocol':'tcp','PublishedPort':5432,'TargetPort':80}]}}},"
           "{'Spec':{'Name':'mq','Labels':{'swarm.host-ip':'*'},'EndpointSpec':{'Ports':["
           "{'Protocol':'tcp','TargetPort':5672},{'Protocol':'tcp','TargetPort':15672}]}}}]",
           "database", nullptr);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_cluster_is_told_about_joins_and_clones),
        cmocka_unit_test(nodes_that_are_down_are_named),
        cmocka_unit_test(further_ports_of_a_database_are_named_unless_they_have_an_address),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
