/* SPDX-License-Identifier: Apache-2.0
 * devices.c - docker run --device and the block I/O limits per device. */

#include "agent/api/create/priv.h"
#include "common/json/table.h"
#include "proto/pb.h"

typedef Swarm__V1__StandaloneOptions O;

static const struct codec_field device_fields[] = {
    F(Swarm__V1__ContainerDevice, source, "PathOnHost", CODEC_STRING),
    F(Swarm__V1__ContainerDevice, target, "PathInContainer", CODEC_STRING),
    F(Swarm__V1__ContainerDevice, permissions, "CgroupPermissions", CODEC_STRING),
};
static const struct codec codec_device =
    CODEC("DeviceMapping", swarm__v1__container_device__descriptor, device_fields);

/* ---- block I/O limits ---- */

static const struct codec_field weight_fields[] = {
    F(Swarm__V1__ContainerBlockLimit, device, "Path", CODEC_STRING),
    F(Swarm__V1__ContainerBlockLimit, value, "Weight", CODEC_U64),
};
static const struct codec codec_weight =
    CODEC("WeightDevice", swarm__v1__container_block_limit__descriptor, weight_fields);

static const struct codec_field rate_fields[] = {
    F(Swarm__V1__ContainerBlockLimit, device, "Path", CODEC_STRING),
    F(Swarm__V1__ContainerBlockLimit, value, "Rate", CODEC_U64),
};
static const struct codec codec_rate =
    CODEC("ThrottleDevice", swarm__v1__container_block_limit__descriptor, rate_fields);

static int read_block(O *o, Swarm__V1__ContainerBlockLimit__What what, const json_t *v,
                      struct sw_err *err)
{
    bool weight = what == SWARM__V1__CONTAINER_BLOCK_LIMIT__WHAT__WEIGHT;

    if (!json_is_array(v))
        return codec_type_error(v, NULL, weight ? "[]*WeightDevice" : "[]*ThrottleDevice", err);
    for (size_t i = 0; i < json_array_size(v); i++) {
        Swarm__V1__ContainerBlockLimit *b = NULL;
        int r = codec_decode(weight ? &codec_weight : &codec_rate, json_array_get(v, i), &b, err);

        if (r < 0)
            return r;
        b->what = what;
        pb_add(&o->n_block_limits, &o->block_limits, b);
        if (weight && (b->value < 10 || b->value > 1000))
            return sw_err_set(err, SW_E_INVALID, "Range of blkio weight is from 10 to 1000");
    }
    return 0;
}

#define READ_BLOCK(name, WHAT)                                                                     \
    static int name(void *msg, const json_t *v, struct sw_err *err)                                \
    {                                                                                              \
        return read_block(msg, SWARM__V1__CONTAINER_BLOCK_LIMIT__WHAT__##WHAT, v, err);            \
    }
READ_BLOCK(read_weights, WEIGHT)
READ_BLOCK(read_read_bps, READ_BPS)
READ_BLOCK(read_write_bps, WRITE_BPS)
READ_BLOCK(read_read_iops, READ_IOPS)
READ_BLOCK(read_write_iops, WRITE_IOPS)

/* ---- the fields; docker update cannot change them ---- */

static const struct codec_field fields[] = {
    F_MSGS(O, devices, "Devices", codec_device),
    F_LIST(O, device_rules, "DeviceCgroupRules", CODEC_STRINGS),
    F_CUSTOM("BlkioWeightDevice", read_weights, NULL),
    F_CUSTOM("BlkioDeviceReadBps", read_read_bps, NULL),
    F_CUSTOM("BlkioDeviceWriteBps", read_write_bps, NULL),
    F_CUSTOM("BlkioDeviceReadIOps", read_read_iops, NULL),
    F_CUSTOM("BlkioDeviceWriteIOps", read_write_iops, NULL),
};
static const struct codec codec =
    CODEC("Resources", swarm__v1__standalone_options__descriptor, fields);

int create_devices(O *o, const json_t *host, struct sw_err *err)
{
    return codec_read(&codec, o, host, err);
}
