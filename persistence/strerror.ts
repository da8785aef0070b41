/** The text of C's strerror() for an error of the operating system. */
import { codeOf, isError } from '../protocol/thrown.js';

const TEXTS: Readonly<Record<string, string>> = {
  EACCES: 'Permission denied',
  EADDRINUSE: 'Address already in use',
  EADDRNOTAVAIL: 'Cannot assign requested address',
  EAFNOSUPPORT: 'Address family not supported by protocol',
  EAI_AGAIN: 'Temporary failure in name resolution',
  EBADF: 'Bad file descriptor',
  EBUSY: 'Device or resource busy',
  ECONNREFUSED: 'Connection refused',
  ECONNRESET: 'Connection reset by peer',
  EDQUOT: 'Disk quota exceeded',
  EEXIST: 'File exists',
  EFBIG: 'File too large',
  EHOSTUNREACH: 'No route to host',
  EINVAL: 'Invalid argument',
  EIO: 'Input/output error',
  EISDIR: 'Is a directory',
  ELOOP: 'Too many levels of symbolic links',
  EMFILE: 'Too many open files',
  ENAMETOOLONG: 'File name too long',
  ENFILE: 'Too many open files in system',
  ENOENT: 'No such file or directory',
  ENOSPC: 'No space left on device',
  ENOTFOUND: 'Name or service not known',
  ENOTDIR: 'Not a directory',
  EPERM: 'Operation not permitted',
  EPIPE: 'Broken pipe',
  EROFS: 'Read-only file system',
  ETIMEDOUT: 'Connection timed out',
  EXDEV: 'Invalid cross-device link',
};

/** The text for an error that Node threw; Node's own message if the code is not in the table. */
export function systemErrorText(error: unknown): string {
  if (!isError(error)) return String(error);
  return TEXTS[codeOf(error)] ?? error.message;
}

/** As `systemErrorText`, after the path of the file if the error has one. */
export function fileErrorText(error: unknown): string {
  const path = pathOf(error);
  return `${path === undefined ? '' : `${path}: `}${systemErrorText(error)}`;
}

/** The file of an error that `Disk` threw; undefined for other errors. */
export function pathOf(error: unknown): string | undefined {
  return isError(error) && 'path' in error && typeof error.path === 'string'
    ? error.path
    : undefined;
}
