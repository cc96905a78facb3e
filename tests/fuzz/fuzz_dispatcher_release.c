// uses: sim_model manager_dispatcher PkgConfig::UV
/* SPDX-License-Identifier: Apache-2.0
 * A worker's request to remove images. An image that a service uses must never be released. */
#include <assert.h>
#include <stdint.h>
#include <string.h>

#include <uv.h>

#include "common/base/alloc.h"
#include "manager/dispatcher/session.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

#define USED "docker.io/library/web:latest"

static struct session *worker_session(void)
{
    static const char *const images[] = { "web", "abc123" };
    static struct model m;
    struct dispatcher_options o = { .loop = uv_default_loop() };
    struct dispatcher *d = NULL;
    struct session *s;
    uint64_t node;

    model_init(&m, 1);
    node = model_node(&m, "worker", 1, 1);
    for (size_t i = 0; i < SW_ARRAY_LEN(images); i++) {
        Swarm__V1__Service *service = build_service(images[i], 0);

        build_image(service, images[i]);
        (void)model_create(&m, VIEW_SERVICE, service);
    }
    o.view = m.view;
    d = dispatcher_new(&o);
    s = session_get(d, node);
    s->up = true;
    return s;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct session *s;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReleaseImagesRequest *req = NULL;
    protobuf_c_boolean removable[RELEASE_IMAGES_MAX];
    struct sw_err err;

    if (s == NULL)
        s = worker_session();
    s->released.n = 0;
    if (pb_unpack(&swarm__v1__release_images_request__descriptor, data, size, &req, &err) < 0 ||
        release_images(s->d, s->node, req, removable, &err) < 0)
        return 0;
    for (size_t i = 0; i < req->n_images; i++)
        for (size_t k = 0; k < req->images[i]->n_names; k++)
            assert(!removable[i] || strcmp(req->images[i]->names[k], USED) != 0);
    return 0;
}
