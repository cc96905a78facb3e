/* SPDX-License-Identifier: Apache-2.0
 * A manager reads a task's log: its options reach the log reader, and the lines reach the
 * manager. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "agent/cluster/worker/unit.h"
#include "common/base/alloc.h"
#include "proto/pb.h"

static struct {
    struct worker w;
    struct unit unit;
    const struct sw_rpc_stream_cb *cb; /* NULL: the stream has no reader */
    void *reader;
    struct container_log_options asked;
    void (*batch)(struct container_log *log, int status, const struct container_log_entry *entries,
                  size_t n, void *data); /* NULL: no read is pending */
    void *batch_arg;
    bool closed, ended;
    int failed;
    int full; /* the result of sending */
    Swarm__V1__LogsChunk *sent;
} f;

#define LOG    ((struct container_log *)(void *)&f.asked)
#define CTR    ((struct ctr *)(void *)&f.unit)
#define STREAM ((struct sw_rpc_stream *)(void *)&f.cb)

/* ---- fakes of the container and the stream --------------------------------------------------- */

char *ctr_log_attributes(const struct ctr *b)
{
    assert_ptr_equal(b, CTR);
    return sw_strdup("a=b");
}

int ctr_log_open(const struct ctr *b, struct container_log **out,
                 const struct container_log_options *o, struct sw_err *err)
{
    (void)err;
    assert_ptr_equal(b, CTR);
    f.asked = *o;
    *out = LOG;
    return 0;
}

void container_log_next(struct container_log *log,
                        void (*batch)(struct container_log *log, int status,
                                      const struct container_log_entry *entries, size_t n,
                                      void *data),
                        void *data)
{
    assert_ptr_equal(log, LOG);
    assert_null(f.batch);
    f.batch = batch;
    f.batch_arg = data;
}

void container_log_close(struct container_log *log)
{
    assert_ptr_equal(log, LOG);
    f.closed = true;
}

void sw_rpc_stream_set_cb(struct sw_rpc_stream *s, const struct sw_rpc_stream_cb *cb, void *arg)
{
    assert_ptr_equal(s, STREAM);
    f.cb = cb;
    f.reader = arg;
}

int sw_rpc_stream_send_msg(struct sw_rpc_stream *s, const struct ProtobufCMessage *msg,
                           struct sw_err *err)
{
    (void)err;
    assert_ptr_equal(s, STREAM);
    pb_free(f.sent);
    f.sent = pb_clone(msg);
    return f.full;
}

void sw_rpc_stream_end(struct sw_rpc_stream *s)
{
    assert_ptr_equal(s, STREAM);
    f.ended = true;
}

void sw_rpc_stream_fail(struct sw_rpc_stream *s, const struct sw_err *error)
{
    assert_ptr_equal(s, STREAM);
    f.failed = error->code;
}

/* ---- what a manager does --------------------------------------------------------------------- */

static void ask(const Swarm__V1__LogsRequest *q)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;

    worker_on_logs(STREAM, &f.w);
    assert_int_equal(pb_pack(q, &bytes), 0);
    f.cb->on_message(STREAM, bytes.data, bytes.len, f.reader);
}

static void reads(int status, const struct container_log_entry *entries, size_t n)
{
    __typeof__(f.batch) batch = f.batch;

    assert_non_null(batch);
    f.batch = NULL;
    batch(LOG, status, entries, n, f.batch_arg);
}

static int setup(void **state)
{
    (void)state;
    memset(&f, 0, sizeof(f));
    sw_map_init(&f.w.by_key);
    f.unit.ctr = CTR;
    return sw_map_put(&f.w.by_key, 7, &f.unit);
}

static int teardown(void **state)
{
    (void)state;
    pb_free(f.sent);
    sw_map_fini(&f.w.by_key);
    return 0;
}

/* ---- tests ----------------------------------------------------------------------------------- */

static void all_options_reach_the_log_reader(void **state)
{
    Swarm__V1__LogsRequest q = SWARM__V1__LOGS_REQUEST__INIT;

    (void)state;
    q.task = 7;
    q.want_stderr = true;
    q.since_ns = 1700000000000000005;
    q.tail = 20;
    ask(&q);
    assert_true(f.asked.err && !f.asked.out && !f.asked.follow);
    assert_int_equal(f.asked.since_ns, 1700000000000000005);
    assert_int_equal(f.asked.tail, 20);
    f.cb->on_close(STREAM, NULL, f.reader);
    assert_true(f.closed);
    f.batch = NULL;
    q = (Swarm__V1__LogsRequest)SWARM__V1__LOGS_REQUEST__INIT;
    q.task = 7;
    q.want_stdout = q.follow = true;
    q.tail = -1;
    ask(&q);
    assert_true(f.asked.out && !f.asked.err && f.asked.follow);
    assert_int_equal(f.asked.since_ns, 0);
    assert_int_equal(f.asked.tail, -1);
    reads(0, NULL, 0);
    assert_true(f.ended);
    assert_null(f.cb);
}

static void lines_come_with_their_stream_and_time(void **state)
{
    static const struct container_log_entry lines[] = {
        { .stream = CONTAINER_STDOUT, .ns = 3, .p = (const uint8_t *)"out\n", .len = 4 },
        { .stream = CONTAINER_STDERR, .ns = 4, .p = (const uint8_t *)"err", .len = 3 },
    };
    Swarm__V1__LogsRequest q = SWARM__V1__LOGS_REQUEST__INIT;

    (void)state;
    q.task = 7;
    q.details = true;
    ask(&q);
    reads(0, lines, 2);
    assert_string_equal(f.sent->attributes, "a=b");
    assert_int_equal(f.sent->n_messages, 2);
    assert_int_equal(f.sent->messages[0]->stream, 1);
    assert_int_equal(f.sent->messages[0]->timestamp_ns, 3);
    assert_int_equal(f.sent->messages[0]->data.len, 4);
    assert_int_equal(f.sent->messages[1]->stream, 2);
    assert_int_equal(f.sent->messages[1]->timestamp_ns, 4);
    assert_memory_equal(f.sent->messages[1]->data.data, "err", 3);
    reads(-5, NULL, 0);
    assert_int_equal(f.failed, -5);
    assert_true(f.closed && !f.ended);
}

/* Otherwise a log of several gigabytes would be buffered in this node's memory. */
static void reading_pauses_while_the_manager_does_not_read(void **state)
{
    static const struct container_log_entry line = { .p = (const uint8_t *)"x", .len = 1 };
    Swarm__V1__LogsRequest q = SWARM__V1__LOGS_REQUEST__INIT;

    (void)state;
    q.task = 7;
    ask(&q);
    f.full = SW_RPC_FULL;
    reads(0, &line, 1);
    assert_null(f.batch);
    f.full = 0;
    f.cb->on_writable(STREAM, f.reader);
    assert_non_null(f.batch);
    f.cb->on_close(STREAM, NULL, f.reader);
}

static void a_task_of_another_node_is_not_found(void **state)
{
    Swarm__V1__LogsRequest q = SWARM__V1__LOGS_REQUEST__INIT;

    (void)state;
    q.task = 8;
    ask(&q);
    assert_int_equal(f.failed, SW_E_NOT_FOUND);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(all_options_reach_the_log_reader),
        T(lines_come_with_their_stream_and_time),
        T(reading_pauses_while_the_manager_does_not_read),
        T(a_task_of_another_node_is_not_found),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
