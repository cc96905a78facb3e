/* SPDX-License-Identifier: Apache-2.0
 * copy_tree.h - copy and remove directory trees that a container may be changing. Blocks.
 *
 * Both work on descriptors and never follow a symbolic link. */
#ifndef SWARM_AGENT_SANDBOX_CORE_COPY_TREE_H
#define SWARM_AGENT_SANDBOX_CORE_COPY_TREE_H

#define COPY_TREE_FAILED_BYTES 288

/**
 * copy_tree() - copy the contents of a directory, and sync the copy to the disk
 * @from:  the directory; may be an O_PATH descriptor
 * @to:    an empty directory, opened for reading
 * @links: an empty directory on the same mount as @to. It receives a hard link to each file that has
 *         several names, and the caller removes it afterwards.
 * @failed: receives the type and name of the file that could not be copied, for a message; or ""
 *
 * Owners, modes, times, extended attributes, hard links, holes and special files are kept. Sockets
 * are left out.
 *
 * Return: 0 or -errno. A partial copy is not removed.
 */
[[nodiscard]] int copy_tree(int from, int to, int links, char failed[COPY_TREE_FAILED_BYTES]);

/** copy_tree_attributes() - give @to the owner, mode, times and extended attributes of @from. Neither
 * may be an O_PATH descriptor. Return: 0 or -errno. */
[[nodiscard]] int copy_tree_attributes(int from, int to);

/** copy_tree_each() - call @visit for each entry of the directory @dir but "." and "..", until it
 * returns a value other than 0. Return: that value; 0; -errno. */
[[nodiscard]] int copy_tree_each(int dir, int (*visit)(void *arg, int dir, const char *name),
                                 void *arg);

/** copy_tree_remove() - remove @name in @dir with everything below it. Return: 0, also if it does
 * not exist; -errno. */
[[nodiscard]] int copy_tree_remove(int dir, const char *name);

#endif
