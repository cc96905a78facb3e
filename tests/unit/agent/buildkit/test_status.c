/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "agent/buildkit/status.h"
#include "common/base/buf.h"
#include "common/base/time.h"

static struct sw_buf heard;
static char digest[80];
static struct sw_err err;

static void on_status(void *arg, const Buildkit__StatusResponse *m)
{
    (void)arg;
    for (size_t i = 0; i < m->n_vertexes; i++) {
        const Buildkit__Vertex *v = m->vertexes[i];

        assert_int_equal(strlen(v->digest), 71);
        (void)snprintf(digest, sizeof(digest), "%s", v->digest);
        sw_buf_printf(&heard, "%s%s%s%s%s;", v->name, v->started != NULL ? " begun" : "",
                      v->completed != NULL ? " ended" : "", v->cached ? " cached" : "", v->error);
    }
    for (size_t i = 0; i < m->n_statuses; i++)
        sw_buf_printf(&heard, "%s %ld/%ld%s;", m->statuses[i]->id, (long)m->statuses[i]->current,
                      (long)m->statuses[i]->total,
                      m->statuses[i]->completed != NULL ? " done" : "");
    for (size_t i = 0; i < m->n_logs; i++) {
        assert_string_equal(m->logs[i]->vertex, digest);
        sw_buf_printf(&heard, "%ld:%.*s;", (long)m->logs[i]->stream, (int)m->logs[i]->msg.len,
                      (const char *)m->logs[i]->msg.data);
    }
    for (size_t i = 0; i < m->n_warnings; i++)
        sw_buf_printf(&heard, "%.*s at %s:%d;", (int)m->warnings[i]->short_.len,
                      (const char *)m->warnings[i]->short_.data, m->warnings[i]->info->filename,
                      m->warnings[i]->ranges[0]->start->line);
}

static void hears(const char *expected)
{
    assert_string_equal(sw_buf_str(&heard), expected);
    sw_buf_clear(&heard);
}

static void a_step_is_told_whole_each_time(void **state)
{
    struct status *p = NULL;

    (void)state;
    assert_int_equal(status_new(&p, on_status, NULL, &err), 0);
    status_begin(p, 1, "[1/2] FROM x");
    status_begin(p, 1, "[1/2] FROM x");
    hears("[1/2] FROM x begun;");
    status_end(p, 1, true, NULL);
    status_end(p, 1, false, "too late");
    hears("[1/2] FROM x begun ended cached;");
    status_begin(p, 2, "[2/2] RUN y");
    status_output(p, 2, 2, "abc", 2);
    status_output(p, 3, 1, "of a step that nobody has heard of", 3);
    status_bar(p, 2, "pulling", 5, 10, false);
    status_bar(p, 2, "pulling", 10, 10, true);
    hears("[2/2] RUN y begun;2:ab;pulling 5/10;pulling 10/10 done;");
    status_end_all(p, ": context canceled");
    hears("[2/2] RUN y begun ended: context canceled;");
    status_begin(p, 4, "cut within a letter: \xc3"); /* clients refuse the whole message */
    hears("cut within a letter: ? begun;");
    status_free(p);
}

static void a_bar_is_not_told_for_each_file(void **state)
{
    const int64_t begun = sw_mono_ns();
    struct status *p = NULL;
    int64_t told = 0;

    (void)state;
    assert_int_equal(status_new(&p, on_status, NULL, &err), 0);
    status_begin(p, 1, "load");
    hears("load begun;");
    for (uint64_t i = 0; i < 10000; i++) {
        status_bar(p, 1, "files", i, 0, false);
        told += heard.len > 0;
        sw_buf_clear(&heard);
    }
    assert_in_range(told, 1, 1 + (sw_mono_ns() - begun) / (100 * SW_NS_PER_MS));
    status_bar(p, 1, "files", 10000, 0, true);
    hears("files 10000/0 done;");
    status_free(p);
}

static void a_warning_has_its_line(void **state)
{
    const struct status_source source = { "Dockerfile", "from x", 6 };
    struct status *p = NULL;

    (void)state;
    assert_int_equal(status_new(&p, on_status, NULL, &err), 0);
    status_begin(p, 7, "load");
    status_warning(p, 7, "FROM in small letters", &source, 1);
    hears("load begun;FROM in small letters at Dockerfile:1;");
    status_free(p);
}

static void two_builds_have_no_step_in_common(void **state)
{
    struct status *p = NULL;
    char first[80];

    (void)state;
    for (int i = 0; i < 2; i++) {
        memcpy(first, digest, sizeof(first));
        assert_int_equal(status_new(&p, on_status, NULL, &err), 0);
        status_begin(p, 1, "the same");
        status_free(p);
        sw_buf_clear(&heard);
    }
    assert_string_not_equal(first, digest);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_step_is_told_whole_each_time),
        cmocka_unit_test(a_bar_is_not_told_for_each_file),
        cmocka_unit_test(a_warning_has_its_line),
        cmocka_unit_test(two_builds_have_no_step_in_common),
    };
    int r = cmocka_run_group_tests(tests, NULL, NULL);

    sw_buf_fini(&heard);
    return r;
}
