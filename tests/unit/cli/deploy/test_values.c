/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "cli/deploy/read/values.h"
#include "common/base/macro.h"
#include "tests/unit/cli/deploy/quoted.h"

#define A(after, until) "{'variables':{'A':[" #after "," #until "]}}"
#define SET             "{'variables':{'A':true}}"
#define EMPTY           "{'variables':{'A':'f:1'}}"
#define RUNS(n)         "{'Revision':" #n "}"
#define WITHDRAWN_TO(n) "{'Revision':" #n ",'State':'withdrawn'}"
#define BACK_TO(n)      "{'Revision':5,'Revisions':[{'Number':5,'Restores':" #n "}]}"
#define REMOVED         "{'State':'removed'}"

static void lost_values_are_found_and_the_others_remembered(void **)
{
    static const struct {
        const char *name, *record, *stored, *uses, *lost, *remembered;
    } rows[] = {
        { "a first deploy", "{}", nullptr, SET, "{}", A(0, 0) },
        { "the first one after 2.0", RUNS(2), nullptr, SET, "{}", A(0, 0) },
        { "a default from the start", "{}", nullptr, EMPTY, "{}", "{}" },
        { "the same again", RUNS(2), A(0, 0), SET, "{}", A(0, 0) },
        { "a lost value", RUNS(2), A(0, 0), EMPTY, EMPTY, A(0, 2) },
        { "no longer used", RUNS(2), A(0, 0), "{}", "{}", A(0, 0) },
        { "a new value", RUNS(2), "{}", SET, "{}", A(2, 0) },
        { "new and lost", RUNS(3), A(2, 0), EMPTY, EMPTY, A(2, 3) },
        { "new without a new revision, and lost", RUNS(2), A(2, 0), EMPTY, EMPTY, A(1, 2) },
        { "new and withdrawn", WITHDRAWN_TO(2), A(2, 0), EMPTY, "{}", A(2, 2) },
        { "and deployed without it", RUNS(2), A(2, 2), EMPTY, "{}", A(2, 2) },
        { "new and rolled back", BACK_TO(2), A(2, 0), EMPTY, "{}", A(2, 5) },
        { "given up", RUNS(3), A(0, 2), EMPTY, "{}", A(0, 2) },
        { "given up without a new revision", RUNS(2), A(0, 2), EMPTY, "{}", A(0, 2) },
        { "given again", RUNS(3), A(0, 2), SET, "{}", A(3, 0) },
        { "given up and withdrawn", WITHDRAWN_TO(2), A(0, 2), EMPTY, EMPTY, A(0, 2) },
        { "a later withdrawal", WITHDRAWN_TO(3), A(0, 2), EMPTY, "{}", A(0, 2) },
        { "given up and rolled back", BACK_TO(2), A(0, 2), EMPTY, EMPTY, A(0, 5) },
        { "and given up again", BACK_TO(2), A(0, 5), EMPTY, "{}", A(0, 5) },
        { "a later rollback", BACK_TO(3), A(0, 2), EMPTY, "{}", A(0, 2) },
        { "a removed stack", REMOVED, A(7, 0), EMPTY, EMPTY, "{}" },
        { "its revisions begin again", REMOVED, A(7, 0), SET, "{}", A(0, 0) },
        { "given up before the removal", REMOVED, A(0, 2), EMPTY, "{}", "{}" },
        { "a missing file", RUNS(2), "{'./a.env':{'A':[0,0],'B':[0,0]}}", "{'./a.env':'f:1'}",
          "{'./a.env':{'A':'f:1','B':'f:1'}}", "{'./a.env':{'A':[0,2],'B':[0,2]}}" },
        { "a deleted line", RUNS(2), "{'./a.env':{'A':[0,0]}}", "{'./a.env':{'B':true}}", "{}",
          "{'./a.env':{'A':[0,0],'B':[2,0]}}" },
        { "the same name in another file", RUNS(2), "{'./a.env':{'A':[0,0]}}",
          "{'./a.env':{'A':'f:1'},'./b.env':{'A':true}}", "{'./a.env':{'A':'f:1'}}",
          "{'./a.env':{'A':[0,2]},'./b.env':{'A':[2,0]}}" },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        json_auto_t *record = quoted(rows[i].record);
        json_auto_t *uses = quoted(rows[i].uses);
        size_t n_omitted;

        if (rows[i].stored != nullptr)
            js_set(record, "Inputs.Values", quoted(rows[i].stored));
        assert_quoted(rows[i].name, values_lost(record, uses), rows[i].lost);
        assert_quoted(rows[i].name, values_remember(record, uses, &n_omitted), rows[i].remembered);
        assert_int_equal(n_omitted, 0);
    }
}

static void names_in_use_come_first_when_there_is_no_room(void **)
{
    json_auto_t *record =
        quoted("{'Revision':1,'Inputs':{'Values':{'variables':{'NO_LONGER_IN_USE':[0,0]}}}}");
    json_auto_t *uses = json_object();
    json_auto_t *values = nullptr;
    size_t n_omitted;

    for (int i = 0; i < 3000; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = cli_printf("variables.NAME_%04d", i);

        js_set_bool(uses, name, true);
    }
    values = values_remember(record, uses, &n_omitted);
    assert_in_range(json_dumpb(values, nullptr, 0, JSON_COMPACT), VALUES_BYTES_MAX - 20,
                    VALUES_BYTES_MAX);
    assert_int_equal(js_len(values, "variables") + n_omitted, 3000);
    assert_null(js_get(values, "variables.NO_LONGER_IN_USE"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lost_values_are_found_and_the_others_remembered),
        cmocka_unit_test(names_in_use_come_first_when_there_is_no_room),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
