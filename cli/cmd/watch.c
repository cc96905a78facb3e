/* SPDX-License-Identifier: Apache-2.0
 *
 * A check uses the stream only directly after a line, so a silent connection never counts as "nothing has changed". */
#include "cli/cmd/watch.h"

#include <string.h>
#include <unistd.h>

#include "cli/client/concurrent/streams.h"
#include "cli/cmd/stream.h"
#include "common/base/time.h"

#define SILENCE_NS (5 * SW_NS_PER_S) /* the leader sends five lines a second */

struct watch {
    const struct poll_options *o;
    json_t *paths;   /* of the last check; empty if it got no answer */
    bool is_refused; /* the daemon cannot stream these responses */

    struct streams *stream; /* NULL if there is none; the rest belongs to it */
    struct sw_err outcome;
    struct json_lines lines;
    json_t *watched;   /* its paths */
    json_t *responses; /* position in @watched -> the last response */
    int64_t heard_ns;
    bool has_data, has_line;
};

static struct watch *checking; /* while its check runs */

static void close_stream(struct watch *w)
{
    if (w->stream == NULL)
        return;
    w->is_refused = w->outcome.code != STREAMS_OPEN && w->outcome.code != SW_E_UNAVAILABLE;
    streams_free(sw_steal(w->stream));
    json_lines_fini(&w->lines);
    json_decref(w->watched);
    json_decref(w->responses);
}

static int on_line(void *arg, const json_t *line, struct sw_err *err)
{
    struct watch *w = arg;

    (void)err;
    w->has_line = true;
    (void)json_object_update_new(w->responses, json_deep_copy(line));
    return 0;
}

static int on_data(void *arg, const char *data, size_t n, struct sw_err *err)
{
    struct watch *w = arg;

    w->has_data = true;
    w->heard_ns = sw_mono_ns();
    return json_lines_push(&w->lines, data, n, err);
}

static void open_stream(struct watch *w)
{
    json_auto_t *body = json_pack("{s:O}", "Paths", w->paths);
    const struct client_stream s = { .method = "POST",
                                     .path = "/watch",
                                     .upload_fd = -1,
                                     .json = body,
                                     .on_data = on_data,
                                     .arg = w };

    w->stream = streams_new();
    w->watched = json_copy(w->paths);
    w->responses = json_object();
    json_lines_init(&w->lines, stdout, true);
    w->lines.on_object = on_line;
    w->lines.arg = w;
    (void)streams_add(w->stream, w->o->client, &s, &w->outcome, &w->outcome);
    w->heard_ns = sw_mono_ns();
}

static bool is_live(const struct watch *w)
{
    const int64_t now_ns = sw_mono_ns();

    return w->outcome.code == STREAMS_OPEN && now_ns - w->heard_ns < SILENCE_NS &&
           (w->o->deadline_ns == 0 || now_ns < w->o->deadline_ns);
}

/* It also reads the lines that have arrived after that one. */
static int await_line(void *arg, unsigned ms, struct sw_err *err)
{
    struct watch *w = arg;

    if (w->o->sleep != NULL && w->o->sleep(w->o->arg, ms, err) < 0)
        return err->code;
    if (w->o->sleep == NULL && w->stream == NULL)
        (void)usleep(ms * 1000);
    if (w->stream == NULL && !w->is_refused && json_array_size(w->paths) > 0 &&
        !client_may_be_dockerd(w->o->client))
        open_stream(w);
    w->has_line = false;
    while (w->stream != NULL && is_live(w)) {
        w->has_data = false;
        streams_turn(w->stream, w->has_line ? 0 : (int)ms);
        if (w->has_line && !w->has_data && is_live(w))
            return 0;
    }
    close_stream(w);
    return 0;
}

static int check(void *arg, struct sw_err *err)
{
    struct watch *w = arg;
    int r;

    (void)json_array_clear(w->paths);
    checking = w;
    r = w->o->check(w->o->arg, err);
    checking = NULL;
    if (r == POLL_NO_ANSWER)
        (void)json_array_clear(w->paths);
    return r;
}

int watch_until(const struct poll_options *o, struct sw_err *err)
{
    struct watch w = { .o = o, .paths = json_array() };
    struct poll_options poll = *o;
    int r;

    poll.check = check;
    poll.sleep = await_line;
    poll.arg = &w;
    r = poll_until(&poll, err);
    close_stream(&w);
    json_decref(w.paths);
    return r;
}

int watch_get(struct cli *cli, const char *path, json_t **out, struct sw_err *err)
{
    struct watch *w = checking;

    if (w == NULL)
        return cli_get(cli, path, out, err);
    (void)json_array_append_new(w->paths, json_string(path));
    for (size_t i = 0; w->stream != NULL && i < json_array_size(w->watched); i++) {
        SW_CLEANUP(sw_free_ptr) char *key = cli_printf("%zu", i);
        const json_t *response = json_object_get(w->responses, key);

        if (response != NULL && strcmp(js_text(json_array_get(w->watched, i)), path) == 0) {
            *out = json_deep_copy(response);
            return 0;
        }
    }
    close_stream(w); /* a later response of this check must not be older than this one */
    return cli_get(cli, path, out, err);
}
