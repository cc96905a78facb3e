/* SPDX-License-Identifier: Apache-2.0 */
#include <string.h>
#include <time.h>

#include "cli/cmd/since.h"
#include "cli/cmd/stream.h"
#include "cli/cmd/system/system.h"
#include "cli/render/escape.h"
#include "common/base/macro.h"
#include "common/base/time.h"

#define EXIT_FORMAT 64 /* docker's status */

static void local_time(struct sw_buf *out, int64_t ns)
{
    time_t s = (time_t)(ns / SW_NS_PER_S);
    char text[64];
    struct tm tm;

    localtime_r(&s, &tm);
    strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", &tm);
    sw_buf_printf(out, "%s.%09lld", text, (long long)(ns % SW_NS_PER_S));
    if (tm.tm_gmtoff == 0) {
        sw_buf_putc(out, 'Z');
        return;
    }
    strftime(text, sizeof(text), "%z", &tm);
    sw_buf_printf(out, "%.3s:%s", text, text + 3);
}

static void event_line(struct sw_buf *out, const json_t *event)
{
    int64_t ns = js_int(event, "timeNano") != 0 ? js_int(event, "timeNano")
                                                : js_int(event, "time") * SW_NS_PER_S;
    const json_t *attributes = js_get(event, "Actor.Attributes");
    SW_CLEANUP(strv_fini) struct strv keys = { 0 };

    local_time(out, ns);
    sw_buf_printf(out, " %s %s %s", js_str(event, "Type"), js_str(event, "Action"),
                  js_str(event, "Actor.ID"));
    js_sorted_keys(attributes, &keys);
    for (size_t i = 0; i < keys.n; i++)
        sw_buf_printf(out, "%s%s=%s", i > 0 ? ", " : " (", keys.v[i],
                      json_string_value(json_object_get(attributes, keys.v[i])));
    sw_buf_puts(out, keys.n > 0 ? ")" : "");
}

/* A field that only some events have must not be a template error in the others. */
static json_t *event_zero(const char *parent, const char *field)
{
    static const char *const texts[] = { "Scope", "Status", "ID", "From" };

    if (strcmp(parent, "Attributes") == 0)
        return json_null();
    if (strcmp(field, "TimeNano") == 0 || strcmp(field, "Time") == 0)
        return json_integer(0);
    for (size_t i = 0; i < SW_ARRAY_LEN(texts); i++) {
        if (strcmp(field, texts[i]) == 0)
            return json_string("");
    }
    return NULL;
}

/* Returns a copy of @event with its attributes sorted, as Go encodes maps. */
static json_t *with_sorted_attributes(const json_t *event)
{
    SW_CLEANUP(strv_fini) struct strv keys = { 0 };
    json_t *copy = json_deep_copy(event);
    json_t *attributes = json_object();

    js_sorted_keys(js_get(copy, "Actor.Attributes"), &keys);
    for (size_t i = 0; i < keys.n; i++)
        json_object_set(attributes, keys.v[i],
                        json_object_get(js_get(copy, "Actor.Attributes"), keys.v[i]));
    js_set(copy, "Actor.Attributes", attributes);
    return copy;
}

static int show(const json_t *event, const char *format, struct sw_err *err)
{
    json_auto_t *shown = with_sorted_attributes(event);
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;

    if (system_fill(&out, format, shown, event_zero, err) < 0)
        return err->code;
    printf("%s\n", sw_buf_str(&out));
    return 0;
}

/* Tests the template on an empty event, so that errors are reported before the first real one. */
static int check(const char *format, struct sw_err *err)
{
    json_auto_t *nothing = json_pack("{s:s,s:s,s:{s:s,s:{}}}", "Type", "", "Action", "", "Actor",
                                     "ID", "", "Attributes");
    SW_CLEANUP(sw_buf_fini) struct sw_buf scratch = SW_BUF_INIT;

    if (system_fill(&scratch, format, nothing, event_zero, err) == 0)
        return 0;
    fprintf(stderr, "Error parsing format: %s\n", err->msg);
    return EXIT_FORMAT;
}

static int on_event(void *arg, const json_t *event, struct sw_err *err)
{
    const struct args *args = arg;
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;

    if (args_set(args, "format")) {
        if (show(event, args_str(args, "format"), err) < 0)
            return err->code;
    } else {
        event_line(&out, event);
        escape_print_line(stdout, "%s", sw_buf_str(&out));
    }
    fflush(stdout);
    return 0;
}

int system_run_events(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    struct client_stream s = { .method = "GET", .upload_fd = -1, .on_data = json_lines_push };
    json_auto_t *filters = NULL;
    struct client *c = NULL;
    struct json_lines l;
    int r = args_set(args, "format") ? check(args_str(args, "format"), err) : 0;

    if (r != 0)
        return r;
    if (cmd_filters(args, &filters, err) < 0 || cli_client(cli, &c, err) < 0)
        return err->code;
    sw_buf_puts(&url, "/events");
    url_filters(&url, filters);
    if (since_query(&url, args, err) < 0)
        return err->code;
    json_lines_init(&l, stdout, false);
    l.on_object = on_event;
    l.arg = (void *)(uintptr_t)args;
    s.path = sw_buf_str(&url);
    s.arg = &l;
    r = client_stream(c, &s, err);
    json_lines_fini(&l);
    return r;
}

const struct option system_events_options[] = {
    OPTION_FILTER,
    OPTION_STRING("format", 0, INSPECT_FORMAT_HELP),
    OPTION_STRING("since", 0, "Show all events created since timestamp"),
    OPTION_STRING("until", 0, "Stream events until this timestamp"),
    OPTION_END,
};
