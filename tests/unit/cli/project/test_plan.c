/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/macro.h"
#include "common/rules/name.h"
#include "tests/unit/cli/project/services.h"

#define PROJECT_DIR "/nonexistent/ann/shop"

static json_t *deploy(const char *mounts, json_t *deployed, const char *copies_json)
{
    SW_CLEANUP(project_plan_fini) struct project_plan plan = { .stack = "s", .dir = PROJECT_DIR };
    json_auto_t *copies = json_loads(copies_json, 0, NULL);
    json_t *services = add_services(&plan, mounts);
    const json_t *service;
    const char *name;

    json_object_foreach(deployed, name, service)
    {
        if (json_object_get(services, name) == NULL)
            strv_add(&plan.omitted, name);
    }
    project_plan_apply(&plan, deployed, copies);
    return services;
}

/* @expected: "TARGET=SOURCE:SUBPATH[:ro] " for each mount. */
static void check(const char *mounts, json_t *deployed, const char *copies_json,
                  const char *expected)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_auto_t *services = deploy(mounts, deployed, copies_json);
    const json_t *service, *m;
    const char *name;
    size_t i;

    json_object_foreach(services, name, service)
    {
        json_array_foreach(js_get(service, "Spec." PROJECT_MOUNTS), i, m)
            sw_buf_printf(&text, "%s=%s:%s%s ", js_str(m, "Target"), js_str(m, "Source"),
                          js_str(m, "VolumeOptions.Subpath"), js_bool(m, "ReadOnly") ? ":ro" : "");
    }
    assert_string_equal(sw_buf_str(&text), expected);
}

static void volume_names_are_readable_and_reversible(void **state)
{
    static const char *const cases[][2] = {
        { "./data", "s.data" },
        { "./data/db", "s.data--db" },
        { "./data--db", "s.data__2d-db" },
        { "./pg_data-1", "s.pg_data-1" },
        { "./nginx.conf", "s.nginx.conf" },
        { ".", "s.__project" },
        { "./__project", "s.__5f_project" },
        { "../x", "s...--x" },
        { "..", "s..." },
        { "./a \xc3\xa4", "s.a__20__c3__a4" },
        { "./a/-b", "s.a---b" },
        { "./a-/b", "s.a__2d--b" },
        { "./a.replaced-1", "s.a__2ereplaced-1" },
    };
    static const char *const others[] = { "s_data",  "s2.data",    "s.",
                                          "s..",     "s.a__",      "s.a__00",
                                          "s.--etc", "s.a--..--b", "s.data.replaced-20260101" };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        SW_CLEANUP(sw_free_ptr) char *name = project_volume_name("s", cases[i][0]);
        SW_CLEANUP(sw_free_ptr) char *path = project_volume_path("s", cases[i][1]);

        assert_string_equal(name, cases[i][1]);
        assert_string_equal(path, cases[i][0]);
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(others); i++)
        assert_null(project_volume_path("s", others[i]));
}

static void long_paths_get_distinct_valid_names(void **state)
{
    SW_CLEANUP(sw_free_ptr) char *path = cli_printf("./%0250d", 1);
    SW_CLEANUP(sw_free_ptr) char *first = project_volume_name("s", path);
    SW_CLEANUP(sw_free_ptr) char *second = NULL;
    struct sw_err err;

    (void)state;
    path[251] = '2';
    second = project_volume_name("s", path);
    assert_string_not_equal(first, second);
    assert_int_equal(sw_name_volume(first, &err), 0);
    assert_null(project_volume_path("s", first));
}

static void outermost_writable_path_is_the_volume_for_all(void **state)
{
    (void)state;
    check("a:d/x:/x,b:d:/d,c:d/y:/y:ro,c:d2:/c:ro", NULL, "[]",
          "/x=s.d:files/x /d=s.d:files /y=s.d:files/y:ro /c=:files:ro ");
}

static void volume_below_a_mount_is_nested_unless_covered(void **state)
{
    (void)state;
    check("a:d/x:/x,b:.:/p/:ro", NULL, "[]",
          "/x=s.d--x:files /p/=:files:ro /p/d/x=s.d--x:files:ro ");
    check("b:.:/p:ro,b:d:/p/d", NULL, "[]", "/p=:files:ro /p/d=s.d:files ");
    check("a:d/x:/x,b:.:/p:ro,b:e:/p/d:ro", NULL, "[]",
          "/x=s.d--x:files /p=:files:ro /p/d=:files:ro ");
}

static void data_stays_in_its_volume_when_the_file_changes(void **state)
{
    json_auto_t *deployed = deploy("a:d/db:/db", NULL, "[]");

    (void)state;
    for (int removed = 0; removed < 2; removed++) {
        const char *copies = removed ? "[{\"Name\":\"s.d--db\"},{\"Name\":\"t.d\"}]" : "[]";
        json_t *services = removed ? NULL : deployed;

        check("a:d/db/15:/db", services, copies, "/db=s.d--db:files/15 ");
        check("a:d/db:/db:ro", services, copies, "/db=s.d--db:files:ro ");
        check("a:d:/d", services, copies, "/d=s.d:files /d/db=s.d--db:files ");
    }
}

static bool has_only_files(json_t *deployed, const char *copies_json)
{
    SW_CLEANUP(project_plan_fini) struct project_plan plan = { .stack = "s", .dir = PROJECT_DIR };
    json_auto_t *copies = json_loads(copies_json, 0, NULL);
    json_t *services = add_services(&plan, "a:c:/c:ro");

    project_plan_apply(&plan, deployed, copies);
    json_decref(services);
    assert_int_equal(plan.writable.n + plan.files_only.n, 1);
    return strv_has(&plan.files_only, "s.c");
}

static void mount_that_becomes_read_only_keeps_its_volume(void **state)
{
    const char *unwritten = "[{\"Name\":\"s.c\",\"NoData\":true}]";
    json_auto_t *writable = deploy("a:c:/c", NULL, "[]");
    json_auto_t *deployed = deploy("a:c:/c:ro", writable, unwritten);

    (void)state;
    check("a:c:/c:ro", writable, unwritten, "/c=s.c:files:ro ");
    check("a:c:/c:ro", deployed, unwritten, "/c=s.c:files:ro ");
    check("a:.:/p:ro", deployed, unwritten, "/p=:files:ro ");
    assert_true(has_only_files(writable, unwritten));
    assert_true(has_only_files(deployed, unwritten));
    assert_true(has_only_files(deployed, "[]")); /* the service is stopped */
    assert_false(has_only_files(writable, "[]"));
    assert_false(has_only_files(deployed, "[{\"Name\":\"s.c\"}]"));
    check("a:c:/c:ro", deployed, "[{\"Name\":\"s.c\"},{\"Name\":\"s.c\",\"NoData\":true}]",
          "/c=s.c:files:ro ");
}

static void unwritten_volume_stays_while_a_service_can_write_there(void **state)
{
    json_auto_t *deployed = deploy("a:d/db:/db,b:d/db:/db:ro", NULL, "[]");
    const char *copies = "[{\"Name\":\"s.d--db\",\"NoData\":true}]";

    (void)state;
    check("a:d:/d", deployed, copies, "/d=s.d:files /d/db=s.d--db:files ");
    check("a:d/db/15:/db", deployed, copies, "/db=s.d--db:files/15 ");
    check("b:d/db:/db:ro", deployed, copies, "/db=s.d--db:files:ro ");
}

static void location_of_data_does_not_contain_the_name_of_the_clone(void **state)
{
    (void)state;
    check("a:..:/up,b:d:/d,b:../x:/x", NULL, "[]",
          "/up=s...:files /up/shop/d=s.d:files /d=s.d:files /x=s...:files/x ");
}

static void deployed_bind_mount_is_kept_and_shared(void **state)
{
    SW_CLEANUP(project_plan_fini) struct project_plan on_server = { .dir = "/nonexistent/srv" };
    SW_CLEANUP(project_plan_fini) struct project_plan here = { .dir = PROJECT_DIR };
    json_auto_t *from_server = add_services(&on_server, "a:d:/d");
    json_auto_t *from_here = add_services(&here, "a:d:/d");

    (void)state;
    check("a:d:/d/,a:e:/e,b:d/x:/x:ro", from_server, "[]",
          "/d/=/nonexistent/srv/d: /e=s.e:files /x=/nonexistent/srv/d/x::ro ");
    check("renamed:d:/d,b:d/x:/x", from_server, "[]",
          "/d=/nonexistent/srv/d: /x=/nonexistent/srv/d/x: ");
    check("other:e:/d", from_server, "[]", "/d=s.e:files ");
    check("a:d2:/d", from_here, "[]", "/d=" PROJECT_DIR "/d2: ");
    check("a:d:/moved", from_here, "[]", "/moved=" PROJECT_DIR "/d: ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(volume_names_are_readable_and_reversible),
        cmocka_unit_test(long_paths_get_distinct_valid_names),
        cmocka_unit_test(outermost_writable_path_is_the_volume_for_all),
        cmocka_unit_test(volume_below_a_mount_is_nested_unless_covered),
        cmocka_unit_test(data_stays_in_its_volume_when_the_file_changes),
        cmocka_unit_test(mount_that_becomes_read_only_keeps_its_volume),
        cmocka_unit_test(unwritten_volume_stays_while_a_service_can_write_there),
        cmocka_unit_test(location_of_data_does_not_contain_the_name_of_the_clone),
        cmocka_unit_test(deployed_bind_mount_is_kept_and_shared),
    };

    js_setup();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
