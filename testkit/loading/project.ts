/** What the guard and the preset need to know of the project. Node's own `require` loads this file once for a thread. */

import type { GuardedProject } from '../../redirect/address-guard.js';
import { EnvFiles } from '../project/env-files.js';
import { type ProjectVariables, projectVariables, variablesAt } from '../project/file-variables.js';
import { findProjectFile, NO_FILE } from '../project/project-file.js';

export interface Project extends GuardedProject {
  readonly files: EnvFiles;
}

/** @throws {Error} When a file is invalid. */
export function readProject(): Project {
  const files = new EnvFiles(process.cwd());
  const file = findProjectFile(process.cwd(), { ...files.preferred, ...process.env });
  let variables: ProjectVariables | undefined;
  return {
    file,
    files,
    allow: file?.allow ?? [],
    preferred: files.preferred,
    variablesAt(directory) {
      variables ??= projectVariables(files, file ?? NO_FILE, {});
      return variablesAt(variables, directory);
    },
  };
}
