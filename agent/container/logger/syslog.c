/* SPDX-License-Identifier: Apache-2.0
 * syslog.c - the syslog formats: RFC 3164, RFC 5424, and that of syslog(3) for the local daemon.
 *
 * As in dockerd, the tag is used as both APP-NAME and MSGID, because rsyslog displays the former.
 * Sources: moby daemon/logger/syslog/syslog.go, RackSec/srslog formatter.go. */
#include <string.h>
#include <time.h>

#include "agent/container/logger/format.h"
#include "common/base/time.h"
#include "common/rules/log_driver.h"

#define SEVERITY_ERROR 3
#define SEVERITY_INFO  6

static void prepare(struct format *f)
{
    const char *form = format_option(f->target, "syslog-format");

    f->facility = sw_log_facility(format_option(f->target, "syslog-facility"));
    f->syslog = strcmp(form, "rfc5424") == 0        ? SYSLOG_5424
                : strcmp(form, "rfc5424micro") == 0 ? SYSLOG_5424_MICRO
                : strcmp(form, "rfc3164") == 0      ? SYSLOG_3164
                                                    : SYSLOG_UNIX;
    f->counted &= f->syslog == SYSLOG_5424 || f->syslog == SYSLOG_5424_MICRO; /* RFC 5425 */
}

/* "2026-12-24T18:00:00.123456+01:00" */
static void put_time(struct sw_buf *out, const struct tm *tm, int64_t ns, bool micro)
{
    char text[48];
    long zone = tm->tm_gmtoff / 60;

    (void)strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", tm);
    sw_buf_puts(out, text);
    if (micro)
        sw_buf_printf(out, ".%06lld", (long long)(ns % SW_NS_PER_S / SW_NS_PER_US));
    if (zone == 0)
        sw_buf_putc(out, 'Z');
    else
        sw_buf_printf(out, "%c%02ld:%02ld", zone < 0 ? '-' : '+', (zone < 0 ? -zone : zone) / 60,
                      (zone < 0 ? -zone : zone) % 60);
}

static void put_head(const struct format *f, const struct log_line *l, struct sw_buf *out)
{
    const char *host = f->target->hostname;
    const char *tag = f->target->tag;
    time_t s = (time_t)(l->ns / SW_NS_PER_S);
    char text[32];
    struct tm tm;

    (void)localtime_r(&s, &tm);
    sw_buf_printf(out, "<%d>", f->facility * 8 + (l->err ? SEVERITY_ERROR : SEVERITY_INFO));
    if (f->syslog == SYSLOG_5424 || f->syslog == SYSLOG_5424_MICRO) {
        sw_buf_puts(out, "1 ");
        put_time(out, &tm, l->ns, f->syslog == SYSLOG_5424_MICRO);
        sw_buf_printf(out, " %s %s %d %s - ", host, tag, f->pid, tag);
        return;
    }
    (void)strftime(text, sizeof(text), "%b %e %H:%M:%S", &tm);
    sw_buf_printf(out, "%s %s%s%s[%d]: ", text, f->syslog == SYSLOG_3164 ? host : "",
                  f->syslog == SYSLOG_3164 ? " " : "", tag, f->pid);
}

static void line(struct format *f, const struct log_line *l, struct sw_buf *out)
{
    struct sw_buf head = SW_BUF_INIT;

    if (l->len == 0)
        return;
    put_head(f, l, &head);
    if (f->counted)
        sw_buf_printf(out, "%zu ", head.len + l->len + 1);
    sw_buf_add(out, head.data, head.len);
    sw_buf_add(out, l->p, l->len);
    sw_buf_putc(out, '\n');
    out->failed |= head.failed;
    sw_buf_fini(&head);
}

const struct format_ops syslog_ops = { .driver = "syslog", .prepare = prepare, .line = line };
