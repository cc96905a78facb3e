/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "agent/build/buildkit/status.h"
#include "common/base/buf.h"
#include "common/base/time.h"

static struct sw_buf received;
static char digest[80];

static void on_status(void *arg, const Buildkit__StatusResponse *m)
{
    (void)arg;
    for (size_t i = 0; i < m->n_vertexes; i++) {
        const Buildkit__Vertex *v = m->vertexes[i];

        assert_int_equal(strlen(v->digest), 71);
        (void)snprintf(digest, sizeof(digest), "%s", v->digest);
        sw_buf_printf(&received, "%s%s%s%s%s;", v->name, v->started != NULL ? " begun" : "",
                      v->completed != NULL ? " ended" : "", v->cached ? " cached" : "", v->error);
    }
    for (size_t i = 0; i < m->n_statuses; i++)
        sw_buf_printf(&received, "%s %ld/%ld%s;", m->statuses[i]->id, (long)m->statuses[i]->current,
                      (long)m->statuses[i]->total,
                      m->statuses[i]->completed != NULL ? " done" : "");
    for (size_t i = 0; i < m->n_logs; i++) {
        assert_string_equal(m->logs[i]->vertex, digest);
        sw_buf_printf(&received, "%ld:%.*s;", (long)m->logs[i]->stream, (int)m->logs[i]->msg.len,
                      (const char *)m->logs[i]->msg.data);
    }
    for (size_t i = 0; i < m->n_warnings; i++)
        sw_buf_printf(&received, "%.*s at %s:%d;", (int)m->warnings[i]->short_.len,
                      (const char *)m->warnings[i]->short_.data, m->warnings[i]->info->filename,
                      m->warnings[i]->ranges[0]->start->line);
}

static void assert_received(const char *expected)
{
    assert_string_equal(sw_buf_str(&received), expected);
    sw_buf_clear(&received);
}

static void step_is_sent_in_full_each_time(void **state)
{
    struct status *p = NULL;

    (void)state;
    p = status_new(on_status, NULL);
    status_begin(p, 1, "[1/2] FROM x");
    status_begin(p, 1, "[1/2] FROM x");
    assert_received("[1/2] FROM x begun;");
    status_end(p, 1, true, NULL);
    status_end(p, 1, false, "too late");
    assert_received("[1/2] FROM x begun ended cached;");
    status_begin(p, 2, "[2/2] RUN y");
    status_output(p, 2, 2, "abc", 2);
    status_output(p, 3, 1, "of a step that nobody has heard of", 3);
    status_bar(p, 2, "pulling", 5, 10, false);
    status_bar(p, 2, "pulling", 10, 10, true);
    assert_received("[2/2] RUN y begun;2:ab;pulling 5/10;pulling 10/10 done;");
    status_end_all(p, ": context canceled");
    assert_received("[2/2] RUN y begun ended: context canceled;");
    status_begin(p, 4, "cut within a letter: \xc3"); /* clients reject invalid UTF-8 */
    assert_received("cut within a letter: ? begun;");
    status_free(p);
}

static void progress_bar_updates_are_rate_limited(void **state)
{
    const int64_t begun = sw_mono_ns();
    struct status *p = NULL;
    int64_t sent = 0;

    (void)state;
    p = status_new(on_status, NULL);
    status_begin(p, 1, "load");
    assert_received("load begun;");
    for (uint64_t i = 0; i < 10000; i++) {
        status_bar(p, 1, "files", i, 0, false);
        sent += received.len > 0;
        sw_buf_clear(&received);
    }
    assert_in_range(sent, 1, 1 + (sw_mono_ns() - begun) / (100 * SW_NS_PER_MS));
    status_bar(p, 1, "files", 10000, 0, true);
    assert_received("files 10000/0 done;");
    status_free(p);
}

static void warning_carries_its_line(void **state)
{
    const struct status_source source = { "Dockerfile", "from x", 6 };
    struct status *p = NULL;

    (void)state;
    p = status_new(on_status, NULL);
    status_begin(p, 7, "load");
    status_warning(p, 7, "FROM in small letters", &source, 1);
    assert_received("load begun;FROM in small letters at Dockerfile:1;");
    status_free(p);
}

static void two_builds_have_no_step_in_common(void **state)
{
    struct status *p = NULL;
    char first[80];

    (void)state;
    for (int i = 0; i < 2; i++) {
        memcpy(first, digest, sizeof(first));
        p = status_new(on_status, NULL);
        status_begin(p, 1, "the same");
        status_free(p);
        sw_buf_clear(&received);
    }
    assert_string_not_equal(first, digest);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(step_is_sent_in_full_each_time),
        cmocka_unit_test(progress_bar_updates_are_rate_limited),
        cmocka_unit_test(warning_carries_its_line),
        cmocka_unit_test(two_builds_have_no_step_in_common),
    };
    int r = cmocka_run_group_tests(tests, NULL, NULL);

    sw_buf_fini(&received);
    return r;
}
