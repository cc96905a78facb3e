/* SPDX-License-Identifier: Apache-2.0
 * project_files.h - how a service's specification describes a relative mount of "swarm deploy".
 *
 * Only fields of Docker's API are used, so that any client can update or scale such a service.
 *
 * A *project mount* is a volume mount with the volume label SW_LABEL_PROJECT_PATH, with NoCopy, and
 * with a Subpath that is SW_PROJECT_ROOT or lies below it. The volume is named if any service of the
 * stack may write there, and otherwise anonymous, so that each task has the files of its own version.
 * The node keeps its records beside SW_PROJECT_ROOT, where no task sees them, and where moves and
 * backups include them.
 *
 * The *archive* of a mount has the project's files for that Subpath. It is an uncompressed tar archive
 * of directories, regular files and symbolic links, parents first, without times or owners. Its
 * first entry is SW_PROJECT_ENTRY and stands for the Subpath itself, a directory or a regular file.
 * All others are below it. The service refers to it through secrets, the *parts*, which are not
 * mounted. These are either one index of its chunks (common/project/chunks.h), or consecutive pieces
 * of the archive itself, as 1.9 stored them. The file name in the reference to part N (from 1) of
 * COUNT is
 *
 *     SW_PROJECT_PARTS "N-COUNT" TARGET      such as /.swarm-project/1-2/etc/nginx/conf.d
 *
 * where TARGET is the mount's target. A project mount without parts is a directory in which the
 * project has no files. */
#ifndef SWARM_COMMON_RULES_SERVICE_PROJECT_FILES_H
#define SWARM_COMMON_RULES_SERVICE_PROJECT_FILES_H

/* Its value is the path that SW_PROJECT_ROOT stands for, relative to the project, such as "./data". */
#define SW_LABEL_PROJECT_PATH "swarm.project.path"
/* The stack whose "deploy --import" has created a volume, and may remove it again. The node drops this label before
 * a container mounts the volume, and when another import or a restore changes its files. */
#define SW_LABEL_PROJECT_IMPORTED "swarm.project.imported"

#define SW_PROJECT_ROOT    "files"
#define SW_PROJECT_RECORDS ".swarm-project"
#define SW_PROJECT_ENTRY   "mount"
#define SW_PROJECT_PARTS   "/.swarm-project/"

/* An entry of an archive has this in place of the UID 0 if a clone of the project may lack it. For a
 * directory, it also means that its untracked files are in the archive. */
#define SW_PROJECT_UID_UNTRACKED 1u
/* An empty file with this UID means that the node leaves whatever it has at and below that path. */
#define SW_PROJECT_UID_UNSENT 2u

/* A *listing* is an archive without the content of its regular files. In its place, the link name of such an
 * entry is the SHA-256 in hex and the size in decimal. A client of 2.0 may put "*" between them, which is ignored. */

/* In the message of a task's status, this precedes each warning about files that were kept aside. */
#define SW_PROJECT_KEPT_NOTICE "; warning: "

/* For all archives of a stack together. Every manager keeps their chunks in memory. */
#define SW_PROJECT_BYTES_MAX   (128u << 20)
#define SW_PROJECT_ENTRIES_MAX 50000u
#define SW_PROJECT_DEPTH_MAX   32u
/* Of one archive. Beyond its content and names, an entry has at most two headers, the keywords of the
 * first one, and two paddings. */
#define SW_PROJECT_ARCHIVE_BYTES_MAX (SW_PROJECT_BYTES_MAX + SW_PROJECT_ENTRIES_MAX * 2112u)

#endif
