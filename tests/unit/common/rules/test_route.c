/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/rules/route.h"

static struct sw_route route;
static struct sw_err err;

static void all_options_are_read(void **state)
{
    (void)state;
    assert_int_equal(
        sw_route_parse("*.a.test/api/v1,port=9000,strip,hsts=true,sticky=false,allow=10.0.0.0/"
                       "8,allow=fd00::1,auth=users,protocol=h2c,http=allow",
                       &route, &err),
        0);
    assert_string_equal(route.name + route.host_len, "/api/v1");
    assert_int_equal(route.port, 9000);
    assert_true(route.strip && route.hsts && !route.sticky);
    assert_int_equal(route.n_allow, 2);
    assert_string_equal(sw_prefix_text(route.allow[1]).s, "fd00::1/128");
    assert_string_equal(route.auth, "users");
    assert_int_equal(route.protocol, SW_ROUTE_H2C);
    assert_int_equal(route.http, SW_ROUTE_HTTP_ALLOW);
}

static void check_is_a_request_target_or_off(void **)
{
    static const char *const invalid[] = { "a.test,check", "a.test,check=health",
                                           "a.test,check=/a b", "a.test,check=/a\nHost: b",
                                           "a.test,redirect=b.test,check=off" };

    assert_int_equal(sw_route_parse("a.test,check=/up?full=1", &route, &err), 0);
    assert_string_equal(route.check, "/up?full=1");
    assert_false(route.is_unchecked);
    assert_int_equal(sw_route_parse("a.test,check=off", &route, &err), 0);
    assert_true(route.is_unchecked);
    for (size_t i = 0; i < SW_ARRAY_LEN(invalid); i++)
        assert_int_equal(sw_route_parse(invalid[i], &route, &err), SW_E_INVALID);
}

static void spellings_of_one_route_have_one_name(void **state)
{
    static const char *const texts[] = { "a.test/Api", "A.Test./Api/",
                                         " a.test/Api , port = 80,\r\n", "a.test/Api,\n  hsts" };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(texts); i++) {
        assert_int_equal(sw_route_parse(texts[i], &route, &err), 0);
        assert_string_equal(route.name, "a.test/Api");
        assert_int_equal(route.port, 80);
    }
}

static void check_header(size_t i, enum sw_route_direction direction, const char *name,
                         const char *value)
{
    assert_true(i < route.n_headers);
    assert_int_equal(route.headers[i].direction, direction);
    assert_string_equal(route.header_text + route.headers[i].name_at, name);
    assert_string_equal(route.header_text + route.headers[i].value_at, value);
}

static void a_header_in_quotes_may_have_commas_and_quotes(void **state)
{
    (void)state;
    assert_int_equal(
        sw_route_parse(
            "*/app,\n response-header = \"Content-Security-Policy: img-src 'self',\n*\" ,"
            "\"response-header=Clear-Site-Data:\"\"cache\"\", \"\"storage\"\"\","
            "request-header=X-A: \"b=c\",request-header=Server:,response-header=server:,"
            "hsts",
            &route, &err),
        0);
    assert_string_equal(route.name, "*/app");
    assert_int_equal(route.n_headers, 5);
    check_header(0, SW_ROUTE_RESPONSE, "content-security-policy", "img-src 'self', *");
    check_header(1, SW_ROUTE_RESPONSE, "clear-site-data", "\"cache\", \"storage\"");
    check_header(2, SW_ROUTE_REQUEST, "x-a", "b=c");
    check_header(3, SW_ROUTE_REQUEST, "server", "");
    check_header(4, SW_ROUTE_RESPONSE, "server", "");
    assert_true(route.hsts);
}

static void quotes_around_the_value_of_a_header_are_removed_unless_it_needs_them(void **state)
{
    static const char *const cases[][2] = {
        { "Content-Security-Policy:\"default-src 'self'; img-src *\"",
          "default-src 'self'; img-src *" },
        { "Cache-Control : \"no-cache, no-store\" ", "no-cache, no-store" },
        { "X-A:\"\"\"b\"\"\"", "\"b\"" },
        { "X-A:\"\"", "" },
        { "Alt-Svc:h2=\":443\"", "h2=\":443\"" },
        { "ETag:\"v1\"", "\"v1\"" },
        { "ETag:W/\"v1\"", "W/\"v1\"" },
        { "ETag:\"\"\"v1\"\"\"", "\"v1\"" },
        { "Clear-Site-Data: \"*\"", "\"*\"" },
        { "Clear-Site-Data:\"\"\"cache\"\", \"\"storage\"\"\"", "\"cache\", \"storage\"" },
    };
    char text[200];

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        (void)snprintf(text, sizeof(text), "a.test,response-header=%s,hsts", cases[i][0]);
        assert_int_equal(sw_route_parse(text, &route, &err), 0);
        assert_string_equal(route.header_text + route.headers[0].value_at, cases[i][1]);
        assert_true(route.hsts);
    }
}

static void errors_give_advice_and_the_name_to_block(void **state)
{
    static const char *const cases[][3] = {
        { "", "", "begins with a DNS name" },
        { "a.*.test", "", "invalid host" },
        { "a.test;show map", "", "invalid host" },
        { "192.0.2.1", "", "not an address" },
        { "a.test:8000/admin", "a.test/admin", "as an option" },
        { "b\xc3\xbc.test", "", "xn--" },
        { "https://a.test/x", "a.test/x", "no scheme" },
        { "a.test/admin*", "a.test/admin", "invalid path" },
        { "a.test/admin auth=users", "a.test/admin", "invalid path" },
        { "a.test/x/../y", "a.test/x", "invalid path" },
        { "a.test/%61", "a.test", "invalid path" },
        { "a.test,port=65536", "a.test", "from 1 to 65535" },
        { "a.test,port=1,port=2", "a.test", "twice" },
        { "a.test,allow=", "a.test", "allow takes" },
        { "a.test,allow=10.1.2.3/8", "a.test", "host bits" },
        { "a.test,auth", "a.test", "name of a secret" },
        { "a.test,auth=ann:hunter2", "a.test", "name of a secret" },
        { "a.test,b.test", "a.test", "has one host" },
        { "a.test,allow=10.0.0.1,10.0.0.2", "a.test", "unknown option" },
        { "a.test,redirect=A.test/", "a.test", "to itself" },
        { "a.test,redirect=b.test,port=1", "a.test", "reaches no task" },
        { "a.test,hsts,http=only", "a.test", "needs HTTPS" },
        { "*.", "", "invalid host" },
        { "*,redirect=*", "*", "redirect takes" },
        { "a.test,request-header=X-A", "a.test", "NAME:VALUE" },
        { "a.test,request-header=:hunter2", "a.test", "name of a header" },
        { "a.test,request-header=X A:hunter2", "a.test", "name of a header" },
        { "a.test,request-header=X_Forwarded_For:1", "a.test", "x_forwarded_for, because tasks" },
        { "a.test,request-header=Host:b.test", "a.test", "header host" },
        { "a.test,response-header=Content-Length:", "a.test", "content-length, because" },
        { "a.test,request-header=X-A:hunter2\xc3\xbc", "a.test", "printable ASCII" },
        { "a.test,request-header=X-A:hunter2\x01", "a.test", "control characters" },
        { "a.test,request-header=X-A:1,request-header=x_a:2", "a.test", "twice" },
        { "a.test,request-header=X-A:b,hunter2", "a.test", "has commas" },
        { "a.test,request-header=\"X-A:hunter2,auth=u", "a.test", "end with a quote" },
        { "a.test,request-header=\"X-A:\"hunter2\"\"", "a.test", "end with a quote" },
        { "a.test,request-header=X-A:\"hunter2,auth=u", "a.test", "end with a quote" },
        { "a.test,redirect=b.test,response-header=X-A:1", "a.test", "no headers" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        assert_int_equal(sw_route_parse(cases[i][0], &route, &err), SW_E_INVALID);
        assert_string_equal(route.name, cases[i][1]);
        if (strstr(err.msg, cases[i][2]) == NULL || strstr(err.msg, "hunter2") != NULL)
            fail_msg("%s: %s", cases[i][0], err.msg);
    }
}

static void check_limit(const char *start, const char *piece, int most)
{
    struct sw_buf text = SW_BUF_INIT;

    sw_buf_puts(&text, start);
    for (int n = 1; n <= most + 1; n++) {
        sw_buf_puts(&text, piece);
        assert_int_equal(sw_route_parse(sw_buf_str(&text), &route, &err),
                         n <= most ? 0 : SW_E_INVALID);
    }
    sw_buf_fini(&text);
}

static void limits_are_exact(void **state)
{
    (void)state;
    check_limit("", "a", 63);
    check_limit("a", ".a", 126);
    check_limit("a/", "a", 254);
    check_limit("a,auth=", "a", 64);
    check_limit("a", ",allow=::1", 32);
    check_limit("a,request-header=b:c,response-header=b:c,response-header=d:", "e", 3069);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_options_are_read),
        cmocka_unit_test(check_is_a_request_target_or_off),
        cmocka_unit_test(spellings_of_one_route_have_one_name),
        cmocka_unit_test(a_header_in_quotes_may_have_commas_and_quotes),
        cmocka_unit_test(quotes_around_the_value_of_a_header_are_removed_unless_it_needs_them),
        cmocka_unit_test(errors_give_advice_and_the_name_to_block),
        cmocka_unit_test(limits_are_exact),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
