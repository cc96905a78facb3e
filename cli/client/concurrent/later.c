/* SPDX-License-Identifier: Apache-2.0
 * later.c - long-polling requests and batches of concurrent requests, using libcurl's multi API. */
#include "cli/client/client_priv.h"

struct later {
    struct client *c; /* a clone with its own connection */
    CURLM *multi;
    struct client_stream s;
    struct transfer t;
    char *path;
    int running;
};

void later_free(struct later *l)
{
    if (l == NULL)
        return;
    if (l->multi != NULL) {
        curl_multi_remove_handle(l->multi, l->c->curl);
        curl_multi_cleanup(l->multi);
    }
    transfer_fini(&l->t);
    client_free(l->c);
    sw_free(l->path);
    sw_free(l);
}

static int outcome(struct later *l, struct sw_err *err)
{
    const CURLMsg *m;
    CURLcode rc = CURLE_OK;
    int left;

    while ((m = curl_multi_info_read(l->multi, &left)) != NULL) {
        if (m->msg == CURLMSG_DONE)
            rc = m->data.result;
    }
    return client_outcome(&l->t, rc, err);
}

/* Runs the transfer until it ends or, if @head is set, until a successful status has arrived. */
static int run_transfer(struct later *l, bool head, struct sw_err *err)
{
    long status = 0;

    for (;;) {
        CURLMcode rc = curl_multi_perform(l->multi, &l->running);

        if (rc == CURLM_OK && l->running > 0)
            curl_easy_getinfo(l->c->curl, CURLINFO_RESPONSE_CODE, &status);
        if (l->running == 0)
            return outcome(l, err);
        if (head && status > 0 && status < 400)
            return 0;
        if (rc == CURLM_OK)
            rc = curl_multi_poll(l->multi, NULL, 0, 60000, NULL);
        if (rc != CURLM_OK)
            return sw_err_set(err, SW_E_INTERNAL, "%s", curl_multi_strerror(rc));
    }
}

int client_later(struct later **out, struct client *c, const char *method, const char *path,
                 struct sw_err *err)
{
    SW_CLEANUP(later_free_ptr) struct later *l = cli_alloc(sizeof(*l));

    l->path = cli_strdup(path);
    l->s = (struct client_stream){ .method = method, .path = l->path, .upload_fd = -1 };
    if (client_negotiate(c, err) < 0 || client_check_release(c, path, err) < 0 ||
        client_clone(&l->c, c, err) < 0 || client_prepare(l->c, &l->t, &l->s, err) < 0)
        return err->code;
    l->multi = curl_multi_init();
    if (l->multi == NULL || curl_multi_add_handle(l->multi, l->c->curl) != CURLM_OK)
        return sw_err_set(err, SW_E_INTERNAL, "cannot set up the HTTP client");
    if (run_transfer(l, true, err) < 0)
        return err->code;
    *out = sw_steal(l);
    return 0;
}

int later_get(struct later *l, json_t **out, struct sw_err *err)
{
    if (l->running > 0 && run_transfer(l, false, err) < 0)
        return err->code;
    *out = json_loadb(sw_buf_str(&l->t.body), l->t.body.len, 0, NULL);
    return *out != NULL ? 0
                        : sw_err_set(err, SW_E_PROTOCOL, "the daemon's response is not valid JSON");
}

/* ---- concurrent requests --------------------------------------------------------------------- */

struct part {
    struct client *c;
    struct client_stream s;
    struct transfer t;
};

static void finish(CURLM *multi, struct part *parts, size_t n, struct sw_err *errs)
{
    const CURLMsg *m;
    int left;

    while ((m = curl_multi_info_read(multi, &left)) != NULL) {
        for (size_t i = 0; i < n && m->msg == CURLMSG_DONE; i++) {
            if (parts[i].c->curl == m->easy_handle)
                errs[i].code = client_outcome(&parts[i].t, m->data.result, &errs[i]);
        }
    }
}

static int run_all(CURLM *multi, struct part *parts, size_t n, struct sw_err *errs,
                   struct sw_err *err)
{
    CURLMcode rc;
    int running = 0;

    do {
        rc = curl_multi_perform(multi, &running);
        finish(multi, parts, n, errs);
        if (rc == CURLM_OK && running > 0)
            rc = curl_multi_poll(multi, NULL, 0, 60000, NULL);
    } while (rc == CURLM_OK && running > 0);
    return rc == CURLM_OK ? 0 : sw_err_set(err, SW_E_INTERNAL, "%s", curl_multi_strerror(rc));
}

int client_together(struct client *c, const char *method, const struct strv *paths,
                    struct sw_err *errs, json_t **answers, struct sw_err *err)
{
    struct part *parts = cli_alloc((paths->n + 1) * sizeof(*parts));
    CURLM *multi = curl_multi_init();
    int r = client_negotiate(c, err);

    for (size_t i = 0; i < paths->n && r == 0; i++) {
        struct part *p = &parts[i];

        errs[i].code = 0;
        p->s = (struct client_stream){ .method = method, .path = paths->v[i], .upload_fd = -1 };
        r = client_check_release(c, paths->v[i], err) < 0 ? err->code : client_clone(&p->c, c, err);
        if (r == 0) {
            p->c->timeout_ms = c->timeout_ms;
            r = client_prepare(p->c, &p->t, &p->s, &errs[i]);
        }
        if (r == 0)
            curl_multi_add_handle(multi, p->c->curl);
    }
    if (r == 0)
        r = run_all(multi, parts, paths->n, errs, err);
    for (size_t i = 0; i < paths->n && parts[i].c != NULL; i++) {
        if (answers != NULL)
            answers[i] = json_loadb(sw_buf_str(&parts[i].t.body), parts[i].t.body.len, 0, NULL);
        curl_multi_remove_handle(multi, parts[i].c->curl);
        transfer_fini(&parts[i].t);
        client_free(parts[i].c);
    }
    curl_multi_cleanup(multi);
    sw_free(parts);
    return r;
}
