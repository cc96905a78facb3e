/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/consensus/peer_hello.h"

#include <endian.h>
#include <string.h>

void peer_hello_write(uint8_t out[HELLO_BYTES], char kind, uint64_t from, uint64_t to)
{
    const uint64_t ids[] = { htole64(from), htole64(to) };

    out[0] = (uint8_t)kind;
    memcpy(out + 1, ids, sizeof(ids));
}

char peer_hello_read(const uint8_t *bytes, size_t len, uint64_t *from, uint64_t *to)
{
    if (len != HELLO_BYTES || (bytes[0] != HELLO_MAIN && bytes[0] != HELLO_BULK))
        return 0;
    memcpy(from, bytes + 1, sizeof(*from));
    memcpy(to, bytes + 1 + sizeof(*from), sizeof(*to));
    *from = le64toh(*from);
    *to = le64toh(*to);
    return (char)bytes[0];
}
