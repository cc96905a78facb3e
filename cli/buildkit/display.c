/* SPDX-License-Identifier: Apache-2.0
 * display.c - turn BuildKit's status messages into progress output. */
#include "cli/buildkit/display.h"

#include <stdio.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/render/human.h"
#include "cli/render/progress.h"
#include "common/base/array.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "proto/pb.h"
#include "swarm/v1/buildkit.pb-c.h"

#define KEPT_MAX 4096 /* bytes of output kept per step */

struct step {
    char *digest, *name;
    double started_s;
    struct sw_buf output; /* plain mode: an incomplete line; otherwise the last output */
    bool finished, failed;
};

struct display {
    FILE *out;
    enum solve_progress mode;
    struct progress lines;
    struct step *steps;
    size_t n;
    size_t current; /* number of the step that printed last, starting at 1 */
    struct sw_buf warnings;
};

struct display *display_new(FILE *out, enum solve_progress mode)
{
    struct display *d = cli_alloc(sizeof(*d));

    d->out = out;
    d->mode = mode;
    progress_init(&d->lines, out, false);
    return d;
}

static double seconds(const Buildkit__Time *t)
{
    return t != NULL ? (double)t->seconds + t->nanos / 1e9 : 0;
}

static struct step *find(const struct display *d, const char *digest)
{
    for (size_t i = d->n; i-- > 0;) {
        if (strcmp(d->steps[i].digest, digest) == 0)
            return &d->steps[i];
    }
    return NULL;
}

/* Updates the step's line on the terminal. The line is truncated and control characters are
 * replaced, because the cursor is moved by counting lines and a wrapped line would break the
 * count. */
static void rewrite(struct display *d, size_t number, const char *name, const char *text)
{
    int room = (int)SW_MAX(d->lines.width, (size_t)30) - 9;
    SW_CLEANUP(sw_free_ptr) char *id = cli_printf("#%zu", number);
    SW_CLEANUP(sw_free_ptr)
    char *line = cli_printf("%-*.*s %.*s", room * 2 / 3, room * 2 / 3, name, room / 3, text);

    for (char *p = line; *p != '\0'; p++) {
        if ((unsigned char)*p < ' ')
            *p = ' ';
    }
    sw_text_repair(line);
    progress_put(&d->lines, id, line, 0, 0);
}

/* Prints a status line for step @s. @text: owned. */
static void print_status(struct display *d, const struct step *s, char *text)
{
    size_t number = (size_t)(s - d->steps) + 1;

    if (d->mode == SOLVE_TERMINAL)
        rewrite(d, number, s->name, text);
    if (d->mode == SOLVE_PLAIN && d->current != number)
        fprintf(d->out, "%s#%zu %s\n", d->current != 0 ? "\n" : "", number, s->name);
    if (d->mode == SOLVE_PLAIN && *text != '\0')
        fprintf(d->out, "#%zu %s\n", number, text);
    d->current = number;
    sw_free(text);
}

/* "[2/3] RUN make" becomes "[web 2/3] RUN make". */
static char *step_name(const char *build, const char *name)
{
    if (build == NULL)
        return cli_strdup(name);
    return cli_printf("[%s%s%s", build, *name == '[' ? " " : "] ", name + (*name == '['));
}

static void begin(struct display *d, const char *build, const Buildkit__Vertex *v)
{
    if ((v->started == NULL && v->completed == NULL) || find(d, v->digest) != NULL)
        return;
    sw_array_grow(d->steps, d->n, 1);
    d->steps[d->n++] =
        (struct step){ .digest = cli_strdup(v->digest),
                       .name = step_name(build, v->name),
                       .started_s = seconds(v->started != NULL ? v->started : v->completed) };
    if (v->completed == NULL)
        print_status(d, &d->steps[d->n - 1], cli_strdup(""));
}

/* Prints the complete lines of the step's output and, if @all is set, an incomplete last line. */
static void print_output_lines(struct display *d, struct step *s, double now_s, bool all)
{
    size_t at = 0;

    while (at < s->output.len) {
        const char *line = sw_buf_str(&s->output) + at;
        size_t len = strcspn(line, "\n");

        if (at + len == s->output.len && len < KEPT_MAX && !all)
            break;
        print_status(d, s, cli_printf("%.3f %.*s", now_s - s->started_s, (int)len, line));
        at += len + 1;
    }
    if (at > 0)
        sw_buf_consume(&s->output, SW_MIN(at, s->output.len));
}

static void put_output(struct display *d, const Buildkit__VertexLog *l)
{
    struct step *s = find(d, l->vertex);

    if (s == NULL || l->msg.len == 0)
        return;
    sw_buf_add(&s->output, l->msg.data, l->msg.len);
    if (d->mode == SOLVE_PLAIN) {
        print_output_lines(d, s, seconds(l->timestamp), false);
        return;
    }
    print_status(d, s, cli_strndup((const char *)l->msg.data, l->msg.len));
    if (s->output.len > KEPT_MAX)
        sw_buf_consume(&s->output, s->output.len - KEPT_MAX);
}

static void put_bar(struct display *d, const Buildkit__VertexStatus *b)
{
    const struct step *s = find(d, b->vertex);
    SW_CLEANUP(sw_buf_fini) struct sw_buf size = SW_BUF_INIT;

    if (s == NULL || s->finished || (d->mode == SOLVE_PLAIN && b->completed == NULL))
        return;
    if (b->current > 0) {
        sw_buf_putc(&size, ' ');
        human_size(&size, (double)b->current, 3);
    }
    print_status(
        d, s, cli_printf("%s%s%s", b->id, sw_buf_str(&size), b->completed != NULL ? " done" : ""));
}

static void end(struct display *d, const Buildkit__Vertex *v)
{
    struct step *s = find(d, v->digest);

    if (s == NULL || s->finished || v->completed == NULL)
        return;
    s->finished = true;
    s->failed = *v->error != '\0' && !text_suffix(v->error, "context canceled");
    if (d->mode == SOLVE_PLAIN)
        print_output_lines(d, s, seconds(v->completed), true);
    if (s->failed)
        print_status(d, s, cli_printf("ERROR: %s", v->error));
    else if (*v->error != '\0' || v->cached)
        print_status(d, s, cli_strdup(v->cached ? "CACHED" : "CANCELED"));
    else
        print_status(d, s, cli_printf("DONE %.1fs", seconds(v->completed) - s->started_s));
}

void display_put(struct display *d, const char *build, const void *message, size_t len)
{
    SW_CLEANUP(pb_free_ptr) Buildkit__StatusResponse *m = NULL;
    struct sw_err ignored;

    if (pb_unpack(&buildkit__status_response__descriptor, message, len, &m, &ignored) < 0)
        return;
    for (size_t i = 0; i < m->n_vertexes; i++)
        begin(d, build, m->vertexes[i]);
    for (size_t i = 0; i < m->n_statuses; i++)
        put_bar(d, m->statuses[i]);
    for (size_t i = 0; i < m->n_logs; i++)
        put_output(d, m->logs[i]);
    for (size_t i = 0; i < m->n_vertexes; i++)
        end(d, m->vertexes[i]);
    for (size_t i = 0; i < m->n_warnings; i++) {
        const ProtobufCBinaryData *text = &m->warnings[i]->short_;

        if (text->len > 0)
            sw_buf_printf(&d->warnings, "WARNING: %s%s%.*s\n", build != NULL ? build : "",
                          build != NULL ? ": " : "", (int)text->len, text->data);
    }
}

void display_end(struct display *d)
{
    progress_fini(&d->lines);
    for (size_t i = 0; i < d->n; i++) {
        struct step *s = &d->steps[i];

        if (s->failed && s->output.len > 0)
            fprintf(d->out, "------\n > %s:\n%s\n------\n", s->name, sw_buf_str(&s->output));
        sw_buf_fini(&s->output);
        sw_free(s->digest);
        sw_free(s->name);
    }
    if (d->mode != SOLVE_QUIET)
        fputs(sw_buf_str(&d->warnings), d->out);
    sw_buf_fini(&d->warnings);
    sw_free(d->steps);
    sw_free(d);
}
