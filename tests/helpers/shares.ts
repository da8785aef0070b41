/** Network shares, simulated by a library that changes what fcntl(2) answers. */
import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { temporaryFolder } from './program.js';

export type Share = 'SMB' | 'NFS without locks' | 'FUSE without locks';

export const NEEDS_SHARES = {
  skip:
    (process.platform !== 'linux' || spawnSync('cc', ['--version']).status !== 0) &&
    'it needs cc on Linux',
};

/** SMB rejects a write lock on a range that has a read lock, even if that is the caller's own. */
const sourceOf = (share: Share) => `
  #define _GNU_SOURCE
  #include <dlfcn.h>
  #include <errno.h>
  #include <fcntl.h>
  #define MAX_FD 4096
  static char is_read[MAX_FD];
  static int denial(int fd, const struct flock *range) {
    if (${{ SMB: 0, 'NFS without locks': 'ENOLCK', 'FUSE without locks': 'ENOSYS' }[share]})
      return ${share === 'FUSE without locks' ? 'ENOSYS' : 'ENOLCK'};
    int is_shared_range = range->l_len == 0 || range->l_len > 2;
    if (fd >= MAX_FD || !is_shared_range) return 0;
    if (range->l_type == F_WRLCK && is_read[fd]) return EACCES;
    is_read[fd] = range->l_type == F_RDLCK;
    return 0;
  }
  static int filtered(const char *name, int fd, int command, void *argument) {
    int error = command == F_SETLK ? denial(fd, argument) : 0;
    if (error == 0) return ((int (*)(int, int, ...))dlsym(RTLD_NEXT, name))(fd, command, argument);
    errno = error;
    return -1;
  }
  int as_fcntl(int fd, int command, void *argument) __asm__("fcntl");
  int as_fcntl(int fd, int command, void *argument) { return filtered("fcntl", fd, command, argument); }
  int as_fcntl64(int fd, int command, void *argument) __asm__("fcntl64");
  int as_fcntl64(int fd, int command, void *argument) { return filtered("fcntl64", fd, command, argument); }`;

/** The value of `LD_PRELOAD` with which all files of a program seem to be on that share. */
export function shareLibrary(t, share: Share): string {
  const path = join(temporaryFolder(t), 'share.so');
  execFileSync('cc', ['-shared', '-fPIC', '-xc', '-o', path, '-', '-ldl'], {
    input: sourceOf(share),
  });
  return path;
}
