/** What the guard and the preset need to know of the project. Node's own `require` loads this file once for a thread. */

import { besideUp } from '../../project/beside-up.js';
import { A_CLOCK_NAME } from '../../project/data-options.js';
import { EnvFiles } from '../../project/env-files.js';
import {
  type ProjectVariables,
  projectVariables,
  variablesAt,
} from '../../project/file-variables.js';
import { asksToSkip, findProjectFile, type ProjectFile } from '../../project/project-file.js';
import type { GuardedProject } from '../../redirect/address-guard.js';
import { PresetPlan } from './preset-plan.js';

export const FOR_PRESET = { A_CLOCK_NAME, asksToSkip, besideUp, findProjectFile, PresetPlan };

export interface Project extends GuardedProject {
  readonly file: ProjectFile;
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
    allow: file.allow,
    preferred: files.preferred,
    variablesAt(directory) {
      variables ??= projectVariables(files, file, {});
      return variablesAt(variables, directory);
    },
  };
}
