/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/service/service_why.h"

#include <string.h>

#include "cli/cmd/natural.h"
#include "cli/render/human.h"
#include "cli/render/tabs.h"
#include "common/base/time.h"

/* Appends @n bytes of a text that a task or a node has chosen. Control sequences (ECMA-48 section
 * 5.4) are dropped, and other control characters become spaces. */
static void put_safe(struct sw_buf *out, const char *s, size_t n)
{
    const unsigned char *p = (const unsigned char *)s;

    for (size_t i = 0; i < n; i++) {
        if (p[i] == 0x1b && i + 1 < n && p[i + 1] == '[') {
            for (i += 2; i < n && p[i] >= 0x20 && p[i] < 0x40;)
                i++;
        } else if (p[i] == 0xc2 && i + 1 < n && p[i + 1] < 0xa0) { /* C1, in UTF-8 */
            sw_buf_putc(out, ' ');
            i++;
        } else {
            sw_buf_putc(out, p[i] < 0x20 || p[i] == 0x7f ? ' ' : s[i]);
        }
    }
}

static void put_member(struct sw_buf *out, const json_t *object, const char *path)
{
    put_safe(out, js_str(object, path), strlen(js_str(object, path)));
}

static void put_output(struct sw_buf *out, const char *text)
{
    while (*text != '\0') {
        size_t n = strcspn(text, "\n");

        sw_buf_puts(out, "    | ");
        put_safe(out, text, n > 0 && text[n - 1] == '\r' ? n - 1 : n);
        sw_buf_putc(out, '\n');
        text += n + (text[n] == '\n');
    }
}

static void put_duration(struct sw_buf *out, int64_t ns)
{
    char text[SW_DURATION_MAX];

    sw_duration_format(ns > 0 ? ns / SW_NS_PER_S * SW_NS_PER_S : 0, text);
    sw_buf_puts(out, text);
}

static const char *plural(int64_t n)
{
    return n == 1 ? "" : "s";
}

static void put_task_title(struct sw_buf *out, const json_t *t, int64_t now_ns)
{
    sw_buf_printf(out, "\n%s (%.12s): %s", js_str(t, "Name"), js_str(t, "ID"), js_str(t, "State"));
    if (js_get(t, "Hostname") != NULL) {
        sw_buf_puts(out, " on ");
        put_member(out, t, "Hostname");
    }
    sw_buf_puts(out, ", ");
    put_duration(out, now_ns - cmd_time(t, "Timestamp"));
    sw_buf_puts(out, " ago");
    if (js_int(t, "Similar") > 0)
        sw_buf_printf(out, " (and %lld more like it)", (long long)js_int(t, "Similar"));
    sw_buf_putc(out, '\n');
}

void service_why_output(struct sw_buf *out, const char *text)
{
    sw_buf_puts(out, "  Last output:\n");
    put_output(out, text);
}

void service_why_task(struct sw_buf *out, const json_t *t, int64_t now_ns)
{
    put_task_title(out, t, now_ns);
    sw_buf_puts(out, "  Reason: ");
    put_member(out, t, "Reason");
    if (js_get(t, "StartAfter") != NULL) {
        sw_buf_puts(out, "\n  Starts in: ");
        put_duration(out, cmd_time(t, "StartAfter") - now_ns);
    }
    sw_buf_putc(out, '\n');
    if (js_get(t, "ExitCode") != NULL)
        sw_buf_printf(out, "  Exit code: %lld\n", (long long)js_int(t, "ExitCode"));
    if (js_get(t, "Output") != NULL)
        service_why_output(out, js_str(t, "Output"));
    if (js_get(t, "Probe") != NULL) {
        sw_buf_printf(out, "  Last health probe: exit code %lld, ",
                      (long long)js_int(t, "Probe.ExitCode"));
        put_duration(out, now_ns - cmd_time(t, "Probe.End"));
        sw_buf_puts(out, " ago\n");
        put_output(out, js_str(t, "Probe.Output"));
    }
}

static void put_node(struct sw_buf *out, const json_t *node)
{
    const json_t *refusal;
    size_t i;

    put_member(out, node, "Hostname");
    sw_buf_printf(out, "\t%lld\t", (long long)js_int(node, "Tasks"));
    if (js_len(node, "Refusals") == 0)
        sw_buf_puts(out, "-\t-\n");
    json_array_foreach(js_get(node, "Refusals"), i, refusal)
    {
        sw_buf_printf(out, "%s%s\t", i > 0 ? "\t\t" : "", js_str(refusal, "Filter"));
        put_member(out, refusal, "Reason");
        sw_buf_putc(out, '\n');
    }
}

static void put_nodes(struct sw_buf *out, json_t *report)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf table = SW_BUF_INIT;
    int64_t total = js_int(report, "TotalNodes");
    const json_t *node;
    size_t i;

    sw_buf_printf(out, "\n%s fits on %lld of %lld node%s:\n",
                  js_str(report, "PendingTask")[0] != '\0' ? "The pending task" : "A new task",
                  (long long)js_int(report, "AcceptingNodes"), (long long)total, plural(total));
    natural_sort(js_get(report, "Nodes"), "Hostname");
    sw_buf_puts(&table, "NODE\tTASKS\tREFUSED BY\tREASON\n");
    json_array_foreach(js_get(report, "Nodes"), i, node) put_node(&table, node);
    tabs_align(out, sw_buf_str(&table), TABS_MIN, TABS_PAD);
}

void service_why_text(struct sw_buf *out, json_t *report, int64_t now_ns)
{
    int64_t omitted = js_int(report, "OmittedTasks");
    const json_t *item;
    size_t i;

    sw_buf_printf(out, "%s: %lld running, %lld waiting\n", js_str(report, "Name"),
                  (long long)js_int(report, "RunningTasks"),
                  (long long)js_int(report, "WaitingTasks"));
    json_array_foreach(js_get(report, "Notes"), i, item)
    {
        sw_buf_puts(out, "  ");
        put_safe(out, js_text(item), strlen(js_text(item)));
        sw_buf_putc(out, '\n');
    }
    json_array_foreach(js_get(report, "Tasks"), i, item) service_why_task(out, item, now_ns);
    if (omitted > 0)
        sw_buf_printf(out, "\nNot shown: %lld older task%s with other reasons.\n",
                      (long long)omitted, plural(omitted));
    put_nodes(out, report);
}

int service_why_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf raw = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_auto_t *report = NULL;

    if (args_str(args, "format")[0] != '\0')
        return cmd_inspect(cli, args, (struct inspection){ .path = "/services/{}/why" }, err);
    if (inspect_path(cli, "/services/{}/why", args->pos.v[0], &raw, err) < 0)
        return err->code;
    report = json_loadb(sw_buf_str(&raw), raw.len, 0, NULL);
    if (!json_is_object(report))
        return sw_err_set(err, SW_E_PROTOCOL, "the manager's report is not a JSON object");
    service_why_text(&text, report, sw_now_ns());
    fputs(sw_buf_str(&text), stdout);
    return 0;
}
