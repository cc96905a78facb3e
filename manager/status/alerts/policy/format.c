/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/alerts/policy/format.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <jansson.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/base/time.h"
#include "manager/status/problems/describe.h"
#include "manager/status/problems/text.h"
#include "proto/pb.h"

#define EVENT(x) SWARM__V1__ALERT_MESSAGE__EVENT__##x
#define TYPE(x)  SWARM__V1__ALERT_WEBHOOK__TYPE__##x

#define ID_BYTES    17
#define TITLE_BYTES 96
#define LATE_MS     30000
#define TEXT_BYTES  4000 /* ntfy turns more than 4096 bytes into an attachment */

#define DISCORD_TEXT_BYTES      1990 /* the limit is 2000 characters, including the code fences */
#define DISCORD_SUPPRESS_EMBEDS 4

/* What all formats share. */
struct content {
    const Swarm__V1__AlertMessage *m;
    const char *swarm_id;
    char id[ID_BYTES];
    char title[TITLE_BYTES]; /* ASCII, without names */
    struct sw_buf text;      /* one line for each problem */
};

static struct problem_summary summary_of(const Swarm__V1__AlertProblem *p)
{
    return (struct problem_summary){ sw_problem_kind_by_code(p->kind), p->name, p->replicas,
                                     p->of_run };
}

const char *alert_type_name(unsigned type)
{
    static const char *const names[] = {
        [TYPE(JSON)] = "json",       [TYPE(SLACK)] = "slack",         [TYPE(NTFY)] = "ntfy",
        [TYPE(DISCORD)] = "discord", [TYPE(HEARTBEAT)] = "heartbeat",
    };

    return type < SW_ARRAY_LEN(names) ? names[type] : NULL;
}

/* ---- text ------------------------------------------------------------------------------------ */

static void put_time(struct sw_buf *out, const char *before, int64_t ms)
{
    char text[SW_RFC3339_MAX];

    sw_rfc3339(ms * SW_NS_PER_MS, text);
    sw_buf_printf(out, "%s%.10s %.8s UTC", before, text, text + 11);
}

/* A chat shows when a message arrived, which is misleading if it was delayed. */
static void put_times(struct sw_buf *out, const Swarm__V1__AlertProblem *p, int64_t now_ms)
{
    int64_t to_ms = p->ended_ms != 0 ? p->ended_ms : p->absent_ms;

    if (p->since_ms == 0 || (p->absent_ms == 0 && now_ms - SW_MAX(p->since_ms, to_ms) < LATE_MS))
        return;
    put_time(out, to_ms != 0 ? " (from " : " (since ", p->since_ms);
    if (to_ms != 0)
        put_time(out, " to ", to_ms);
    sw_buf_putc(out, ')');
}

/* The end of a problem has an error only if data was lost with it. */
static bool ended_with_loss(const Swarm__V1__AlertProblem *p)
{
    return p->ended_ms != 0 && p->error[0] != '\0' && strcmp(p->kind, "volume") == 0;
}

static bool reports_loss(const Swarm__V1__AlertMessage *m)
{
    for (size_t i = 0; i < m->n_problems; i++) {
        if (ended_with_loss(m->problems[i]))
            return true;
    }
    return false;
}

static const char *outcome_of(const Swarm__V1__AlertMessage *m)
{
    if (reports_loss(m))
        return " ended, and data was deleted";
    return m->event == EVENT(END) ? " resolved" : "";
}

static const char *prefix_of(const Swarm__V1__AlertProblem *p)
{
    if (ended_with_loss(p))
        return "Data deleted: ";
    return p->ended_ms != 0 ? "Resolved: " : p->absent_ms != 0 ? "Already over: " : "";
}

static void put_problem(struct content *c, const Swarm__V1__AlertProblem *p, bool with_error)
{
    const struct problem_summary summary = summary_of(p);
    struct sw_buf *out = &c->text;

    sw_buf_puts(out, prefix_of(p));
    problem_summarize(&summary, out);
    if (with_error && p->error[0] != '\0') {
        sw_buf_puts(out, ": ");
        problem_put_inline(out, p->error);
    }
    put_times(out, p, c->m->time_ms);
}

/* Lists the first @n_listed problems, of which the first @n_errors have their error. */
static void write_problems(struct content *c, size_t n_listed, size_t n_errors)
{
    size_t n = c->m->n_problems + c->m->omitted;

    sw_buf_clear(&c->text);
    if (n > 1)
        sw_buf_printf(&c->text, "%s:\n", c->title);
    for (size_t i = 0; i < n_listed; i++) {
        sw_buf_puts(&c->text, i > 0 ? "\n" : "");
        put_problem(c, c->m->problems[i], i < n_errors);
    }
    if (n > n_listed)
        sw_buf_printf(&c->text, "\nand %zu more", n - n_listed);
}

static void write_title(struct content *c, const Swarm__V1__AlertProblem *p)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct problem_summary summary = summary_of(p);

    summary.name = NULL;
    problem_summarize(&summary, &text);
    (void)snprintf(c->title, sizeof(c->title), "%s%s", prefix_of(p), sw_buf_str(&text));
}

/* To fit into @max_bytes, whole errors are left out, and then whole problems. */
static void write_text(struct content *c, size_t max_bytes)
{
    const Swarm__V1__AlertMessage *m = c->m;
    size_t n = m->n_problems + m->omitted;
    size_t n_listed = m->n_problems;
    size_t n_errors = m->n_problems;

    if (m->n_problems == 0) {
        (void)snprintf(c->title, sizeof(c->title), "Test");
        sw_buf_printf(&c->text, "This is a test message from swarm %s.", c->swarm_id);
        return;
    }
    if (n > 1)
        (void)snprintf(c->title, sizeof(c->title), "%zu problems%s", n, outcome_of(m));
    else
        write_title(c, m->problems[0]);
    write_problems(c, n_listed, n_errors);
    while (c->text.len > max_bytes && n_errors > 0)
        write_problems(c, n_listed, --n_errors);
    while (c->text.len > max_bytes && n_listed > 1)
        write_problems(c, --n_listed, 0);
}

/* The sequence number alone would repeat after a restore from a backup, and each manager has a
 * sequence of its own for lost quorum. */
static void write_id(struct content *c)
{
    uint64_t h = sw_hash_bytes(c->swarm_id, strlen(c->swarm_id));

    h = sw_hash_u64(h + c->m->sequence);
    h = sw_hash_u64(h + (uint64_t)c->m->time_ms);
    h = sw_hash_u64(h + (c->m->n_problems > 0 ? c->m->problems[0]->key : 0));
    (void)snprintf(c->id, sizeof(c->id), "%016" PRIx64, h);
}

/* ---- the formats ----------------------------------------------------------------------------- */

static void add_header(Swarm__V1__WebhookRequest *r, const char *start, const char *value)
{
    pb_add(&r->n_headers, &r->headers, sw_asprintf("%s%s", start, value));
}

/* @body is owned. */
static void set_json(Swarm__V1__WebhookRequest *r, json_t *body)
{
    char *text = sw_allocated(json_dumps(body, JSON_COMPACT));

    pb_set_string(&r->body, text);
    free(text); /* jansson's allocator */
    json_decref(body);
    add_header(r, "Content-Type: ", "application/json");
}

static json_t *string_json(const char *s)
{
    return text_json(s, SIZE_MAX);
}

/* Return: NULL for the time 0. */
static json_t *time_json(int64_t ms)
{
    return ms != 0 ? text_time_json(ms * SW_NS_PER_MS) : NULL;
}

static json_t *problem_json(const Swarm__V1__AlertProblem *p)
{
    const struct sw_problem_kind *k = sw_problem_kind_by_code(p->kind);
    SW_CLEANUP(sw_buf_fini) struct sw_buf remedy = SW_BUF_INIT;

    if (k != NULL && p->ended_ms == 0)
        sw_problem_remedy(k, p->name, &remedy);
    return json_pack(
        "{s:s,s:s*,s:s,s:o,s:o*,s:o*,s:o*,s:o*,s:o*,s:s*}", "kind", k != NULL ? k->name : "other",
        "severity", k != NULL ? sw_problem_severity_name(k->severity) : NULL, "id", p->id, "name",
        string_json(p->name), "since", time_json(p->since_ms), "ended", time_json(p->ended_ms),
        "error", p->error[0] != '\0' ? string_json(p->error) : NULL, "exitCode",
        p->exit_code != 0 ? json_integer(p->exit_code) : NULL, "replicas",
        p->replicas != 0 ? json_integer(p->replicas) : NULL, "remedy",
        remedy.len > 0 ? sw_buf_str(&remedy) : NULL);
}

static void format_json(Swarm__V1__WebhookRequest *r, const struct content *c)
{
    const Swarm__V1__AlertMessage *m = c->m;
    const char *event = m->event == EVENT(BEGIN) ? "begin"
                        : m->event == EVENT(END) ? "end"
                                                 : "test";
    json_auto_t *problems = json_array();

    for (size_t i = 0; i < m->n_problems; i++)
        (void)json_array_append_new(problems, problem_json(m->problems[i]));
    set_json(r, json_pack("{s:s,s:s,s:o*,s:s,s:o,s:O,s:I}", "id", c->id, "event", event, "time",
                          time_json(m->time_ms), "swarm", c->swarm_id, "text",
                          string_json(sw_buf_str(&c->text)), "problems", problems, "omitted",
                          (json_int_t)m->omitted));
}

/* Slack reads "<!channel>" and "<URL|label>" as commands even without mrkdwn.
 * Source: api.slack.com/docs/message-formatting, "How to escape characters". */
static void format_slack(Swarm__V1__WebhookRequest *r, const struct content *c)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    for (const char *s = sw_buf_str(&c->text); *s != '\0'; s++) {
        if (*s == '&' || *s == '<' || *s == '>')
            sw_buf_puts(&text, *s == '&' ? "&amp;" : *s == '<' ? "&lt;" : "&gt;");
        else
            sw_buf_putc(&text, *s);
    }
    if (sw_buf_failed(&text))
        sw_out_of_memory();
    set_json(r, json_pack("{s:o,s:b,s:b,s:b}", "text", string_json(sw_buf_str(&text)), "mrkdwn",
                          false, "unfurl_links", false, "unfurl_media", false));
}

/* Markdown cannot be switched off, so the text is a code block, in which backticks cannot be escaped.
 * Source: discord.com/developers/docs/resources/webhook, "Execute Webhook". */
static void format_discord(Swarm__V1__WebhookRequest *r, const struct content *c)
{
    SW_CLEANUP(sw_free_ptr) char *text = sw_strdup(sw_buf_str(&c->text));
    SW_CLEANUP(sw_free_ptr) char *block = NULL;

    for (char *s = text; (s = strchr(s, '`')) != NULL;)
        *s = '\'';
    block = sw_asprintf("```\n%s\n```", text);
    set_json(r, json_pack("{s:o,s:{s:[]},s:i}", "content", string_json(block), "allowed_mentions",
                          "parse", "flags", DISCORD_SUPPRESS_EMBEDS));
}

/* Source: docs.ntfy.sh/publish. The body is shown as plain text, and a tag becomes an emoji. */
static void format_ntfy(Swarm__V1__WebhookRequest *r, const struct content *c)
{
    bool begins = c->m->event == EVENT(BEGIN);

    add_header(r, "Content-Type: ", "text/plain; charset=utf-8");
    add_header(r, "X-Title: swarm: ", c->title);
    add_header(r, "X-Priority: ", begins ? "high" : "default");
    add_header(r, "X-Tags: ", begins || reports_loss(c->m) ? "warning" : "white_check_mark");
    pb_set_string(&r->body, sw_buf_str(&c->text));
}

static void fill(Swarm__V1__WebhookRequest *r, const Swarm__V1__AlertWebhook *w,
                 const struct content *c)
{
    if (sw_buf_failed(&c->text))
        sw_out_of_memory();
    pb_set_string(&r->url, w->url);
    add_header(r, "Idempotency-Key: ", c->id);
    if (w->token[0] != '\0')
        add_header(r, "Authorization: Bearer ", w->token);
    if (w->type == TYPE(SLACK))
        format_slack(r, c);
    else if (w->type == TYPE(NTFY))
        format_ntfy(r, c);
    else if (w->type == TYPE(DISCORD))
        format_discord(r, c);
    else
        format_json(r, c);
}

Swarm__V1__WebhookRequest *alert_format(const Swarm__V1__AlertWebhook *w,
                                        const Swarm__V1__AlertMessage *m, const char *swarm_id)
{
    Swarm__V1__WebhookRequest *r = pb_new(&swarm__v1__webhook_request__descriptor);
    struct content c = { .m = m, .swarm_id = swarm_id };

    write_id(&c);
    write_text(&c, w->type == TYPE(DISCORD) ? DISCORD_TEXT_BYTES : TEXT_BYTES);
    fill(r, w, &c);
    sw_buf_fini(&c.text);
    return r;
}
