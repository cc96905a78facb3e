/* SPDX-License-Identifier: Apache-2.0
 * streams.c - concurrent streaming requests on one libcurl multi handle. */
#include "cli/client/concurrent/streams.h"

#include "cli/client/client_priv.h"

struct stream {
    struct stream *next;
    struct client *c;
    struct client_stream s;
    struct transfer t;
};

struct streams {
    CURLM *multi;
    struct stream *first;
};

struct streams *streams_new(void)
{
    struct streams *all = cli_alloc(sizeof(*all));

    all->multi = curl_multi_init();
    return all;
}

static void drop(struct streams *all, struct stream **at)
{
    struct stream *one = *at;

    *at = one->next;
    if (one->c != NULL)
        curl_multi_remove_handle(all->multi, one->c->curl);
    transfer_fini(&one->t);
    client_free(one->c);
    sw_free(one);
}

void streams_free(struct streams *all)
{
    if (all == NULL)
        return;
    while (all->first != NULL)
        drop(all, &all->first);
    curl_multi_cleanup(all->multi);
    sw_free(all);
}

int streams_add(struct streams *all, struct client *c, const struct client_stream *s,
                struct sw_err *outcome, struct sw_err *err)
{
    struct stream *one = cli_alloc(sizeof(*one));
    int r = client_negotiate(c, err);

    one->s = *s;
    one->next = all->first;
    all->first = one;
    if (r == 0)
        r = client_clone(&one->c, c, err);
    if (r == 0 && (client_prepare(one->c, &one->t, &one->s, outcome) < 0 ||
                   curl_multi_add_handle(all->multi, one->c->curl) != CURLM_OK))
        r = sw_err_set(err, SW_E_INTERNAL, "cannot set up the HTTP client");
    if (r < 0)
        drop(all, &all->first);
    else
        outcome->code = STREAMS_OPEN;
    return r;
}

void streams_turn(struct streams *all, int ms)
{
    const CURLMsg *m;
    int n;

    (void)curl_multi_poll(all->multi, NULL, 0, ms, NULL);
    (void)curl_multi_perform(all->multi, &n);
    while ((m = curl_multi_info_read(all->multi, &n)) != NULL) {
        for (struct stream **at = &all->first; *at != NULL; at = &(*at)->next) {
            struct transfer *t = &(*at)->t;

            if (t->c->curl != m->easy_handle)
                continue;
            t->err->code = client_outcome(t, m->data.result, t->err);
            drop(all, at);
            break;
        }
    }
}
