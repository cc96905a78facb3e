/* SPDX-License-Identifier: Apache-2.0
 * Which operands are short names, and which volumes other services use. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/cmd/stack/short_names.h"
#include "cli/cmd/stack/stack_volumes.h"

#define ID "0h5kx1d7m3q9v2c8b4n6z0t1y"

static void only_operands_that_name_a_service_are_expanded(void **state)
{
    const char *cp = "[OPTIONS] SERVICE:SRC_PATH|SRC_PATH|- SERVICE:DEST_PATH|DEST_PATH|-";
    const char *run = "[OPTIONS] SERVICE [COMMAND] [ARG...]";

    (void)state;
    assert_int_equal(short_names_length(run, 0, "web.2"), 3);
    assert_int_equal(short_names_length(run, 1, "web"), 0);
    assert_int_equal(short_names_length(run, 5, "web"), 0);
    assert_int_equal(short_names_length("[OPTIONS] [SERVICE|TASK...]", 4, "my_db"), 5);
    assert_int_equal(short_names_length("SERVICE=REPLICAS [SERVICE=REPLICAS...]", 1, "db=3"), 2);
    assert_int_equal(short_names_length("[OPTIONS] IMAGE [COMMAND] [ARG...]", 0, "web"), 0);
    assert_int_equal(short_names_length(cp, 1, "web.1:/tmp"), 3);
    assert_int_equal(short_names_length(cp, 0, "web"), 0);
    assert_int_equal(short_names_length(cp, 0, "web.d/a:b"), 0);
}

static json_t *spec_with(const char *name, const char *stack, const char *source)
{
    return json_pack("{s:s,s:{s:s*},s:{s:{s:[{s:s,s:s}]}}}", "Name", name, "Labels",
                     "com.docker.stack.namespace", stack, "TaskTemplate", "ContainerSpec", "Mounts",
                     "Type", "volume", "Source", source);
}

static void volumes_of_other_services_and_of_their_rollbacks_are_used(void **state)
{
    json_auto_t *services =
        json_pack("[{s:o},{s:o,s:o},{s:o}]", "Spec", spec_with("shop_db", "shop", "shop_rows"),
                  "Spec", spec_with("blog_web", "blog", "new"), "PreviousSpec",
                  spec_with("blog_web", "blog", "shop_media"), "Spec",
                  spec_with("alone", NULL, "shop_part{{.Task.Slot}}-data"));

    (void)state;
    assert_null(stack_volumes_user(NULL, services, "shop", "shop_rows"));
    assert_string_equal(stack_volumes_user(NULL, services, "blog", "shop_rows"), "shop_db");
    assert_string_equal(stack_volumes_user(NULL, services, "shop", "shop_media"), "blog_web");
    assert_string_equal(stack_volumes_user(NULL, services, "shop", "shop_part2-data"), "alone");
    assert_null(stack_volumes_user(NULL, services, "shop", "shop_part2"));
}

static bool may_mount(const char *source, const char *name)
{
    json_auto_t *services = json_pack("[{s:o}]", "Spec", spec_with("blog_db", "blog", source));
    json_auto_t *nodes = json_pack("[{s:s},{s:s}]", "Hostname", "node1", "Hostname", "node2");

    return stack_volumes_user(nodes, services, "shop", name) != NULL;
}

static void template_matches_only_names_that_its_service_can_have(void **state)
{
    (void)state;
    assert_false(may_mount("{{.Service.Name}}-{{.Task.Slot}}", "shop_db-1"));
    assert_true(may_mount("{{.Service.Name}}-{{.Task.Slot}}", "blog_db-1"));
    assert_false(may_mount("{{.Node.ID}}-{{ .Service.Name }}-{{.Task.Slot}}", ID "-shop_db-1"));
    assert_true(may_mount("{{.Node.ID}}-{{ .Service.Name }}-{{.Task.Slot}}", ID "-blog_db-1"));
    assert_false(may_mount("{{.Node.ID}}", "shop_rows"));
    assert_false(may_mount("{{.Task.Slot}}", "shop_rows"));
    assert_false(may_mount("{{.Node.Hostname}}", "shop_rows"));
    assert_true(may_mount("{{.Node.Hostname}}", "node2"));
    assert_false(may_mount("{{.Task.Name}}", "shop_rows"));
    assert_true(may_mount("{{.Task.Name}}", "blog_db.1.abc"));
    assert_true(may_mount("shop{{if .Task.Slot}}_a{{else}}_b{{end}}-data", "shop_b-data"));
    assert_false(may_mount("shop{{if .Task.Slot}}_a{{else}}_b{{end}}-data", "shop_b"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_operands_that_name_a_service_are_expanded),
        cmocka_unit_test(volumes_of_other_services_and_of_their_rollbacks_are_used),
        cmocka_unit_test(template_matches_only_names_that_its_service_can_have),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
