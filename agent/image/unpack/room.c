/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/unpack/room.h"

#include <stdint.h>
#include <sys/vfs.h>

#include "common/base/macro.h"

bool room_is_left(int fd)
{
    struct statfs fs;
    uint64_t block;

    if (fstatfs(fd, &fs) < 0 || fs.f_blocks == 0) /* no limit that we know of */
        return true;
    block = (uint64_t)fs.f_bsize;
    return fs.f_bavail * block > SW_MIN(ROOM_KEPT_BYTES, fs.f_blocks * block / 20);
}
