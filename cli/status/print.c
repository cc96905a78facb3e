/* SPDX-License-Identifier: Apache-2.0
 * print.c - the report as text. The result is the last line, so that it is visible on any screen. */
#include <stdlib.h>
#include <string.h>

#include "cli/base/order.h"
#include "cli/base/sort.h"
#include "cli/render/escape.h"
#include "cli/render/human.h"
#include "cli/status/status.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/rules/service/volume.h"
#include "common/rules/task_status.h"

#define LINE_COLUMNS   100u
#define LABEL_COLUMNS  10u
#define NAME_COLUMNS   36u /* of the first column of a list; a longer name shifts its own line */
#define ROWS_SHOWN     4u  /* of services or routes */
#define DATA_SHOWN     8u  /* rows, without problems */
#define PROBLEMS_SHOWN 8u
#define PENDING_SHOWN  2u
#define NAMES_SHOWN    5u /* on one line */
#define TIES_SHOWN     2u
#define TEXT_LINES     2u
#define RESULT_LINES   2u /* with the empty line before it */

struct page {
    struct sw_buf *out;
    const json_t *report;
    bool all;
    int64_t now_ns;
};

/* ---- lines ---- */

static const char *plural(int64_t n)
{
    return n == 1 ? "" : "s";
}

static size_t shown(const struct page *p, size_t n, size_t most)
{
    return p->all || n <= most + 1 ? n : most; /* "and 1 more" would take a line too */
}

/* Return: how many bytes of @text go on a line with @room columns. */
static size_t line_length(const char *text, size_t room)
{
    size_t n = room;

    if (strnlen(text, room + 1) <= room)
        return strlen(text);
    while (n > 0 && text[n] != ' ')
        n--;
    if (n >= room / 2)
        return n;
    for (n = room; n > 1 && ((unsigned char)text[n] & 0xc0) == 0x80;) /* within a character */
        n--;
    return n;
}

/* Writes @raw beside @label, escaped, and on at most @lines lines. */
static void print_text(const struct page *p, const char *label, const char *raw, size_t lines)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf escaped = SW_BUF_INIT;
    const size_t room = LINE_COLUMNS - LABEL_COLUMNS;
    const char *text;

    escape_value(&escaped, raw);
    text = sw_buf_str(&escaped);
    for (size_t line = 1; *text != '\0'; line++) {
        bool is_cut = !p->all && line == lines && strnlen(text, room + 1) > room;
        size_t n = line_length(text, is_cut ? room - strlen(" ...") : room);

        sw_buf_printf(p->out, "%-*s%.*s%s\n", (int)LABEL_COLUMNS, line == 1 ? label : "", (int)n,
                      text, is_cut ? " ..." : "");
        if (is_cut)
            return;
        text += n + strspn(text + n, " ");
    }
}

/* Writes and clears @text. */
static void print_line(const struct page *p, const char *label, struct sw_buf *text)
{
    print_text(p, label, sw_buf_str(text), TEXT_LINES);
    sw_buf_clear(text);
}

static void print_more(const struct page *p, size_t n)
{
    if (n > 0)
        sw_buf_printf(p->out, "%*s  and %zu more; see \"swarm status --all\"\n", (int)LABEL_COLUMNS,
                      "", n);
}

typedef void row_text(const struct page *p, const json_t *item, struct sw_buf *name,
                      struct sw_buf *state);

static void print_rows(const struct page *p, const json_t *list, size_t most, row_text *describe)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf name = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf state = SW_BUF_INIT;
    size_t n = shown(p, json_array_size(list), most);
    size_t columns = 0;

    for (size_t i = 0; i < 2 * n; i++) { /* the first pass finds the width */
        SW_CLEANUP(sw_free_ptr) char *row = NULL;

        sw_buf_clear(&name);
        sw_buf_clear(&state);
        describe(p, json_array_get(list, i % n), &name, &state);
        columns = SW_MAX(columns, SW_MIN(name.len, NAME_COLUMNS));
        if (i < n)
            continue;
        row = cli_printf("  %-*s  %s", (int)columns, sw_buf_str(&name), sw_buf_str(&state));
        print_text(p, "", row, 1);
    }
    print_more(p, json_array_size(list) - n);
}

/* Appends "3 ready", after a comma if it is not the first, and nothing for 0. */
static void add_count(struct sw_buf *text, int64_t n, const char *what)
{
    if (n > 0)
        sw_buf_printf(text, "%s%lld %s", text->len > 0 ? ", " : "", (long long)n, what);
}

static void add_names(const struct page *p, struct sw_buf *text, const char *before,
                      const json_t *names)
{
    size_t n = shown(p, json_array_size(names), NAMES_SHOWN);

    for (size_t i = 0; i < n; i++)
        sw_buf_printf(text, "%s%s", i > 0 ? ", " : before, js_text(json_array_get(names, i)));
    if (n < json_array_size(names))
        sw_buf_printf(text, " and %zu more", json_array_size(names) - n);
}

/* Return: 0 if there is no such time. */
static int64_t time_ns(const json_t *object, const char *path)
{
    int64_t ns;

    return sw_rfc3339_parse(js_str(object, path), &ns) && ns > 0 ? ns : 0;
}

static void add_span(struct sw_buf *text, const char *before, int64_t ns, const char *after)
{
    char span[SW_SPAN_MAX];

    sw_span(SW_MAX(ns, 0), span);
    if (span[0] >= 'A' && span[0] <= 'Z')
        span[0] = (char)(span[0] - 'A' + 'a');
    sw_buf_printf(text, "%s%s%s", before, span, after);
}

/* ---- nodes ---- */

static void print_own_node(const struct page *p, const json_t *node)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    int64_t running = js_int(node, "ContainersRunning");

    sw_buf_printf(&text, "%s: %s", js_str(node, "Hostname"),
                  js_is(node, "State", "inactive") ? "not in a swarm"
                  : js_is(node, "State", "worker")
                      ? "in a swarm, without a running manager of its own"
                      : js_str(node, "State"));
    if (js_get(node, "ContainersRunning") != NULL)
        sw_buf_printf(&text, "; %lld container%s running", (long long)running, plural(running));
    print_line(p, "This node", &text);
    print_text(p, "", js_str(node, "Error"), TEXT_LINES);
}

static void print_nodes(const struct page *p, const json_t *nodes)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf unavailable = SW_BUF_INIT;

    add_count(&text, js_int(nodes, "Ready"), "ready");
    add_count(&text, js_int(nodes, "Disconnected"), "disconnected");
    add_count(&text, js_int(nodes, "Down"), "down");
    if (js_get(nodes, "Ready") == NULL)
        add_count(&text, js_int(nodes, "Total"), "in an unknown state");
    add_count(&text, js_int(nodes, "Unknown"), "in an unknown state");
    add_count(&unavailable, js_int(nodes, "Drained"), "drained");
    add_count(&unavailable, js_int(nodes, "Paused"), "paused");
    if (unavailable.len > 0)
        sw_buf_printf(&text, " (of these, %s)", sw_buf_str(&unavailable));
    print_line(p, "Nodes", &text);
}

static void print_managers(const struct page *p, const json_t *m)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    long long total = js_int(m, "Total"), may_fail = js_int(m, "MayFail");

    if (js_get(m, "Reachable") == NULL) {
        sw_buf_printf(&text, "%lld", total);
        if (js_get(m, "Quorum") != NULL)
            sw_buf_printf(&text, ", and no leader is known; a quorum needs %lld",
                          (long long)js_int(m, "Quorum"));
        print_line(p, "Managers", &text);
        return;
    }
    sw_buf_printf(&text, "%lld of %lld reachable", (long long)js_int(m, "Reachable"), total);
    add_count(&text, js_int(m, "Joining"), "joining");
    sw_buf_printf(&text, ", the leader is %s; ", js_str(m, "Leader"));
    if (may_fail > 0)
        sw_buf_printf(&text, "the quorum survives %lld more failure%s", may_fail, plural(may_fail));
    else
        sw_buf_puts(&text, "the quorum survives no failure");
    print_line(p, "Managers", &text);
}

static void print_disk(const struct page *p, const json_t *disk)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    sw_buf_printf(&text, "the fullest is %s on %s: %lld%% used, ", js_str(disk, "MountPoint"),
                  js_str(disk, "Hostname"), (long long)js_int(disk, "UsedPercent"));
    human_size(&text, (double)js_int(disk, "Available"), 3);
    sw_buf_puts(&text, " free");
    if (js_int(disk, "InodesUsedPercent") > js_int(disk, "UsedPercent"))
        sw_buf_printf(&text, ", %lld%% of the inodes used",
                      (long long)js_int(disk, "InodesUsedPercent"));
    print_line(p, "Disks", &text);
}

/* ---- services and routes ---- */

static void describe_service(const struct page *p, const json_t *s, struct sw_buf *name,
                             struct sw_buf *state)
{
    static const char *const updates[][2] = { { "updating", "updating" },
                                              { "paused", "update paused" },
                                              { "rollback_started", "rolling back" },
                                              { "rollback_paused", "rollback paused" } };

    (void)p;
    sw_buf_puts(name, js_str(s, "Name"));
    sw_buf_printf(state, "%lld/%lld running", (long long)js_int(s, "RunningTasks"),
                  (long long)js_int(s, "DesiredTasks"));
    if (!js_is(s, "Health", "updating"))
        sw_buf_printf(state, ", %s", js_str(s, "Health"));
    for (size_t i = 0; i < SW_ARRAY_LEN(updates); i++) {
        if (js_is(s, "UpdateState", updates[i][0]))
            sw_buf_printf(state, ", %s",
                          js_bool(s, "AwaitsPromotion") ? "awaiting promotion" : updates[i][1]);
    }
}

/* The worst come first. */
static const char *const healths[][2] = {
    { "failing", "failing" },   { "degraded", "degraded" }, { "unknown", "in an unknown state" },
    { "starting", "starting" }, { "updating", "updating" },
};

/* Appends the services that are not as specified and have @health to @out. Return: their number. */
static int64_t select_services(const struct page *p, const char *health, json_t *out)
{
    const size_t before = json_array_size(out);
    json_t *s;
    size_t i;

    json_array_foreach(js_get(p->report, "Services.Unconverged"), i, s)
    {
        if (js_is(s, "Health", health))
            json_array_append(out, s);
    }
    return (int64_t)(json_array_size(out) - before);
}

static void print_services(const struct page *p, const json_t *services)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_auto_t *sorted = json_array();

    add_count(&text, js_int(services, "Converged"), "as specified");
    add_count(&text, js_int(services, "Jobs"), js_int(services, "Jobs") == 1 ? "job" : "jobs");
    add_count(&text, js_int(services, "Stopped"), "stopped");
    add_count(&text, (int64_t)js_len(services, "Unconverged"), "not as specified:");
    print_text(p, "Services", text.len > 0 ? sw_buf_str(&text) : "none", 1);
    for (size_t i = 0; i < SW_ARRAY_LEN(healths); i++)
        (void)select_services(p, healths[i][0], sorted);
    print_rows(p, sorted, ROWS_SHOWN, describe_service);
}

static void describe_stack(const struct page *p, const json_t *stack, struct sw_buf *name,
                           struct sw_buf *state)
{
    static const char *const texts[][3] = {
        { "applying", "deploying revision ", "" },
        { "verifying", "deploying revision ", "" },
        { "paused", "revision ", " awaits promotion" },
        { "withdrawing", "the last deploy has failed; returning to revision ", "" },
        { "withdrawn", "the last deploy was withdrawn; back on revision ", "" },
        { "failed", "revision ", " has failed" },
        { "done", "revision ", "" },
    };

    sw_buf_puts(name, js_str(stack, "Name"));
    if (js_bool(stack, "ChangesWork"))
        sw_buf_printf(state, "revision %lld works, but another service does not",
                      (long long)js_int(stack, "Revision"));
    for (size_t i = 0; i < SW_ARRAY_LEN(texts) && state->len == 0; i++) {
        if (js_is(stack, "State", texts[i][0]))
            sw_buf_printf(state, "%s%lld%s", texts[i][1], (long long)js_int(stack, "Revision"),
                          texts[i][2]);
    }
    if (state->len == 0)
        sw_buf_puts(state, js_is(stack, "State", "removing") ? "removing services"
                                                             : js_str(stack, "State"));
    add_names(p, state, "; modified by hand: ", js_get(stack, "Modified"));
}

static void print_stacks(const struct page *p, const json_t *stacks)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const json_t *with_problems = js_get(stacks, "WithProblems");
    json_auto_t *others = json_array();
    json_t *name;
    size_t i;

    json_array_foreach(js_get(stacks, "Unconverged"), i, name)
    {
        if (!js_array_has(with_problems, js_text(name)))
            json_array_append(others, name);
    }
    sw_buf_printf(&text, "%lld", (long long)js_int(stacks, "Total"));
    add_names(p, &text, "; with problems: ", with_problems);
    add_names(p, &text, "; not as specified: ", others);
    if (json_array_size(with_problems) + json_array_size(others) + js_len(stacks, "States") == 0)
        sw_buf_puts(&text, " as specified");
    print_line(p, "Stacks", &text);
    print_rows(p, js_get(stacks, "States"), ROWS_SHOWN, describe_stack);
}

static void describe_route(const struct page *p, const json_t *route, struct sw_buf *name,
                           struct sw_buf *state)
{
    (void)p;
    sw_buf_puts(name, js_str(route, "Name"));
    if (js_get(route, "Problem") != NULL)
        sw_buf_puts(state, js_str(route, "Problem"));
    else /* the read-only API has no messages */
        sw_buf_printf(state, "cause: %s", js_str(route, "Cause"));
}

static void print_routes(const struct page *p, const json_t *routes)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    add_count(&text, js_int(routes, "Working"), "working");
    add_count(&text, js_int(routes, "Stopped"), "of stopped services");
    add_count(&text, js_int(routes, "Unknown"), "in an unknown state");
    add_count(&text, (int64_t)js_len(routes, "Failing"), "not working:");
    print_text(p, "Routes", text.len > 0 ? sw_buf_str(&text) : "none", 1);
    print_rows(p, js_get(routes, "Failing"), ROWS_SHOWN, describe_route);
}

/* ---- data ---- */

/* The cluster records only its own runs, and a restore drops that record. The repository is not read. */
static bool may_have_unrecorded_backups(const json_t *backups)
{
    return !js_is(backups, "State", "off") && time_ns(backups, "LastCompleteAt") == 0;
}

static void print_backups(const struct page *p, const json_t *backups)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    int64_t complete_ns = time_ns(backups, "LastCompleteAt");
    int64_t next_ns = time_ns(backups, "NextRunAt");

    sw_buf_puts(&text, js_str(backups, "State"));
    if (js_is(backups, "State", "off"))
        sw_buf_puts(&text, "; see \"swarm snapshot schedule --help\"");
    else if (complete_ns != 0)
        add_span(&text, "; the last complete one was ", p->now_ns - complete_ns, " ago");
    else
        sw_buf_puts(&text, "; no complete one is recorded");
    if (next_ns > p->now_ns)
        add_span(&text, ", the next is in ", next_ns - p->now_ns, "");
    print_line(p, "Backups", &text);
    if (may_have_unrecorded_backups(backups))
        print_text(p, "", "\"swarm snapshot ls\" also lists any from before a restore", TEXT_LINES);
}

/* In the order in which items are shown. */
enum protection {
    UNPROTECTED,
    ONLY_REPLICATED,
    ONLY_BACKED_UP,
    BOTH,
    EXTERNAL,
    UNCHANGED,
    WITHOUT_DATA,
    PROTECTIONS
};

struct unprotected {
    int64_t volumes, bind_mounts;
};

static enum protection protection_of(const json_t *item)
{
    bool replicated = js_array_has(js_get(item, "Protection"), "replication");

    if (js_bool(item, "External"))
        return EXTERNAL;
    /* A named volume is meant for data, even while it has none. */
    if (js_is(item, "Declared", "disposable") ||
        (js_is(item, "Content", "empty") && !js_is(item, "Type", "volume")))
        return WITHOUT_DATA;
    if (js_array_has(js_get(item, "Protection"), "backup"))
        return replicated ? BOTH : ONLY_BACKED_UP;
    if (js_bool(item, "Unchanged"))
        return UNCHANGED;
    return replicated ? ONLY_REPLICATED : UNPROTECTED;
}

static void describe_backup(const struct page *p, const json_t *item, struct sw_buf *state)
{
    int64_t saved_ns = time_ns(item, "SavedAt");

    if (js_bool(item, "BackupExcluded"))
        sw_buf_puts(state, "excluded from backups");
    else if (saved_ns != 0)
        add_span(state, "backed up ", p->now_ns - saved_ns, " ago");
    else if (may_have_unrecorded_backups(js_get(p->report, "Backups")))
        sw_buf_puts(state, "no backup recorded");
    else
        sw_buf_puts(state, "no backup");
    if (js_bool(item, "BackupFailed"))
        sw_buf_puts(state, ", the last attempt failed");
}

/* Most mounts are in no backup, which "not protected" says already. */
static void describe_mount_backup(const struct page *p, const json_t *item, struct sw_buf *state)
{
    if (js_get(item, "SavedAt") == NULL && !js_bool(item, "BackupFailed"))
        return;
    sw_buf_puts(state, ", ");
    describe_backup(p, item, state);
}

static void describe_mount(const struct page *p, const json_t *item, struct sw_buf *state)
{
    sw_buf_puts(state, "bind mount");
    add_names(p, state, js_bool(item, "Ended") ? " of an ended task of " : " of ",
              js_get(item, "Services"));
    describe_mount_backup(p, item, state);
}

static void describe_volume(const struct page *p, const json_t *item, struct sw_buf *state)
{
    if (js_get(item, "Device") != NULL) {
        sw_buf_printf(state, "bound to %s", js_str(item, "Device"));
        describe_mount_backup(p, item, state);
        return;
    }
    if (js_get(item, "Replication") != NULL)
        sw_buf_printf(state, "replicated (%s), ", js_str(item, "Replication"));
    else if (protection_of(item) == UNPROTECTED)
        sw_buf_puts(state, "one copy, ");
    describe_backup(p, item, state);
}

static void describe_data(const struct page *p, const json_t *item, struct sw_buf *name,
                          struct sw_buf *state)
{
    if (js_get(item, "Hostname") != NULL)
        sw_buf_printf(name, "%s%s", js_str(item, "Hostname"),
                      js_is(item, "Type", "volume") ? "/" : ":");
    sw_buf_puts(name, js_str(item, "Name"));
    if (protection_of(item) == EXTERNAL) {
        sw_buf_puts(state, "on other storage, which swarm does not protect");
        return;
    }
    if (protection_of(item) == UNPROTECTED)
        sw_buf_puts(state, "not protected: ");
    else if (protection_of(item) == UNCHANGED)
        sw_buf_puts(state, "unchanged by its tasks: ");
    else if (protection_of(item) == WITHOUT_DATA)
        sw_buf_puts(state, js_is(item, "Declared", "disposable") ? "disposable: " : "empty: ");
    if (js_is(item, "Type", "volume"))
        describe_volume(p, item, state);
    else
        describe_mount(p, item, state);
    if (js_is(item, "Declared", "shared"))
        sw_buf_puts(state, "; shared");
    if (protection_of(item) == UNPROTECTED && js_get(item, "Hostname") != NULL &&
        js_get(item, "Content") != NULL && !js_is(item, "Content", "data"))
        sw_buf_puts(state, js_is(item, "Content", "empty") ? "; empty" : "; content unknown");
    if (js_bool(item, "NodeDown"))
        sw_buf_puts(state, "; its node is down");
}

static int by_risk(const void *a, const void *b)
{
    const json_t *x = *(json_t *const *)a, *y = *(json_t *const *)b;
    int64_t x_ns = time_ns(x, "SavedAt") / SW_NS_PER_S, y_ns = time_ns(y, "SavedAt") / SW_NS_PER_S;
    int order = natural_compare(js_str(x, "Name"), js_str(y, "Name"));

    if (x_ns != y_ns)
        return x_ns < y_ns ? -1 : 1;
    return order != 0 ? order : natural_compare(js_str(x, "Hostname"), js_str(y, "Hostname"));
}

/* Appends the @items with @protection to @sorted, the oldest backup first. Return: their number. */
static size_t select_data(json_t *sorted, const json_t *items, enum protection protection)
{
    json_auto_t *found = json_array();
    json_t *item;
    size_t i;

    json_array_foreach(items, i, item)
    {
        if (protection_of(item) == protection)
            json_array_append(found, item);
    }
    sort_stable(found, by_risk);
    json_array_extend(sorted, found);
    return json_array_size(found);
}

static struct unprotected print_data(const struct page *p, const json_t *items)
{
    static const char *const names[PROTECTIONS] = {
        "not protected",    "replicated", "backed up",          "replicated and backed up",
        "on other storage", "unchanged",  "empty or disposable"
    };
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_auto_t *sorted = json_array();
    struct unprotected unprotected = { 0 };
    size_t counts[PROTECTIONS];

    for (enum protection i = 0; i < PROTECTIONS; i++) {
        counts[i] = select_data(sorted, items, i);
        add_count(&text, (int64_t)counts[i], names[i]);
    }
    sw_buf_puts(&text, text.len > 0 ? ":" : "no named volumes");
    print_line(p, "Data", &text);
    print_rows(p, sorted, js_len(p->report, "Problems") > 0 ? ROWS_SHOWN : DATA_SHOWN,
               describe_data);
    add_names(p, &text,
              "outdated, and kept until \"swarm volume rm\": ", js_get(p->report, "Data.Outdated"));
    print_line(p, "", &text);
    for (size_t i = 0; i < counts[UNPROTECTED]; i++)
        unprotected.bind_mounts += js_is(json_array_get(sorted, i), "Type", "bind");
    unprotected.volumes = (int64_t)counts[UNPROTECTED] - unprotected.bind_mounts;
    return unprotected;
}

/* ---- the loss of a machine ---- */

/* The read-only API has no messages. */
static const char *text_of(const json_t *cause)
{
    return js_str(cause, js_get(cause, "Text") != NULL ? "Text" : "Kind");
}

const char *status_survival(struct sw_buf *out, const json_t *stack, int64_t now_ns)
{
    const json_t *cause = json_array_get(js_get(stack, "Causes"), 0);
    const int64_t more = (int64_t)js_len(stack, "Causes") - 1, unsaved = js_int(stack, "Unsaved");
    const int64_t saved_ns = time_ns(stack, "SavedAt");

    sw_buf_printf(out, "%s %s the loss of one machine", js_str(stack, "Name"),
                  js_bool(stack, "Survives")        ? "survives"
                  : js_is(cause, "Kind", "unknown") ? "may not survive"
                                                    : "does not survive");
    if (js_bool(stack, "Survives")) {
        add_names(&(struct page){ 0 }, out, ", until a task writes to ",
                  js_get(stack, "Unwritten"));
        return "";
    }
    sw_buf_printf(out, ": %s", text_of(cause));
    if (more > 0)
        sw_buf_printf(out, ", and %lld more cause%s", (long long)more, plural(more));
    if (saved_ns != 0)
        add_span(out, "; backed up ", now_ns - saved_ns, " ago");
    if (saved_ns != 0 && unsaved > 0)
        sw_buf_printf(out, ", except for %lld volume%s", (long long)unsaved, plural(unsaved));
    else if (unsaved > 0)
        sw_buf_puts(out, "; no backup recorded");
    return js_str(cause, "Command");
}

void status_ties(struct sw_buf *out, const json_t *ties, size_t most)
{
    const size_t n = json_array_size(ties);

    for (size_t i = 0; i < SW_MIN(n, most); i++) {
        const json_t *tie = json_array_get(ties, i);

        sw_buf_printf(out, "%s" SW_LABEL_MOUNT "%s=disposable for %s",
                      i == 0 ? "If a path is only a cache, a service label frees it: " : ", ",
                      js_str(tie, "Path"), js_str(tie, "Service"));
    }
    if (n > most)
        sw_buf_printf(out, ", and %zu more in \"swarm status --all\"", n - most);
}

static void print_command(const struct page *p, const char *command)
{
    if (*command == '\0')
        return;
    sw_buf_printf(p->out, "%*s$ ", (int)LABEL_COLUMNS, "");
    escape_value(p->out, command); /* not wrapped, so that it can be copied */
    sw_buf_putc(p->out, '\n');
}

/* The stacks that do not survive come first. */
static void print_survival(const struct page *p, const json_t *stacks)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const size_t n = json_array_size(stacks);
    const size_t most = shown(p, n, js_len(p->report, "Problems") > 0 ? 1 : ROWS_SHOWN);

    for (size_t i = 0, printed = 0; i < 2 * n && printed < most; i++) {
        const json_t *stack = json_array_get(stacks, i % n);
        const char *command;

        if (js_bool(stack, "Survives") != (i >= n))
            continue;
        sw_buf_clear(&text);
        command = status_survival(&text, stack, p->now_ns);
        print_text(p, printed++ == 0 ? "Failover" : "", sw_buf_str(&text), TEXT_LINES + 1);
        print_command(p, command);
        for (size_t k = 1; p->all && k < js_len(stack, "Causes"); k++) {
            const json_t *cause = json_array_get(js_get(stack, "Causes"), k);

            print_text(p, "", text_of(cause), 1);
            print_command(p, js_str(cause, "Command"));
        }
        sw_buf_clear(&text);
        status_ties(&text, js_get(stack, "Ties"), p->all ? SIZE_MAX : TIES_SHOWN);
        print_text(p, "", sw_buf_str(&text), SIZE_MAX);
    }
    print_more(p, n - most);
}

/* ---- problems ---- */

static void print_alerts(const struct page *p, const json_t *alerts)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    int64_t webhooks = js_int(alerts, "Webhooks"), heartbeats = js_int(alerts, "Heartbeats");

    if (webhooks == 0)
        sw_buf_puts(&text, "no webhook");
    add_count(&text, webhooks, webhooks == 1 ? "webhook" : "webhooks");
    add_count(&text, heartbeats, heartbeats == 1 ? "heartbeat" : "heartbeats");
    if (webhooks == 0)
        sw_buf_puts(&text, "; see \"swarm alert add --help\"");
    print_line(p, "Alerts", &text);
}

static bool is_warning(const json_t *problem)
{
    return js_is(problem, "Severity", "warning");
}

/* The problem of a crash loop ends only some minutes after its last failure. */
static bool has_recovered(const struct page *p, const json_t *problem)
{
    const json_t *s;
    size_t i;

    json_array_foreach(js_get(p->report, "Services.Unconverged"), i, s)
    {
        if (js_is(s, "ID", js_str(problem, "ID")))
            return false;
    }
    return js_is(problem, "Kind", "crash-loop") && js_get(p->report, "Services") != NULL &&
           js_bool(p->report, "Current");
}

static bool waits_for_volume(const json_t *problem)
{
    return sw_reason_info(sw_reason_parse(js_str(problem, "Reason")))->is_for_volume;
}

/* An error and a wait for a volume are not cut, because the end of a detail often says what to do. */
static size_t lines_for(const json_t *problem, size_t lines)
{
    return is_warning(problem) && !waits_for_volume(problem) ? lines : SIZE_MAX;
}

static void print_cause(const struct page *p, const json_t *problem, size_t lines)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    int64_t since_ns = time_ns(problem, "Since");

    sw_buf_puts(&text, js_str(problem, js_get(problem, "Summary") != NULL ? "Summary" : "Kind"));
    if (since_ns != 0)
        add_span(&text, ", for ", p->now_ns - since_ns, "");
    if (has_recovered(p, problem)) /* before the detail, which may be cut */
        sw_buf_puts(&text, ", but is running again");
    if (!js_is(problem, "Detail", ""))
        sw_buf_printf(&text, ": %s", js_str(problem, "Detail"));
    print_text(p, is_warning(problem) ? "WARNING" : "ERROR", sw_buf_str(&text), lines);
}

static void print_problem(const struct page *p, const json_t *problem)
{
    print_cause(p, problem, lines_for(problem, TEXT_LINES + 1));
    print_text(p, "", js_str(problem, "Remedy"), is_warning(problem) ? TEXT_LINES + 1 : SIZE_MAX);
    print_command(p, js_str(problem, "Command"));
}

static size_t count_lines(const struct sw_buf *text)
{
    size_t n = 0;

    for (const char *s = sw_buf_str(text); (s = strchr(s, '\n')) != NULL; s++)
        n++;
    return n;
}

/* Return: the warning about the replicas that wait, if @problem is the outage of their service; otherwise NULL. */
static const json_t *wait_behind(const json_t *all, const json_t *problem)
{
    const json_t *other;
    size_t i;

    json_array_foreach(all, i, other)
    {
        if (js_is(problem, "Kind", "service-down") && js_is(other, "Kind", "replicas-waiting") &&
            js_is(other, "ID", js_str(problem, "ID")) && waits_for_volume(other) &&
            strstr(js_str(problem, "Detail"), js_str(other, "Detail")) != NULL)
            return other;
    }
    return NULL;
}

/* Return: the problems, without the warnings that only repeat an outage; release with json_decref(). */
static json_t *select_problems(const struct page *p)
{
    json_t *all = js_get(p->report, "Problems"), *problem;
    json_t *list = json_array();
    size_t i;

    json_array_foreach(all, i, problem)
    {
        bool repeats = false;

        for (size_t k = 0; !p->all && !repeats && k < SW_MIN(i, (size_t)PROBLEMS_SHOWN); k++)
            repeats = js_is(problem, "Kind", "replicas-waiting") &&
                      wait_behind(all, json_array_get(all, k)) == problem;
        if (!repeats)
            json_array_append(list, problem);
    }
    return list;
}

/* The services of a node that is down all get the same advice, so that is shown once. */
static size_t lines_without_remedy(const struct page *p, const json_t *list, size_t i)
{
    const json_t *all = js_get(p->report, "Problems");
    const json_t *wait = wait_behind(all, json_array_get(list, i));

    for (size_t k = 0; wait != NULL && k < i; k++) {
        if (js_is(wait_behind(all, json_array_get(list, k)), "Reason", js_str(wait, "Reason")))
            return TEXT_LINES;
    }
    return lines_for(json_array_get(list, i), 1);
}

/* Shows as many problems with their remedies as fit on @room lines, but at least the first. The others
 * have only their cause. Return: true if one is shown without its remedy. */
static bool print_problems(const struct page *p, size_t room)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_auto_t *list = select_problems(p);
    size_t n = shown(p, json_array_size(list), PROBLEMS_SHOWN);
    struct page draft = *p;
    size_t in_full = n;

    draft.out = &text;
    for (;; in_full--) {
        sw_buf_clear(&text);
        for (size_t i = 0; i < in_full; i++)
            print_problem(&draft, json_array_get(list, i));
        for (size_t i = in_full; i < n; i++)
            print_cause(&draft, json_array_get(list, i), lines_without_remedy(p, list, i));
        print_more(&draft, json_array_size(list) - n);
        if (p->all || in_full <= 1 || count_lines(&text) <= room)
            break;
    }
    sw_buf_puts(p->out, sw_buf_str(&text));
    return in_full < n;
}

static void print_pending(const struct page *p, const json_t *pending)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    int64_t until_ns = time_ns(pending, "Until");

    sw_buf_puts(&text, js_str(pending, js_get(pending, "Summary") != NULL ? "Summary" : "Kind"));
    if (until_ns > p->now_ns)
        add_span(&text, "; a problem in ", until_ns - p->now_ns, "");
    print_line(p, "PENDING", &text);
}

static void print_unchecked(const struct page *p, const json_t *text)
{
    print_text(p, "UNKNOWN", js_text(text), TEXT_LINES + 1);
}

static void print_list(const struct page *p, const char *member, size_t most,
                       void (*print)(const struct page *p, const json_t *item))
{
    const json_t *list = js_get(p->report, member);
    size_t n = p->all ? json_array_size(list) : SW_MIN(json_array_size(list), most);

    for (size_t i = 0; i < n; i++)
        print(p, json_array_get(list, i));
    print_more(p, json_array_size(list) - n);
}

static void print_result(const struct page *p, struct unprotected unprotected, bool lacks_remedies)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    int64_t problems = (int64_t)js_len(p->report, "Problems");
    int64_t routes = (int64_t)js_len(p->report, "Routes.Failing");
    json_auto_t *services = json_array();

    if (problems > 0) {
        int64_t recovered = 0;

        for (int64_t i = 0; i < problems; i++)
            recovered += has_recovered(p, json_array_get(js_get(p->report, "Problems"), (size_t)i));
        add_count(&text, problems, problems == 1 ? "problem" : "problems");
        add_count(&text, recovered,
                  recovered == 1 ? "service is running again" : "services are running again");
        sw_buf_printf(p->out, "%s.%s%s\n", sw_buf_str(&text),
                      js_len(p->report, "Unchecked") > 0 ? " There may be others." : "",
                      lacks_remedies ? " For all remedies, run \"swarm status --all\"." : "");
        return;
    }
    if (status_result(p->report) == STATUS_INCOMPLETE) {
        sw_buf_puts(p->out, "It is not known whether there is a problem.\n");
        return;
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(healths); i++) {
        const int64_t n = select_services(p, healths[i][0], services);

        add_count(&text, n, n == 1 ? "service is " : "services are ");
        sw_buf_puts(&text, n > 0 ? healths[i][1] : "");
    }
    add_count(&text, routes, routes == 1 ? "route is not working" : "routes are not working");
    if (text.len > 0) {
        sw_buf_printf(p->out, "%s.", sw_buf_str(&text));
        if (js_str(json_array_get(services, 0), "Name")[0] != '\0') {
            sw_buf_puts(p->out, " See \"swarm service why ");
            escape_value(p->out, js_str(json_array_get(services, 0), "Name"));
            sw_buf_puts(p->out, "\".");
        }
        sw_buf_putc(p->out, '\n');
        return;
    }
    add_count(&text, unprotected.volumes,
              unprotected.volumes == 1 ? "volume is not protected" : "volumes are not protected");
    add_count(&text, unprotected.bind_mounts,
              unprotected.bind_mounts == 1 ? "bind mount is not protected"
                                           : "bind mounts are not protected");
    sw_buf_printf(p->out, "No problems%s%s.\n", text.len > 0 ? ", but " : "", sw_buf_str(&text));
}

/* ---- the page ---- */

static struct unprotected print_summary(const struct page *p)
{
    const json_t *r = p->report;

    if (js_get(r, "Services") != NULL && !js_bool(r, "Current"))
        sw_buf_puts(p->out, "The last state that this manager knows, which may be outdated:\n");
    if (js_get(r, "LocalNode") != NULL)
        print_own_node(p, js_get(r, "LocalNode"));
    if (js_get(r, "Nodes") != NULL) {
        print_nodes(p, js_get(r, "Nodes"));
        print_managers(p, js_get(r, "Managers"));
    }
    if (js_get(r, "FullestDisk") != NULL)
        print_disk(p, js_get(r, "FullestDisk"));
    if (js_get(r, "Services") == NULL)
        return (struct unprotected){ 0 };
    print_services(p, js_get(r, "Services"));
    if (js_int(r, "Stacks.Total") > 0)
        print_stacks(p, js_get(r, "Stacks"));
    print_survival(p, js_get(r, "Stacks.Survival"));
    print_routes(p, js_get(r, "Routes"));
    print_backups(p, js_get(r, "Backups"));
    print_alerts(p, js_get(r, "Alerts"));
    return print_data(p, js_get(r, "Data.Items"));
}

void status_print(struct sw_buf *out, const json_t *report, bool all, size_t lines, int64_t now_ns)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf others = SW_BUF_INIT;
    const int64_t time_of_report_ns = time_ns(report, "Time");
    const struct page p = { out, report, all, time_of_report_ns != 0 ? time_of_report_ns : now_ns };
    const struct page after_problems = { &others, report, all, p.now_ns };
    size_t start = out->len;
    struct unprotected unprotected = print_summary(&p);
    size_t used;
    bool lacks_remedies;

    if (out->len > start)
        sw_buf_putc(out, '\n');
    start = out->len;
    print_list(&after_problems, "Pending", PENDING_SHOWN, print_pending);
    print_list(&after_problems, "Unchecked", ROWS_SHOWN, print_unchecked);
    used = count_lines(out) + count_lines(&others) + RESULT_LINES;
    lacks_remedies = print_problems(&p, lines > used ? lines - used : 0);
    sw_buf_puts(out, sw_buf_str(&others));
    if (out->len > start)
        sw_buf_putc(out, '\n');
    print_result(&p, unprotected, lacks_remedies);
}
