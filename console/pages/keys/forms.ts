/** The dialogs that change a key. */

import type { Form, FormInput } from '../../components/form-dialog.js';
import {
  addElement,
  createKey,
  deleteKey,
  type EditableKind,
  expireKey,
  renameKey,
} from '../../data/edits.js';
import { editableJson } from '../../data/json-edits.js';
import type { KeyFacts, Row, Shown } from '../../data/values.js';

function inputOf(label: string, value = ''): FormInput {
  return {
    label,
    value,
    isMultiline: /^(Value|Document)$/.test(label),
    isNumber: label === 'Score',
  };
}

export const newKeyForm = (kind: EditableKind): Form => ({
  title: 'New key',
  inputs: ['Key', ...kind.inputs].map((label) => inputOf(label)),
  action: 'Create',
  plan: ([key = '', ...values]) => createKey(key, kind, values),
});

/** @param shown - What the key must still be. Undefined for a user who may not run that check. */
export const deleteForm = (key: string, shown: Shown | undefined): Form => ({
  title: shown ? 'Delete this key?' : 'Delete this key, even if it has changed meanwhile?',
  inputs: [],
  action: 'Delete',
  isDestructive: true,
  plan: () => deleteKey(key, shown),
});

export const renameForm = (key: string): Form => ({
  title: 'Rename',
  inputs: [inputOf('New name', key)],
  action: 'Rename',
  plan: ([name = '']) => renameKey(key, name),
});

export function expiryForm(key: string, facts: KeyFacts): Form {
  const { ttlMs } = facts;
  const value = ttlMs < 0 ? '' : `${Math.ceil(ttlMs / 1000)}`;
  return {
    title: 'Time to live',
    inputs: [{ label: 'Seconds, or empty for no expiry', value, isNumber: true }],
    action: 'Save',
    // Time has passed since `value` was read, so writing it back would extend the key's life.
    plan: ([seconds = '']) => expireKey(key, seconds.trim() === value ? null : seconds, facts),
  };
}

export const addForm = (key: string, type: string, kind: EditableKind): Form => ({
  title: `Add ${kind.unit}`,
  inputs: kind.inputs.map((label) => inputOf(label)),
  action: 'Add',
  plan: (values) => addElement(key, type, values),
});

/** Null for a type whose elements cannot be changed. */
export function editForm(key: string, kind: EditableKind, row: Row): Form | null {
  const { edit, editedCell = 0 } = kind;
  if (edit === undefined) return null;
  const label = kind.columns[editedCell] ?? kind.inputs[0] ?? '';
  const old = row.cells[editedCell] ?? '';
  return {
    title: `Edit ${label.toLowerCase()}`,
    inputs: [inputOf(label, label === 'Document' ? editableJson(old) : old)],
    action: 'Save',
    plan: ([text = '']) => edit(key, row, text),
  };
}

export function removeForm(key: string, { remove }: EditableKind, row: Row): Form | null {
  if (remove === undefined) return null;
  const plan = () => remove(key, row);
  return { title: 'Remove this?', inputs: [], action: 'Remove', isDestructive: true, plan };
}
