/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/codec/task_json.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/ip.h"
#include "common/base/time.h"
#include "common/rules/task_status.h"
#include "manager/api/api_priv.h"
#include "manager/api/codec/part_codec.h"
#include "manager/status/problems/diverged.h"
#include "manager/view/job/one_off.h"
#include "manager/view/names.h"
#include "manager/view/network/subnets.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/policy.h"

#define SLOTS        4096
#define CACHED_BYTES ((size_t)8 << 20)
#define TASK_WORK    1024

#define PUT(out, literal) sw_buf_add(out, literal, sizeof(literal) - 1)

/* What a cached text was made from. */
struct source {
    uint64_t key;          /* of a service or network */
    uint64_t version;      /* of that object; 0 for a removed service */
    uint64_t spec_version; /* of the task; 0 for a network */
};

struct text {
    struct source from;
    size_t len;
    char json[];
};

struct time_text {
    uint64_t ns;
    char text[SW_RFC3339_MAX];
};

struct task_json {
    const struct view *view;
    struct text *slots[SLOTS]; /* direct-mapped */
    size_t bytes;
    size_t work; /* for the current task */
    /* Tasks that one transaction wrote have the same timestamps. */
    struct time_text created, updated, status;
};

struct task_json *task_json_new(const struct view *v)
{
    struct task_json *j = sw_calloc(1, sizeof(*j));

    j->view = v;
    return j;
}

static void evict(struct task_json *j, struct text **slot)
{
    if (*slot == NULL)
        return;
    j->bytes -= (*slot)->len;
    sw_free(sw_steal(*slot));
}

void task_json_clear(struct task_json *j)
{
    for (size_t i = 0; i < SLOTS && j->bytes > 0; i++)
        evict(j, &j->slots[i]);
}

void task_json_free(struct task_json *j)
{
    if (j == NULL)
        return;
    task_json_clear(j);
    sw_free(j);
}

/* ---- values ---------------------------------------------------------------------------------- */

static void put_value(struct task_json *j, struct sw_buf *out, json_t *value)
{
    size_t before = out->len;

    http_json_append(out, value);
    j->work += (out->len - before) * API_WORK_JSON_BYTE;
}

static void put_number(struct sw_buf *out, int64_t n)
{
    uint64_t rest = n < 0 ? -(uint64_t)n : (uint64_t)n;
    char digits[24];
    size_t at = sizeof(digits);

    do {
        digits[--at] = (char)('0' + rest % 10);
        rest /= 10;
    } while (rest != 0);
    if (n < 0)
        digits[--at] = '-';
    sw_buf_add(out, digits + at, sizeof(digits) - at);
}

/* @s needs no escaping. */
static void put_plain(struct sw_buf *out, const char *s)
{
    sw_buf_putc(out, '"');
    sw_buf_puts(out, s);
    sw_buf_putc(out, '"');
}

static bool is_plain(const char *s)
{
    for (; *s != '\0'; s++) {
        if (*s < ' ' || *s > '~' || *s == '"' || *s == '\\')
            return false;
    }
    return true;
}

/* Nodes report these strings. One that is not UTF-8 has its bytes above 127 replaced. */
static void put_string(struct task_json *j, struct sw_buf *out, const char *s)
{
    SW_CLEANUP(sw_free_ptr) char *ascii = NULL;
    json_t *value;

    if (is_plain(s)) {
        put_plain(out, s);
        return;
    }
    value = json_string(s);
    if (value == NULL) {
        ascii = sw_strdup(s);
        for (char *c = ascii; *c != '\0'; c++) {
            if ((unsigned char)*c > 127)
                *c = '?';
        }
        value = json_string(ascii);
    }
    put_value(j, out, value);
}

static void put_time(struct sw_buf *out, struct time_text *last, uint64_t ns)
{
    if (last->ns != ns || last->text[0] == '\0')
        sw_rfc3339((int64_t)ns, last->text);
    last->ns = ns;
    put_plain(out, last->text);
}

/* ---- the cache ------------------------------------------------------------------------------- */

static struct text **slot_of(struct task_json *j, const struct source *from)
{
    return &j->slots[sw_hash_u64(sw_hash_u64(from->key) + from->spec_version) % SLOTS];
}

static bool put_cached(struct task_json *j, struct sw_buf *out, const struct source *from)
{
    const struct text *t = *slot_of(j, from);

    if (t == NULL || memcmp(&t->from, from, sizeof(*from)) != 0)
        return false;
    sw_buf_add(out, t->json, t->len);
    return true;
}

static void put_and_cache(struct task_json *j, struct sw_buf *out, const struct source *from,
                          json_t *value)
{
    struct text **slot = slot_of(j, from);
    size_t start = out->len;
    size_t len;

    put_value(j, out, value);
    len = out->len - start;
    evict(j, slot);
    if (j->bytes + len > CACHED_BYTES)
        task_json_clear(j);
    if (sw_buf_failed(out))
        return;
    *slot = sw_malloc(sizeof(**slot) + len);
    (*slot)->from = *from;
    (*slot)->len = len;
    memcpy((*slot)->json, out->data + start, len);
    j->bytes += len;
}

/* ---- the parts of a task --------------------------------------------------------------------- */

static void put_spec(struct task_json *j, struct sw_buf *out, const struct view_task *t)
{
    const Swarm__V1__TaskSpec *spec = view_task_spec(t, NULL);
    const struct source from = { t->t->service,
                                 t->service != NULL ? t->service->s->meta->version : 0,
                                 t->t->spec_version };

    if (spec == NULL)
        PUT(out, "{}");
    else if (!put_cached(j, out, &from))
        put_and_cache(j, out, &from, codec_write(&codec_task_spec, spec));
}

/* Appends the probe's output on one line, because clients show the error in a table. */
static void describe_probe(const Swarm__V1__TaskProbe *p, struct sw_buf *out)
{
    const char *separator = ": ";

    sw_buf_printf(out, ": the last probe exited with %d", (int)p->exit_code);
    for (const char *c = p->output; *c != '\0'; c++) {
        if ((unsigned char)*c <= ' ' || *c == 0x7f) {
            separator = separator[0] != '\0' ? separator : " ";
            continue;
        }
        sw_buf_puts(out, separator);
        sw_buf_putc(out, *c);
        separator = "";
    }
}

/* If the task's data was left on another node, the note about that also becomes the task's error,
 * which every client shows. @left is that note, or NULL. */
static void put_error(struct task_json *j, struct sw_buf *out, const Swarm__V1__Task *t,
                      const char *left)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf unhealthy = SW_BUF_INIT;
    const char *error = t->status != NULL ? t->status->err : "";
    const enum sw_task_reason reason = status_reason(t);

    if ((reason == SW_REASON_UNHEALTHY || reason == SW_REASON_NOT_HEALTHY_YET) &&
        t->status != NULL && t->status->probe != NULL) {
        sw_buf_puts(&unhealthy, error);
        describe_probe(t->status->probe, &unhealthy);
        error = sw_buf_str(&unhealthy);
    }
    if (error[0] == '\0' && left != NULL)
        error = left;
    if (error[0] == '\0')
        return;
    PUT(out, ",\"Err\":");
    put_string(j, out, error);
    if (sw_reason_info(reason)->name[0] != '\0') { /* an extension */
        PUT(out, ",\"Reason\":");
        put_plain(out, sw_reason_info(reason)->name);
    }
}

static void put_status(struct task_json *j, struct sw_buf *out, const Swarm__V1__Task *t,
                       const char *left)
{
    const Swarm__V1__TaskStatus *s = t->status;

    if (s == NULL) {
        PUT(out, "{\"State\":\"new\"");
        put_error(j, out, t, left);
        PUT(out, ",\"PortStatus\":{}}");
        return;
    }
    PUT(out, "{\"Timestamp\":");
    put_time(out, &j->status, s->timestamp_ns);
    PUT(out, ",\"State\":");
    put_plain(out, task_state_name(status_current_state(t)));
    if (s->message[0] != '\0') {
        PUT(out, ",\"Message\":");
        put_string(j, out, s->message);
    }
    put_error(j, out, t, left);
    /* Docker's agent reports it from the state "starting" on, even if it has no container. */
    if (s->container_id[0] != '\0' ||
        (t->node != 0 && s->state >= SWARM__V1__TASK_STATE__TASK_STARTING)) {
        PUT(out, ",\"ContainerStatus\":{\"ContainerID\":");
        put_string(j, out, s->container_id);
        PUT(out, ",\"PID\":");
        put_number(out, (int)s->pid);
        PUT(out, ",\"ExitCode\":");
        put_number(out, (int)s->exit_code);
        PUT(out, "}");
    }
    if (s->n_listening > 0) { /* an extension */
        PUT(out, ",\"Listening\":[");
        for (size_t i = 0; i < s->n_listening; i++)
            sw_buf_printf(out, "%s%u", i > 0 ? "," : "", s->listening[i]);
        PUT(out, "]");
    }
    for (size_t i = 0; i < s->n_answers; i++) { /* likewise */
        sw_buf_printf(out, "%s{\"Port\":%u,\"Route\":", i > 0 ? "," : ",\"Answers\":[",
                      s->answers[i]->port);
        put_string(j, out, s->answers[i]->route);
        sw_buf_printf(out, ",\"Status\":%u}%s", s->answers[i]->status,
                      i + 1 == s->n_answers ? "]" : "");
    }
    PUT(out, ",\"PortStatus\":{");
    if (s->n_host_ports > 0) {
        PUT(out, "\"Ports\":");
        put_value(j, out, api_messages_json(&codec_port, s->n_host_ports, s->host_ports));
    }
    PUT(out, "}}");
}

static void put_attachment(struct task_json *j, struct sw_buf *out, const struct view_object *o,
                           uint32_t addr)
{
    const Swarm__V1__Network *n = o->msg;
    const struct source from = { o->key, n->meta->version, 0 };

    PUT(out, "{\"Network\":");
    if (!put_cached(j, out, &from))
        put_and_cache(j, out, &from, api_attached_network_json(o));
    if (addr != 0) { /* a node-local network has no address here */
        PUT(out, ",\"Addresses\":[");
        put_plain(out, api_address_text(n, addr).s);
        PUT(out, "]");
    }
    /* An extension. Clients such as Traefik would prefer a second entry in Addresses to the first. */
    if (addr != 0 && n->spec->ipv6) {
        PUT(out, ",\"IPv6Addresses\":[");
        put_plain(out, sw_prefix_text(network_addr6(n, addr)).s);
        PUT(out, "]");
    }
    PUT(out, "}");
}

static void put_attachments(struct task_json *j, struct sw_buf *out, const Swarm__V1__Task *t)
{
    size_t written = 0;

    PUT(out, ",\"NetworksAttachments\":[");
    for (size_t i = 0; i < t->n_networks; i++) {
        const struct view_object *o = view_object(j->view, t->networks[i]->network);

        if (o == NULL || o->kind != VIEW_NETWORK)
            continue;
        if (written++ > 0)
            PUT(out, ",");
        put_attachment(j, out, o, t->networks[i]->addr);
    }
    PUT(out, "]");
}

static void put_head(struct task_json *j, struct sw_buf *out, const struct view_task *t)
{
    const Swarm__V1__Meta *meta = t->t->meta;

    PUT(out, "{\"ID\":");
    put_plain(out, t->o->id);
    PUT(out, ",\"Version\":{\"Index\":");
    put_number(out, (int64_t)meta->version);
    PUT(out, "},\"CreatedAt\":");
    put_time(out, &j->created, meta->created_ns);
    PUT(out, ",\"UpdatedAt\":");
    put_time(out, &j->updated, meta->updated_ns);
}

static void put_placement(struct sw_buf *out, const struct view_task *t)
{
    char service_id[SW_ID_CHARS + 1];

    if (view_task_service_id(t, service_id)[0] != '\0') {
        PUT(out, ",\"ServiceID\":");
        put_plain(out, service_id);
    }
    if (t->t->slot != 0) {
        PUT(out, ",\"Slot\":");
        put_number(out, (int64_t)t->t->slot);
    }
    if (t->node != NULL) {
        PUT(out, ",\"NodeID\":");
        put_plain(out, t->node->o->id);
    }
}

Swarm__V1__TaskState api_task_desired(const struct view_task *t)
{
    if (task_is_live(t->t) && view_task_is_away(t))
        return SWARM__V1__TASK_STATE__TASK_SHUTDOWN;
    return t->t->desired;
}

size_t task_json_write(struct task_json *j, const struct view_task *t, struct sw_buf *out)
{
    const Swarm__V1__Task *task = t->t;
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const char *left = diverged_task_note(j->view, t, &text);

    j->work = TASK_WORK;
    put_head(j, out, t);
    PUT(out, ",\"Labels\":{},\"Spec\":");
    put_spec(j, out, t);
    put_placement(out, t);
    PUT(out, ",\"Status\":");
    put_status(j, out, task, left);
    PUT(out, ",\"DesiredState\":");
    put_plain(out, task_state_name(api_task_desired(t)));
    if (task->volume != NULL && task->volume->note[0] != '\0' &&
        (!task->volume->left || left != NULL)) { /* an extension */
        PUT(out, ",\"VolumeNote\":");
        put_string(j, out, task->volume->note);
    }
    if (left != NULL && t->service != NULL &&
        volume_policy_wait_ns(j->view, t->service->s->spec, NULL, NULL) != 0) /* an extension */
        PUT(out, ",\"WithoutData\":true");
    if (one_off_of(task) != NULL) /* an extension */
        PUT(out, ",\"OneOff\":true");
    if (task->n_networks > 0)
        put_attachments(j, out, task);
    if (task->n_assigned_generic > 0) {
        PUT(out, ",\"GenericResources\":");
        put_value(
            j, out,
            api_messages_json(&codec_generic, task->n_assigned_generic, task->assigned_generic));
    }
    if (t->service != NULL && t->service->s->job_status != NULL) {
        PUT(out, ",\"JobIteration\":{\"Index\":");
        put_number(out, (int64_t)task->job_iteration);
        PUT(out, "}");
    }
    PUT(out, "}");
    return j->work;
}
