/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/packed.h"

#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "manager/dispatcher/tables.h"
#include "manager/trust/ca/cert_status.h"
#include "proto/pb.h"
#include "swarm/v1/dispatcher.pb-c.h"

void packed_init(struct packed *p)
{
    memset(p, 0, sizeof(*p));
    sw_map_init(&p->networks);
    sw_buf_init(&p->keys);
}

void packed_clear(struct packed *p)
{
    struct sw_buf *b;
    size_t it = 0;

    while ((b = sw_map_next(&p->networks, &it)) != NULL) {
        sw_buf_fini(b);
        sw_free(b);
    }
    sw_map_fini(&p->networks);
    sw_buf_fini(&p->keys);
}

static int append(struct sw_buf *out, const struct sw_buf *bytes)
{
    sw_buf_add(out, bytes->data, bytes->len);
    return sw_buf_failed(out) ? -ENOMEM : 0;
}

static struct sw_buf *build_network(struct packed *p, const struct view *v,
                                    const Swarm__V1__Network *net)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__SessionDown *down = pb_new(&swarm__v1__session_down__descriptor);
    Swarm__V1__NetworkTable *tab = down != NULL ? tables_network(v, net) : NULL;
    struct sw_buf *b = NULL;

    if (tab == NULL || pb_add(&down->n_networks, &down->networks, tab) < 0) {
        pb_free(tab);
        return NULL;
    }
    b = sw_calloc(1, sizeof(*b));
    if (b == NULL)
        return NULL;
    sw_buf_init(b);
    if (pb_pack(down, b) < 0 || sw_map_put(&p->networks, net->meta->key, b) < 0) {
        sw_buf_fini(b);
        sw_free(b);
        return NULL;
    }
    p->built++;
    return b;
}

int packed_network(struct packed *p, const struct view *v, const Swarm__V1__Network *net,
                   struct sw_buf *out)
{
    const struct sw_buf *b = sw_map_get(&p->networks, net->meta->key);

    if (b == NULL)
        b = build_network(p, v, net);
    return b != NULL ? append(out, b) : -ENOMEM;
}

int packed_keys(struct packed *p, const struct view *v, struct sw_buf *out)
{
    if (p->keys.len == 0) {
        SW_CLEANUP(pb_free_ptr)
        Swarm__V1__SessionDown *down = pb_new(&swarm__v1__session_down__descriptor);

        down->data_plane = tables_keys(v);
        down->node_list = cert_status_node_list(v, false);
        if (pb_pack(down, &p->keys) < 0) {
            sw_buf_fini(&p->keys);
            return -ENOMEM;
        }
        p->built++;
    }
    return append(out, &p->keys);
}
