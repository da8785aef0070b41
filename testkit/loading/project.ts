/** What the guard and the preset need to know of the project. Node's own `require` loads this file once for a thread. */

import { besideUp } from '../../project/beside-up.js';
import { A_CLOCK_NAME } from '../../project/data-options.js';
import { EnvFiles } from '../../project/env-files.js';
import {
  derivedNames,
  type ProjectVariables,
  projectVariables,
  variablesAt,
} from '../../project/file-variables.js';
import { planAddresses } from '../../project/plan.js';
import { namedIn, pointVariables, realIn, unsetIn } from '../../project/point-variables.js';
import { findProjectFile, NO_FILE } from '../../project/project-file.js';
import type { GuardedProject } from '../../redirect/address-guard.js';
import { isLocal, mayBeTaken } from '../../redirect/local-servers.js';
import {
  addressesIn,
  DEFAULT_ADDRESS,
  invalidVariable,
  isUsualVariable,
  optionalLogins,
} from '../../redirect/variables.js';

export const FOR_PRESET = {
  A_CLOCK_NAME,
  addressesIn,
  besideUp,
  DEFAULT_ADDRESS,
  derivedNames,
  findProjectFile,
  invalidVariable,
  isLocal,
  isUsualVariable,
  mayBeTaken,
  NO_FILE,
  namedIn,
  optionalLogins,
  planAddresses,
  pointVariables,
  realIn,
  unsetIn,
};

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
