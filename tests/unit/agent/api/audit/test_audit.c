/* SPDX-License-Identifier: Apache-2.0
 * What the audit log records of a request, and how its files are bounded and read. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#include "agent/api/audit/audit.h"
#include "agent/api/audit/record.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/http/docker.h"
#include "common/http/object_name.h"
#include "common/http/peer.h"
#include "common/io/remove.h"

static struct {
    uv_loop_t loop;
    char dir[32];
    struct audit *audit;
    struct http_router *router;
    struct http_peer peer;
    struct http_request *req; /* as the handler got it */
    json_t *lines;            /* of the last read, newest first */
    bool read;
    struct sw_err err;
} f;

static void handle(struct http_request *req, void *arg)
{
    (void)arg;
    f.req = req;
}

static void start(int64_t max_bytes)
{
    const struct audit_options o = { &f.loop, f.dir, "node1", NULL, max_bytes };

    assert_int_equal(audit_new(&f.audit, &o, &f.err), 0);
    audit_watch_clients(f.audit, f.router);
}

static void stop(void)
{
    audit_stop(f.audit);
    uv_run(&f.loop, UV_RUN_DEFAULT);
    audit_free(f.audit);
}

static int setup(void **state)
{
    static const struct http_route any = { "*", "/{path:.*}", handle, HTTP_BODY_STREAM, 0 };

    (void)state;
    memset(&f, 0, sizeof(f));
    strcpy(f.dir, "/tmp/swarm-audit-XXXXXX");
    assert_non_null(mkdtemp(f.dir));
    uv_loop_init(&f.loop);
    assert_int_equal(
        http_router_new(&f.router, &(struct http_router_options){ .engine = true }, &f.err), 0);
    assert_int_equal(http_router_add(f.router, &any, 1, NULL, &f.err), 0);
    f.peer = (struct http_peer){ .kind = HTTP_PEER_TLS, .address = "10.0.0.5", .name = "ci" };
    start(AUDIT_BYTES_MIN);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    stop();
    json_decref(f.lines);
    http_router_free(f.router);
    assert_int_equal(uv_loop_close(&f.loop), 0);
    return sw_remove_tree(f.dir, &f.err);
}

static void op_start(void *transport, const struct http_answer_head *head)
{
    (void)transport;
    sw_free(head->body);
}

static size_t op_write(void *transport, const void *data, size_t len)
{
    (void)transport, (void)data, (void)len;
    return 0;
}

static void op_read(void *transport, bool on)
{
    (void)transport, (void)on;
}

static void op_end(void *transport, enum http_end how)
{
    (void)transport, (void)how;
}

static void identify(void *transport, struct http_peer *out)
{
    (void)transport;
    *out = f.peer;
}

/* Every request tries to choose its author, and carries credentials. */
static struct http_request *request(const char *method, const char *target)
{
    static const struct http_exchange_ops ops = { op_start, op_write, op_read, op_end };
    static const struct http_header headers[] = { { "x-swarm-author", "mallory" },
                                                  { DOCKER_AUTH_HEADER, "SECRET" },
                                                  { DOCKER_AUTHOR_HEADER, "mallory" } };
    const struct http_exchange_head head = { .method = method,
                                             .target = target,
                                             .headers = headers,
                                             .n_headers = 3,
                                             .can_hijack = true,
                                             .identify = identify };
    struct http_request *req;

    assert_int_equal(http_exchange_new(&req, f.router, &head, &ops, NULL, &f.err), 0);
    assert_ptr_equal(req, f.req);
    return req;
}

static void on_read(void *arg, struct sw_buf *json, const struct sw_err *err)
{
    (void)arg;
    json_decref(f.lines);
    f.lines = err == NULL ? json_loads(sw_buf_str(json), 0, NULL) : NULL;
    f.read = true;
}

static size_t read_log(struct audit_query q)
{
    f.read = false;
    assert_int_equal(audit_read(f.audit, &q, on_read, NULL, &f.err), 0);
    while (!f.read)
        uv_run(&f.loop, UV_RUN_ONCE);
    return json_array_size(f.lines);
}

static size_t read_all(void)
{
    return read_log((struct audit_query){ .max_lines = 100000 });
}

static const char *member(size_t age, const char *key)
{
    const char *text = json_string_value(json_object_get(json_array_get(f.lines, age), key));

    return text != NULL ? text : "";
}

static const char *path_in_log(const char *name)
{
    static char path[64];

    (void)snprintf(path, sizeof(path), "%s/audit%s", f.dir, name);
    return path;
}

static void assert_newest(const char *expected)
{
    char *text;

    (void)read_all();
    assert_int_equal(json_object_del(json_array_get(f.lines, 0), "Time"), 0);
    text = json_dumps(json_array_get(f.lines, 0), JSON_COMPACT);
    for (char *c = text; *c != '\0'; c++)
        *c = *c == '"' ? '\'' : *c;
    assert_string_equal(text, expected);
    free(text);
}

static void unknown_changes_and_reads_of_data_are_logged(void **state)
{
    (void)state;
    assert_true(audit_is_logged("POST", "/a/future/route"));
    assert_true(audit_is_logged("PATCH", "/containers/c/wait"));
    assert_true(audit_is_logged("POST", "/containers/a/b/wait"));
    assert_true(audit_is_logged("GET", "/containers/c/archive"));
    assert_true(audit_is_logged("GET", "/images/team/web:1/get"));
    assert_false(audit_is_logged("POST", "/containers/c/wait"));
    assert_false(audit_is_logged("HEAD", "/containers/c/archive"));
    assert_false(audit_is_logged("GET", "/services"));
    assert_true(audit_only_reads("POST", "/volumes/v/export"));
    assert_true(audit_only_reads("POST", "/nodes/n/volumes/v/export"));
    assert_false(audit_only_reads("POST", "/volumes/v/import"));
}

static void stack_is_named_and_its_dry_runs_are_not_logged(void **state)
{
    (void)state;
    http_reply_empty(request("POST", "/stacks/shop/deploy?dry-run=1"), 200);
    http_reply_empty(request("POST", "/stacks/shop/rollback?dry-run=1"), 200);
    assert_int_equal(read_all(), 0);
    http_reply_empty(request("POST", "/v1.44/stacks/shop/deploy?dry-run=0"), 200);
    http_reply_empty(request("DELETE", "/stacks/blog?dry-run=1"), 200);
    assert_int_equal(read_all(), 2);
    assert_string_equal(member(0, "Name"), "blog");
    assert_string_equal(member(1, "Name"), "shop");
}

static void line_names_all_services_whose_logs_are_read(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf ids = SW_BUF_INIT;

    (void)state;
    sw_buf_puts(&url, "/services/a/logs?stdout=1");
    for (int i = 0; i < 50; i++) {
        sw_buf_printf(&url, "&with=%025d", i);
        sw_buf_printf(&ids, "%s%025d", i > 0 ? "," : "", i);
    }
    http_reply_empty(request("GET", sw_buf_str(&url)), 200);
    assert_int_equal(read_all(), 1);
    assert_string_equal(json_string_value(json_object_get(
                            json_object_get(json_array_get(f.lines, 0), "Query"), "with")),
                        sw_buf_str(&ids));
}

static void client_cannot_choose_its_author(void **state)
{
    (void)state;
    assert_string_equal(http_author(request("DELETE", "/services/web")),
                        "certificate \"ci\" from 10.0.0.5 on node1");
    assert_string_equal(http_header(f.req, DOCKER_AUTH_HEADER), "SECRET");
    assert_string_equal(http_headers(f.req, &(size_t){ 0 })[0].name, DOCKER_AUTHOR_HEADER);
    http_reply_empty(f.req, 200);
    assert_null(http_author(request("GET", "/services")));
    http_reply_empty(f.req, 200);
    assert_int_equal(read_all(), 1);
    stop();
    start(0);
    f.peer = (struct http_peer){ .kind = HTTP_PEER_UNIX, .uid = 3999999999u };
    assert_string_equal(http_author(request("DELETE", "/services/web")),
                        "unknown process of uid 3999999999 on node1");
    http_reply_empty(f.req, 200);
}

static void line_has_names_and_the_created_id_but_no_secrets(void **state)
{
    (void)state;
    f.peer = (struct http_peer){ .kind = HTTP_PEER_UNIX };
    http_reply_json(
        request("POST", "/v1.44/build?t=a&t=b&pause=1&buildargs=SECRET&remote=SECRET&new=SECRET"),
        201, json_pack("{s:s,s:s}", "Id", "abc", "Token", "SECRET"));
    assert_newest("{'Method':'POST','Path':'/build','Query':{'t':'a,b','pause':'1'},"
                  "'Author':'unknown process "
                  "of root on node1',"
                  "'Client':{'Type':'unknown','UID':0,'User':'root'},'Status':201,'ID':'abc',"
                  "'Result':'ok'}");
    http_reply_error(request("DELETE", "/x/https://h/SECRET?name=http://u:SECRET@h"), 404,
                     "SECRET");
    assert_newest("{'Method':'DELETE','Path':'/x/https://...','Query':{'name':'http://...'},"
                  "'Author':'unknown process of root on "
                  "node1','Client':{'Type':'unknown','UID':0,'User':'root'},"
                  "'Status':404,'Result':'failed'}");
}

static bool name_everything_db(void *arg, const struct http_request *req, char *out, size_t size)
{
    (void)arg, (void)req;
    (void)snprintf(out, size, "db");
    return true;
}

static void line_has_the_name_of_the_object_unless_it_is_a_url(void **state)
{
    (void)state;
    http_set_object_name(request("POST", "/alerts/create"), "https://example.com/SECRET");
    http_reply_empty(f.req, 400);
    audit_resolve_names(f.audit, name_everything_db, NULL);
    http_set_object_name(request("POST", "/services/create"), "shop_web.v-2");
    http_reply_empty(f.req, 201);
    http_exchange_gone(request("POST", "/containers/0123/stop"));
    http_abort(f.req);
    assert_int_equal(read_all(), 3);
    assert_string_equal(member(2, "Name"), "");
    assert_string_equal(member(1, "Name"), "shop_web.v-2");
    assert_string_equal(member(0, "Name"), "db");
}

static void quotes_line_breaks_and_invalid_utf8_stay_text(void **state)
{
    (void)state;
    strcpy(f.peer.name, "a\r\nX: \"<b>\xff");
    assert_string_equal(http_author(request("DELETE", "/volumes/%22%7D%0A%1B%FF%C3%A9")),
                        "certificate \"a\\x0d\\x0aX: \"<b>\\xff\" from 10.0.0.5 on node1");
    http_reply_empty(f.req, 204);
    assert_int_equal(read_all(), 1);
    assert_string_equal(member(0, "Path"), "/volumes/\"}\\x0a\\x1b\\xff\xc3\xa9");
}

static void result_of_a_stream_is_known_at_its_end(void **state)
{
    (void)state;
    http_stream_start(request("POST", "/images/create"), 200, NULL);
    assert_int_equal(read_all(), 0);
    (void)http_stream_json(f.req, json_pack("{s:{}}", "errorDetail"));
    http_stream_end(f.req);
    http_stream_start(request("POST", "/images/create"), 200, NULL);
    http_exchange_gone(f.req);
    http_stream_end(f.req);
    http_exchange_gone(request("POST", "/containers/c/stop"));
    http_reply_empty(f.req, 204);
    http_hijack(request("POST", "/exec/e/start"), NULL);
    assert_int_equal(read_all(), 4);
    http_abort(f.req);
    assert_int_equal(read_all(), 4);
    assert_string_equal(member(3, "Result"), "failed");
    assert_string_equal(member(2, "Result"), "interrupted");
    assert_string_equal(member(1, "Result"), "ok");
    assert_string_equal(member(0, "Result"), "ok");
}

static void post_numbered(int first, int n)
{
    char target[32];

    for (int i = first; i < first + n; i++) {
        (void)snprintf(target, sizeof(target), "/%d", i);
        http_reply_empty(request("POST", target), 204);
    }
}

static void files_are_bounded_and_keep_the_newest_lines_in_order(void **state)
{
    static const char *const names[] = { "/audit.log", "/audit.log.1", "/audit.log.2",
                                         "/audit.log.3" };
    struct stat st;
    size_t n;

    (void)state;
    post_numbered(1, 1000);
    n = read_all();
    assert_in_range(n, 200, 400);
    for (size_t age = 0; age < n; age++)
        assert_int_equal(strtol(member(age, "Path") + 1, NULL, 10), 1000 - age);
    for (size_t i = 0; i < 4; i++) {
        assert_int_equal(stat(path_in_log(names[i]), &st), 0);
        assert_in_range(st.st_size, 1, AUDIT_BYTES_MIN / 4);
        assert_int_equal(st.st_mode & 0777, 0600);
    }
    assert_int_equal(stat(path_in_log("/audit.log.4"), &st), -1);
    assert_int_equal(read_log((struct audit_query){ .max_lines = 3 }), 3);
    assert_int_equal(read_log((struct audit_query){ .until_ns = 1, .max_lines = 3 }), 0);
    assert_int_equal(read_log((struct audit_query){ INT64_MAX, 0, 3 }), 0);
}

/* The loop does not run, so the first job does not end, as if the disk were hung. */
static void lines_that_do_not_fit_into_the_queue_are_counted(void **state)
{
    size_t n;

    (void)state;
    stop();
    start(32 << 20);
    post_numbered(1, 6000);
    n = read_all() - 1;
    assert_in_range(n, 1000, 5999);
    assert_int_equal(json_integer_value(json_object_get(json_array_get(f.lines, 0), "Lost")),
                     6000 - n);
}

static void lines_that_cannot_be_written_are_counted(void **state)
{
    (void)state;
    assert_int_equal(unlink(path_in_log("/audit.log")), 0);
    assert_int_equal(mkdir(path_in_log("/audit.log"), 0700), 0);
    post_numbered(1, 3);
    assert_int_equal(read_all(), 0);
    assert_int_equal(rmdir(path_in_log("/audit.log")), 0);
    assert_int_equal(read_all(), 1);
    assert_newest("{'Lost':3}");
}

static void stop_writes_waiting_lines_and_a_torn_line_spoils_no_other(void **state)
{
    FILE *file;

    (void)state;
    post_numbered(1, 3);
    stop();
    file = fopen(path_in_log("/audit.log"), "a");
    assert_non_null(file);
    (void)fputs("{\"Time\":\"2026-01-01T00:00:00Z\",\"Meth", file);
    assert_int_equal(fclose(file), 0);
    start(AUDIT_BYTES_MIN);
    post_numbered(4, 1);
    assert_int_equal(read_all(), 4);
    assert_string_equal(member(0, "Path"), "/4");
    assert_string_equal(member(1, "Path"), "/3");
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(unknown_changes_and_reads_of_data_are_logged),
        T(stack_is_named_and_its_dry_runs_are_not_logged),
        T(line_names_all_services_whose_logs_are_read),
        T(client_cannot_choose_its_author),
        T(line_has_names_and_the_created_id_but_no_secrets),
        T(line_has_the_name_of_the_object_unless_it_is_a_url),
        T(quotes_line_breaks_and_invalid_utf8_stay_text),
        T(result_of_a_stream_is_known_at_its_end),
        T(files_are_bounded_and_keep_the_newest_lines_in_order),
        T(lines_that_do_not_fit_into_the_queue_are_counted),
        T(lines_that_cannot_be_written_are_counted),
        T(stop_writes_waiting_lines_and_a_torn_line_spoils_no_other),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
