/** The dialogs that change a key. */

import type { FormInput } from '../../components/form-dialog.js';
import type { Change } from '../../data/changes.js';
import {
  addElement,
  createKey,
  deleteKey,
  type EditableKind,
  expireKey,
  renameKey,
} from '../../data/edits.js';
import { indentedJson } from '../../data/text.js';
import type { KeyFacts, Row, Shown } from '../../data/values.js';

/** A form, without the way to run it. */
export interface KeyForm {
  readonly title: string;
  readonly inputs: readonly FormInput[];
  readonly action: string;
  readonly isDestructive?: boolean;
  readonly fallback?: { readonly action: string; readonly plan: Change };
  plan(values: string[]): Change;
}

function inputOf(label: string, value = ''): FormInput {
  return {
    label,
    value,
    isMultiline: /^(Value|Document)$/.test(label),
    isNumber: label === 'Score',
  };
}

export const newKeyForm = (kind: EditableKind): KeyForm => ({
  title: 'New key',
  inputs: ['Key', ...kind.inputs].map((label) => inputOf(label)),
  action: 'Create',
  plan: ([key = '', ...values]) => createKey(key, kind, values),
});

export const deleteForm = (key: string, shown: Shown): KeyForm => ({
  title: 'Delete this key?',
  inputs: [],
  action: 'Delete',
  isDestructive: true,
  fallback: { action: 'Delete anyway', plan: deleteKey(key) },
  plan: () => deleteKey(key, shown),
});

export const renameForm = (key: string): KeyForm => ({
  title: 'Rename',
  inputs: [inputOf('New name', key)],
  action: 'Rename',
  plan: ([name = '']) => renameKey(key, name),
});

export const expiryForm = (key: string, { expiresAtMs, ttlMs }: KeyFacts): KeyForm => ({
  title: 'Time to live',
  inputs: [
    {
      label: 'Seconds, or empty for no expiry',
      value: ttlMs < 0 ? '' : `${Math.ceil(ttlMs / 1000)}`,
      isNumber: true,
    },
  ],
  action: 'Save',
  plan: ([seconds = '']) => expireKey(key, seconds, expiresAtMs ?? -1),
});

export const addForm = (key: string, type: string, kind: EditableKind): KeyForm => ({
  title: `Add ${kind.unit}`,
  inputs: kind.inputs.map((label) => inputOf(label)),
  action: 'Add',
  plan: (values) => addElement(key, type, values),
});

/** Null for a type whose elements cannot be changed. */
export function editForm(key: string, kind: EditableKind, row: Row): KeyForm | null {
  const { edit, editedCell = 0 } = kind;
  if (edit === undefined) return null;
  const label = kind.columns[editedCell] ?? kind.inputs[0] ?? '';
  const old = row.cells[editedCell] ?? '';
  return {
    title: `Edit ${label.toLowerCase()}`,
    inputs: [inputOf(label, label === 'Document' ? (indentedJson(old) ?? old) : old)],
    action: 'Save',
    plan: ([text = '']) => edit(key, row, text),
  };
}

export function removeForm(key: string, { remove }: EditableKind, row: Row): KeyForm | null {
  if (remove === undefined) return null;
  const plan = () => remove(key, row);
  return { title: 'Remove this?', inputs: [], action: 'Remove', isDestructive: true, plan };
}
