/* SPDX-License-Identifier: Apache-2.0
 * ledger.c - a server that stores numbers durably in /data, for drbd_ledger.py.
 *
 * A client sends a number as 8 bytes in host order, and gets it back once it is stored. An error
 * ends the connection, but not the server. The number modulo 4 selects one of the ways in which
 * databases commit, because each sends different requests to the block device. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <unistd.h>

#define PORT  7000
#define SLOTS 256 /* blocks in each of the two tables */
#define FILES 32
#define BLOCK 4096

enum method { OVERWRITE, APPEND, RENAME, OVERWRITE_DIRECT, METHODS };

static _Alignas(BLOCK) int64_t block[SLOTS * BLOCK / sizeof(int64_t)];

static bool write_file(const char *path, int flags, size_t len_bytes, off_t offset)
{
    int fd = open(path, O_WRONLY | flags, 0644);
    bool ok;

    if (fd < 0)
        return false;
    ok = pwrite(fd, block, len_bytes, offset) == (ssize_t)len_bytes &&
         ((flags & O_DSYNC) != 0 || fdatasync(fd) == 0);
    return close(fd) == 0 && ok;
}

static bool replace_file(int dir, const char *path, size_t len_bytes)
{
    char temporary[64];

    (void)snprintf(temporary, sizeof(temporary), "%s.new", path);
    return write_file(temporary, O_CREAT | O_TRUNC, len_bytes, 0) && rename(temporary, path) == 0 &&
           fsync(dir) == 0;
}

static bool store(int dir, int64_t number)
{
    off_t slot = number / METHODS % SLOTS * BLOCK;
    char name[32];

    block[0] = number;
    switch (number % METHODS) {
    case OVERWRITE:
        return write_file("table", 0, BLOCK, slot);
    case APPEND:
        return write_file("log", O_APPEND | O_CREAT, sizeof(number), 0);
    case RENAME:
        (void)snprintf(name, sizeof(name), "file%d", (int)(number / METHODS % FILES));
        return replace_file(dir, name, BLOCK);
    default:
        return write_file("direct", O_DIRECT | O_DSYNC, BLOCK, slot);
    }
}

static void serve(int dir, int client)
{
    int64_t number;

    while (recv(client, &number, sizeof(number), MSG_WAITALL) == sizeof(number)) {
        if (!store(dir, number) || write(client, &number, sizeof(number)) != sizeof(number))
            return;
    }
}

static bool create_table(int dir, const char *path)
{
    return access(path, F_OK) == 0 || replace_file(dir, path, sizeof(block));
}

int main(void)
{
    const struct sockaddr_in address = { .sin_family = AF_INET, .sin_port = htons(PORT) };
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    int dir = open("/data", O_RDONLY | O_DIRECTORY);

    (void)signal(SIGCHLD, SIG_IGN);
    (void)signal(SIGTERM, _exit); /* process 1 has no default action */
    if (fchdir(dir) < 0 || !create_table(dir, "table") || !create_table(dir, "direct") ||
        bind(listener, (const struct sockaddr *)&address, sizeof(address)) < 0 ||
        listen(listener, 8) < 0) {
        perror("ledger");
        return 1;
    }
    for (;;) {
        int client = accept(listener, NULL, NULL);

        if (client >= 0 && fork() == 0) {
            serve(dir, client);
            return 0;
        }
        (void)close(client);
    }
}
