/** What the log says about errors of the AOF. */
import { type AofDirectory, StepError } from '../../persistence/aof/directory.js';
import { FileFailure } from '../../persistence/durable-file.js';
import { fileErrorText, pathOf, systemErrorText } from '../../persistence/strerror.js';
import { isError } from '../../protocol/thrown.js';

/** The command line that repairs an AOF. */
export function repairCommand(directory: AofDirectory): string {
  const path = directory.pathOf(directory.manifestName);
  const quoted = process.platform === 'win32' ? `"${path}"` : `'${path.replaceAll("'", "'\\''")}'`;
  const argument = /^[\w./-]+$/.test(path) ? path : quoted;
  return `valkey-ts --check-aof --fix ${argument}`;
}

/** Returns the log message for an error. */
export function failureText(error: unknown): string {
  if (error instanceof StepError) return `${error.message}: ${systemErrorText(error.cause)}`;
  if (error instanceof FileFailure)
    return `Write error writing append only file on disk: ${systemErrorText(error.cause)}`;
  if (pathOf(error) !== undefined) return `Can't read ${fileErrorText(error)}`;
  return isError(error) ? error.message : String(error);
}
